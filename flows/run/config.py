"""The settings of a run, from plain options."""

from __future__ import annotations

import os
import stat
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from gossip.engine.identity import HASH_BYTES, TAG_OPEN_KEY, derive
from gossip.engine.usertext import text_of
from gossip.schemas.config import DecodeMode, ScanConfig, parsed_key
from gossip.schemas.credentials import without_credentials
from gossip.schemas.errors import MisuseError
from gossip.schemas.units import Target

if TYPE_CHECKING:
    from collections.abc import Iterable

STDIN = "-"
MODES = ("history", "checkout", "staged", "since")
_WANTS = {"since": "--since", "staged": "--staged", "checkout": "--no-history"}


def scan_config(  # noqa: PLR0913 - one keyword for each option
    paths: Iterable[str],
    *,
    mode: str = "history",
    since: str | None = None,
    gitignore: bool = False,
    ignored: bool = False,
    verify_packs: bool = False,
    rules: str | None = None,
    show_secrets: bool = False,
    min_confidence: int = 0,
    segment_bytes: int | None = None,
    cache_folder: str | None = None,
    tenant_key: bytes | None = None,
    decode: DecodeMode = "anchors",
    decode_depth: int | None = None,
    archives: bool = True,
    scan_binary: bool = False,
    whole_blobs: bool = False,
    refs: Iterable[str] = (),
    excluded_refs: Iterable[str] = (),
    all_refs: bool = False,
    whole_files: bool = False,
    reachable_only: bool = False,
    enabled_rules: Iterable[str] = (),
    disabled_rules: Iterable[str] = (),
    allow_comments: bool = True,
    no_git: bool = False,
) -> ScanConfig:
    """Settings of a scan. `mode`, `since`, `refs` and `excluded_refs` are for Git targets. Raises MisuseError; opens
    nothing.
    """
    if rules == "":
        raise MisuseError("--rules: needs a file, not an empty text (is a variable unset?)")
    switches = {"gitignore": gitignore, "ignored": ignored or no_git, "verify": verify_packs}
    switches |= {"all_refs": all_refs, "whole_files": whole_files, "no_git": no_git}
    options = {name: "yes" for name, on in switches.items() if on} | ({"since": since} if since else {})
    chosen = tuple(refs)
    _check_mode(mode, options, chosen)
    options |= _ref_options(chosen, excluded_refs, mode)
    targets = _targets(paths, mode, options)
    if not targets:
        raise MisuseError("nothing to scan: name a path, a repository or - for standard input")
    return ScanConfig(
        targets=targets,
        tenant_key=checked_key(tenant_key),
        rules_path=rules,
        enabled_rules=tuple(enabled_rules),
        disabled_rules=tuple(disabled_rules),
        cache_folder=cache_folder if cache_folder is not None else default_cache_folder(),
        show_secrets=show_secrets,
        segment_bytes=segment_bytes,
        min_confidence=min_confidence,
        decode=decode,
        decode_depth=decode_depth,
        archives=archives,
        scan_binary=scan_binary,
        whole_blobs=whole_blobs,
        reachable_only=reachable_only,
        allow_comments=allow_comments,
    )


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


def distinct(paths: Iterable[str]) -> list[str]:
    """`paths` without those that name an earlier one once more, in another spelling or by a link.

    A path would be scanned twice and each of its findings reported twice, under the same id.
    """
    first: dict[str, str] = {}
    for path in paths:
        first.setdefault(_place(path), path)
    return list(first.values())


def _place(path: str) -> str:
    """What two spellings of a target have in common."""
    from gossip.connectors.git.remote.urls import is_remote, normal_url
    from gossip.flows.targets.urls import is_url

    if path == STDIN:
        return path
    if is_url(path):
        return f"url {path.rstrip('/')}"
    return f"remote {normal_url(path)}" if is_remote(path) else os.path.realpath(path)


