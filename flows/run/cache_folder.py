"""Chooses the folder in which compiled rules are cached."""

from __future__ import annotations

import os
import stat
from contextlib import suppress


def default_cache_folder() -> str:
    """Return GOSSIP_CACHE_DIR, else `gossip` in the user's cache folder, else a private temporary folder.

    Returns "" if none is usable: containers and cron jobs may have no home, user name or writable folder.
    """
    named = os.environ.get("GOSSIP_CACHE_DIR")
    if named:
        return named
    home, base = os.path.expanduser("~"), os.environ.get("XDG_CACHE_HOME")
    folder = os.path.join(base or os.path.join(home, ".cache"), "gossip")
    # Never create a missing home: that of a system user must not exist. Never use a relative path: the contents of the
    # scanned folder are untrusted.
    known = os.path.isabs(folder) and (base or (os.path.isdir(home) and not _is_sudo_users_home(home)))
    return folder if known and (_can_be_made(folder) or _has_compiled_rules(folder)) else _temporary_folder()


def _is_sudo_users_home(home: str) -> bool:
    """Return whether `home` belongs to the user who ran sudo, who could not write to what root creates there."""
    return "SUDO_UID" in os.environ and os.stat(home).st_uid != os.geteuid()


def _can_be_made(folder: str) -> bool:
    """Return whether the folder, or its nearest existing ancestor, is writable."""
    while not os.path.lexists(folder) and os.path.dirname(folder) != folder:
        folder = os.path.dirname(folder)
    return os.access(folder, os.W_OK | os.X_OK)


def _has_compiled_rules(folder: str) -> bool:
    """Return whether the folder already holds readable compiled rules, as in a container image."""
    with suppress(OSError):
        names = (name for name in os.listdir(folder) if name.endswith(".program"))
        return any(os.access(os.path.join(folder, name), os.R_OK) for name in names)
    return False


def _temporary_folder() -> str:
    """Return a folder that only this user can write to, because compiled rules are code; "" if there is none."""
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
