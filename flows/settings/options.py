"""The options that all commands which read the settings file share."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Self, TypeVar

from gossip.flows.settings import PATH_FIELDS, SETTINGS_NAME
from gossip.schemas.detection import DETECTION_OPTIONS, Detection
from gossip.schemas.finding import LEVELS, Level
from gossip.schemas.options import option

if TYPE_CHECKING:
    from gossip.flows.settings.files import Applied

_FILTERS = (*PATH_FIELDS, "max_file_size", "enabled_rules", "disabled_rules", "min_confidence", "archives", "messages")


@dataclass(frozen=True, kw_only=True, repr=False, eq=False)
class Configurable(Detection):
    """Options that a settings file can supply, with a record of where their values came from."""

    baseline: str | None = option(
        None, "--baseline", "Ignore the secrets recorded in FILE; see gossip baseline.", metavar="FILE", also="hook"
    )
    fail_on: Level | None = option(
        None,
        "--fail-on",
        "Fail only for findings of this level and above. Default: low, but hooks let low pass.",
        choices=LEVELS[::-1],
        also="hook",
    )
    no_settings: bool = option(False, "--no-settings", f"Do not read {SETTINGS_NAME}.", also="baseline explain hook")
    typed: frozenset[str] = frozenset()
    """The fields that were given on the command line, even if with their default value."""
    settings: Applied | None = None

    def as_typed(self) -> Self:
        """Return the options without what the settings file supplied."""
        return replace(self, settings=None, **self.settings.replaced) if self.settings else self

    def is_supplied(self, name: str) -> bool:
        """Whether the settings file supplied the value of a field, or a part of it."""
        return self.settings is not None and name in self.settings.replaced

    def without_filters(self) -> dict[str, Any]:
        """Return the default of each option that is set so that it may hide a secret."""
        names = (*_FILTERS, "decode") if self.decode == "off" else _FILTERS
        defaults = {name: DETECTION_OPTIONS[name].default for name in names}
        return {name: value for name, value in defaults.items() if getattr(self, name) != value}


Options = TypeVar("Options", bound=Configurable)
