"""Builds a run's `ScanConfig` from plain options."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from gossip.flows.run.cache_folder import default_cache_folder
from gossip.flows.run.keys import checked_key
from gossip.schemas.config import ScanConfig
from gossip.schemas.detection import DETECTION_OPTIONS, Detection
from gossip.schemas.errors import MisuseError
from gossip.schemas.options import keywords
from gossip.schemas.units import Target

if TYPE_CHECKING:
    from collections.abc import Iterable
MODES = ("history", "checkout", "staged", "since")


@keywords(DETECTION_OPTIONS)
def scan_config(  # noqa: PLR0913 - one keyword for each option
    paths: Iterable[str],
    *,
    mode: str = "history",
    since: str | None = None,
    gitignore: bool = False,
    ignored: bool = False,
    verify_packs: bool = False,
    cache_folder: str | None = None,
    tenant_key: bytes | None = None,
    refs: Iterable[str] = (),
    excluded_refs: Iterable[str] = (),
    all_refs: bool = False,
    whole_files: bool = False,
    no_git: bool = False,
    may_be_empty: bool = False,
    **detection: Any,
) -> ScanConfig:
    """Return the settings of a scan, without opening a target. Raises MisuseError.

    `mode`, `since`, `refs` and `excluded_refs` apply to Git targets.
    """
    from gossip.flows.targets.naming import targets_of

    _refuse_empty_rules(detection.get("rules"))
    switches = {"gitignore": gitignore, "ignored": ignored or no_git, "verify": verify_packs}
    switches |= {"all_refs": all_refs, "whole_files": whole_files, "no_git": no_git}
    options = {name: "yes" for name, on in switches.items() if on} | ({"since": since} if since else {})
    chosen = tuple(refs)
    _check_mode(mode, options, chosen)
    options |= _ref_options(chosen, excluded_refs, mode)
    targets = targets_of(paths, mode, options)
    if not (targets or may_be_empty):
        raise MisuseError("nothing to scan: name a path, a repository or - for standard input")
    detection |= {name: tuple(value) for name, value in detection.items() if DETECTION_OPTIONS[name].default == ()}
    folder = default_cache_folder() if cache_folder is None else cache_folder
    return _with_filters(ScanConfig(targets, checked_key(tenant_key), cache_folder=folder, **detection))


def config_of(detection: Detection, *targets: Target, tenant_key: bytes | None = None) -> ScanConfig:
    """Return the settings of a run whose targets are already resolved. Raises MisuseError for a wrong setting."""
    _refuse_empty_rules(detection.rules)
    return _with_filters(
        ScanConfig(targets, checked_key(tenant_key), cache_folder=default_cache_folder(), **detection.detection())
    )


def _with_filters(config: ScanConfig) -> ScanConfig:
    """Check the options that select files, and read the file of `--exclude-paths`. Raises MisuseError."""
    size, file = config.max_file_size, config.exclude_paths
    if not config.filters_paths and size is None and file is None:
        return config
    from gossip.engine.paths.options import bytes_of, globs_of, regexes_in

    globs_of("--exclude", config.exclude)
    globs_of("--include", config.include)
    size = None if size is None else f"{bytes_of(size)}B"  # all spellings of a size have the same policy
    return replace(config, max_file_size=size, path_regexes=() if file is None else regexes_in(file))


def _refuse_empty_rules(rules: str | None) -> None:
    """Raise MisuseError for an empty rule file name, which would otherwise select the built-in rules."""
    if rules == "":
        raise MisuseError("--rules: needs a file, not an empty text (is a variable unset?)")


def _check_mode(mode: str, options: dict[str, str], refs: tuple[str, ...]) -> None:
    """Raise MisuseError if the options conflict with the mode."""
    if mode not in MODES:
        raise MisuseError(f"mode {mode!r}: must be one of {', '.join(MODES)}")
    if mode == "since" and "since" not in options:
        raise MisuseError("--since: needs a revision, not an empty text (is a variable unset?)")
    if "all_refs" in options and (mode != "since" or any(refs)):
        raise MisuseError("--all-refs: goes with --since, and without --branch and --ref")
    if "no_git" in options and (mode != "history" or any(refs)):
        raise MisuseError("--no-git: goes without --staged, --since, --no-history, --branch and --ref")
    if "whole_files" in options and mode not in ("since", "staged"):
        raise MisuseError("--whole-files: goes with --staged or --since")


def _ref_options(refs: Iterable[str], excluded: Iterable[str], mode: str) -> dict[str, str]:
    from gossip.connectors.git.refs.selection import RefSelection

    selection = RefSelection(tuple(refs), tuple(excluded))
    selection.check()
    if not selection.everything and mode not in ("history", "since"):
        raise MisuseError(
            "--branch, --ref and --exclude-ref choose from the history; --staged and --no-history read none"
        )
    return selection.options()
