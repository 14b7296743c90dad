"""Where compiled rules are kept."""

from __future__ import annotations

import os
import stat
from contextlib import suppress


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