def _ref_options(refs: Iterable[str], excluded: Iterable[str], mode: str) -> dict[str, str]:
    from gossip.connectors.git.refs.selection import RefSelection

    selection = RefSelection(tuple(refs), tuple(excluded))
    selection.check()
    if not selection.everything and mode not in ("history", "since"):
        raise MisuseError(
            "--branch, --ref and --exclude-ref choose from the history; --staged and --no-history read none"
        )
    return selection.options()


def _targets(paths: Iterable[str], mode: str, options: dict[str, str]) -> tuple[Target, ...]:
    """What is to be scanned, each once: folders may lie in one repository, and that is what is meant."""
    found: dict[str, Target] = {}
    for name in distinct(paths):
        target = _target(name, len(found), mode, options)
        found.setdefault(name if mode == "history" else os.path.realpath(target.location), target)
    return tuple(found.values())


def _target(name: str, index: int, mode: str, options: dict[str, str]) -> Target:
    from gossip.connectors.git.detect import is_repository
    from gossip.connectors.git.refs.selection import OPTION, OPTION_EXCLUDED
    from gossip.connectors.git.remote.urls import is_remote
    from gossip.flows.targets.mirrors import remote_target
    from gossip.flows.targets.urls import is_url, url_target

    if name == STDIN:
        return Target("stdin", STDIN, STDIN, index=index)
    if is_remote(name):
        target = remote_target(name, index, {**options, "mode": mode})
        if mode in ("staged", "checkout") or "no_git" in options:
            raise MisuseError(f"{target.name}: a remote repository has no checkout; scan its history")
        return target
    if is_url(name):
        if mode != "history":
            raise MisuseError(f"{without_credentials(name)}: {_WANTS[mode]} is for Git repositories")
        return url_target(name, index)
    if not os.path.lexists(name) and mode != "staged":  # a file that a commit takes away may be named
        raise MisuseError(f"{name or repr(name)}: no such file or folder")
    if mode != "history":
        return _within_git(name, index, mode, options)
    if is_repository(name) and "no_git" not in options:
        return Target("git", name, name, tuple(sorted({**options, "mode": mode}.items())), index)
    if options.keys() & {OPTION, OPTION_EXCLUDED}:
        raise MisuseError(f"{name}: not a Git repository, and so without refs to choose (give the root of a worktree)")
    return Target("files", name, name, tuple(sorted(options.items())), index)


def _within_git(name: str, index: int, mode: str, options: dict[str, str]) -> Target:
    """The repository that a path is or lies in. What Git tells hooks of its index and objects holds; for files on disk
    only where nothing on disk says whose they are.
    """
    from gossip.connectors.git.calling import meant

    found = (meant(name, {}) if mode == "checkout" else None) or meant(name, os.environ)
    if found is None:
        raise MisuseError(f"{name}: not a Git repository and in none, which {_WANTS[mode]} needs")
    named = {**options, **found.around.options(), "mode": mode}
    return Target("git", found.location, found.shown(name), tuple(sorted(named.items())), index)


def checked_key(given: bytes | None) -> bytes:
    """The tenant key of a run: the given one, or the open one for None. Raises MisuseError."""
    key = open_tenant_key() if given is None else given
    if len(key) != HASH_BYTES:
        raise MisuseError(f"tenant key of {len(key)} bytes: it must have {HASH_BYTES}")
    return key


def tenant_key_of(path: str | None) -> bytes | None:
    """The key in a file, None for none. Raises MisuseError."""
    if path is None:
        return None
    try:
        raw = Path(path).read_bytes()
    except OSError as err:
        raise MisuseError(f"tenant key file {path}: {err.strerror or err}") from err
    where = f"tenant key file {path}"
    return parsed_key(raw if len(raw) == HASH_BYTES else text_of(raw, where).encode(), where)


def open_tenant_key() -> bytes:
    """The key of runs that were given none.

    It is the same everywhere and no secret: ids then agree between machines, as CI needs, but whoever reads a report
    can test guesses of a short password against its hash. Give a key of your own where that matters.
    """
    return derive(TAG_OPEN_KEY)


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
