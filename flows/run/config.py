"""The settings of a run, from plain options.

Where compiled rules are kept.
"""

from __future__ import annotations

import os
import stat
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from gossip.flows.run.keys import checked_key
from gossip.flows.targets.naming import targets_of
from gossip.schemas.config import ScanConfig
from gossip.schemas.detection import DETECTION_OPTIONS, Detection
from gossip.schemas.errors import MisuseError
from gossip.schemas.options import keywords
from gossip.schemas.units import Target

if TYPE_CHECKING:
    from collections.abc import Iterable


def default_cache_folder() -> str:
    """GOSSIP_CACHE_DIR, else `gossip` in the user's cache folder, else a temporary folder of the user's own.

    Empty where nothing can be kept. Containers and cron jobs may have no home, no name for the user, no place to write.
    """
    named = os.environ.get("GOSSIP_CACHE_DIR")
    if named:
        return named
    home, base = os.path.expanduser("~"), os.environ.get("XDG_CACHE_HOME")
    folder = os.path.join(base or os.path.join(home, ".cache"), "gossip")
    # A home that is not there is not to be made: system users have one that must never be. Nor is anything relative
    # meant: what lies in the folder that is scanned may be anybody's.
    known = os.path.isabs(folder) and (base or (os.path.isdir(home) and not _is_borrowed(home)))
    return folder if known and (_can_be_made(folder) or _is_filled(folder)) else _temporary_folder()


def _is_borrowed(home: str) -> bool:
    """Whether a home is that of a user who has asked sudo for this run: what root made there, the user could not write
    to later.
    """
    return "SUDO_UID" in os.environ and os.stat(home).st_uid != os.geteuid()


def _can_be_made(folder: str) -> bool:
    """Whether files may be written to a folder, or to what is there of the way to it."""
    while not os.path.lexists(folder) and os.path.dirname(folder) != folder:
        folder = os.path.dirname(folder)
    return os.access(folder, os.W_OK | os.X_OK)


def _is_filled(folder: str) -> bool:
    """Whether somebody has kept compiled rules in a folder for others to read, as in an image."""
    with suppress(OSError):
        names = (name for name in os.listdir(folder) if name.endswith(".program"))
        return any(os.access(os.path.join(folder, name), os.R_OK) for name in names)
    return False


def _temporary_folder() -> str:
    """A folder that no other user can have filled: compiled rules are code. Empty where there is none."""
    user = os.geteuid() if hasattr(os, "geteuid") else 0
    folder = os.path.join(os.environ.get("TMPDIR") or "/tmp", f"gossip-{user}")  # noqa: S108 - see below
    try:
        with suppress(FileExistsError):
            os.mkdir(folder, 0o700)
        found = os.lstat(folder)
    except OSError:
        return ""
    own = stat.S_ISDIR(found.st_mode) and found.st_uid == user and not found.st_mode & 0o077
    return folder if own else ""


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
    **detection: Any,
) -> ScanConfig:
    """Settings of a scan. `mode`, `since`, `refs` and `excluded_refs` are for Git targets. Raises MisuseError; opens
    nothing.
    """
    refuse_empty_rules(detection.get("rules"))
    switches = {"gitignore": gitignore, "ignored": ignored or no_git, "verify": verify_packs}
    switches |= {"all_refs": all_refs, "whole_files": whole_files, "no_git": no_git}
    options = {name: "yes" for name, on in switches.items() if on} | ({"since": since} if since else {})
    chosen = tuple(refs)
    _check_mode(mode, options, chosen)
    options |= _ref_options(chosen, excluded_refs, mode)
    targets = targets_of(paths, mode, options)
    if not targets:
        raise MisuseError("nothing to scan: name a path, a repository or - for standard input")
    detection |= {name: tuple(value) for name, value in detection.items() if DETECTION_OPTIONS[name].default == ()}
    folder = default_cache_folder() if cache_folder is None else cache_folder
    return ScanConfig(targets, checked_key(tenant_key), cache_folder=folder, **detection)


def config_of(detection: Detection, *targets: Target, tenant_key: bytes | None = None) -> ScanConfig:
    """Settings of a run whose targets are known already. Raises MisuseError for a wrong key."""
    return ScanConfig(targets, checked_key(tenant_key), cache_folder=default_cache_folder(), **detection.detection())


def refuse_empty_rules(rules: str | None) -> None:
    """Raise MisuseError for an empty name of a rule file, which would be taken for the built-in rules."""
    if rules == "":
        raise MisuseError("--rules: needs a file, not an empty text (is a variable unset?)")


def _check_mode(mode: str, options: dict[str, str], refs: tuple[str, ...]) -> None:
    """Raises MisuseError where options do not go with the mode."""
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
