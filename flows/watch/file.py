"""The file that `gossip watch` follows: what to watch, how often, and how to scan it."""

from __future__ import annotations

from typing import Annotated, Any, get_type_hints

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, ValidationError, create_model, model_validator

from gossip.engine.usertext import read_text
from gossip.engine.yamltext import read_yaml
from gossip.flows.service.durations import seconds_of
from gossip.operators.follow import INTERVAL_SECONDS
from gossip.schemas.detection import Detection
from gossip.schemas.errors import MisuseError
from gossip.schemas.options import Option, options_of

CONFIG_BYTES_MAX = 1 << 20
INTERVAL_SECONDS_MIN = 0.1
Duration = Annotated[float, BeforeValidator(seconds_of), Field(ge=INTERVAL_SECONDS_MIN, allow_inf_nan=False)]


def _spelled(value: object) -> object:
    return "off" if value is False else value  # YAML takes a bare `off` for a truth value


class _Strict(BaseModel):
    model_config = ConfigDict(extra="forbid")


class Entry(_Strict):
    """One item of `targets`: a path, which may be a glob, a URL, or a file with one of these a line."""

    path: str | None = None
    file: str | None = None
    interval: Duration | None = None
    refs: list[str] = []
    exclude_refs: list[str] = []
    gitignore: bool = False
    ignored: bool = False

    @model_validator(mode="before")
    @classmethod
    def _from_text(cls, value: object) -> object:
        return {"path": value} if isinstance(value, str) else value

    @model_validator(mode="after")
    def _one(self) -> Entry:
        if bool(self.path) == bool(self.file):
            raise ValueError("give either path (of a target; globs work) or file (with one target a line)")
        return self


def _key(name: str, one: Option) -> Any:
    """The type and the default of a field of `Detection`, as pydantic takes them."""
    kind, (low, high) = get_type_hints(Detection)[name], one.bounds or (None, None)
    return Annotated[kind, BeforeValidator(_spelled)] if one.choices else kind, Field(one.default, ge=low, le=high)


_KEYS = {name: _key(name, one) for name, one in options_of(Detection, "watch").items()}
_DetectionKeys: Any = create_model("Detection", __base__=_Strict, **_KEYS)


class WatchFile(_DetectionKeys):
    """The whole file."""

    targets: list[Entry] = Field(min_length=1)
    interval: Duration = INTERVAL_SECONDS
    baseline: str | None = None
    events: str | None = None
    to: str | None = None
    kafka: dict[str, str] = Field(default_factory=dict)
    lake: str | None = Field(None, min_length=1)
    share: str | None = Field(None, coerce_numbers_to_str=True)
    lease: Duration | None = None
    same_paths: bool = False

    def detection(self, **changed: Any) -> dict[str, Any]:
        """The values of the keys that say how to detect."""
        return {name: getattr(self, name) for name in _KEYS} | changed


def read_watch_file(path: str) -> WatchFile:
    """What a file says. Raises MisuseError, which names the place in the file."""
    text = read_text(path, most=CONFIG_BYTES_MAX)
    try:
        found = read_yaml(text)
    except ValueError as err:
        raise MisuseError(f"{path}: not YAML: {err}") from err
    if not isinstance(found, dict):
        raise MisuseError(f"{path}: must be a mapping with `targets`, as docs/use/watch.md shows")
    try:
        return WatchFile.model_validate(found)
    except ValidationError as err:
        first = err.errors(include_url=False, include_input=False)[0]
        where = ".".join(str(part) for part in first["loc"])
        raise MisuseError(f"{path}: {where}: {first['msg'].removeprefix('Value error, ')}") from err
