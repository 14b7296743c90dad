"""The options of `gossip hook` and `gossip install-hook`."""

from __future__ import annotations

from dataclasses import dataclass
from types import MappingProxyType

from gossip.flows.settings.options import Configurable
from gossip.schemas.errors import MisuseError
from gossip.schemas.options import KEY_HELP, option, options_of

HOOK_TYPES = ("pre-commit", "pre-push", "pre-receive")


@dataclass(frozen=True, repr=False, eq=False)
class HookOptions(Configurable):
    """One field per option; see `gossip hook --help`."""

    tenant_key_file: str | None = option(None, "--tenant-key-file", KEY_HELP, metavar="FILE")
    max_objects: int | None = option(
        None, "--max-objects", "Most new files to scan in a push; default: 50,000.", bounds=(1, None)
    )
    max_mib: int | None = option(
        None, "--max-mib", "Most MiB of new files to scan in a push; default: 512.", bounds=(1, None)
    )
    whole_files: bool = option(False, "--whole-files", "Also reject existing secrets in changed files.")
    accept_incomplete: bool = option(False, "--accept-incomplete", "Allow content that could not be scanned in full.")
    report_only: bool = option(False, "--report-only", "Report findings, but reject nothing.")

    def __post_init__(self) -> None:
        """Raise MisuseError for options that contradict each other."""
        if self.report_only and "fail_on" in self.typed:
            raise MisuseError("--fail-on and --report-only exclude each other")


HOOK_OPTIONS = MappingProxyType(options_of(HookOptions, "hook"))
"""The options that decide what a hook rejects, by field name."""
