"""Finds the config files of a repository that hold a login.

A login there is a note in the summary and not a finding, because CI systems keep the job's own token in the checkout's
config. No value leaves this module.
"""

from __future__ import annotations

import os
import stat
from typing import TYPE_CHECKING

from gossip.schemas import lazy

if TYPE_CHECKING:
    from collections.abc import Iterator

CONFIG_BYTES_MAX = 16 << 20

_LOGIN = lazy.regex(
    rb"(?im)"
    # A URL with a password, anywhere: in a remote, a proxy, a submodule, or either side of `insteadOf`.
    rb"://[^\s/:]*+:(?!\$[{(A-Z_])[^\s/@][^\s/@]*+@"
    # A URL with a token in the place of the user. User names are shorter, or have no digits.
    rb"|https?://(?=[\w.=+%-]*?\d)[\w.=+%-]{20,}+:?@"
    rb"|^[ \t]*+(?:\[[^\]\n]*+\][ \t]*+)?(?:"
    rb'extraheader[ \t]*+=[ \t"]*+(?:[\w-]*(?:authorization|token|key|secret)|cookie)[ \t]*+:[ \t]*+[^\s"]'
    rb'|[\w-]*(?:token|password|smtppass)[ \t]*+=[ \t"]*+(?!true\b|false\b)[^\s"!$]'
    rb"|helper[ \t]*+=.*?password=[\\\"']*+[^\s$`%])"
)
_INCLUDE = lazy.regex(rb'(?im)^[ \t]*+path[ \t]*+=[ \t"]*+([^"\r\n\0]++)')
"""The file that `include` or `includeIf` names. GitHub's checkout action keeps its token in such a file."""


def files_with_logins(common: str) -> list[str]:
    """The config files with a login, for the repository whose common Git directory this is, and for its submodules."""
    found = []
    seen: set[str] = set()
    for config in _configs(common):
        text = _read(config)
        named = (os.path.expanduser(os.fsdecode(path.rstrip())) for path in _INCLUDE.findall(text))
        for path in (config, *(os.path.normpath(os.path.join(os.path.dirname(config), each)) for each in named)):
            if path not in seen and _LOGIN.search(text if path == config else _read(path)):
                found.append(path)
            seen.add(path)
    return sorted(found)


def _configs(common: str) -> Iterator[str]:
    """The config files of a Git directory, of its linked worktrees, and of its submodules at any depth."""
    stack = [common]
    while stack:
        folder = stack.pop()
        if folder == common or os.path.isfile(os.path.join(folder, "HEAD")):
            yield from (os.path.join(folder, name) for name in ("config", "config.worktree"))
            stack += [*_folders_in(os.path.join(folder, "modules")), *_folders_in(os.path.join(folder, "worktrees"))]
        else:
            stack += _folders_in(folder)  # the name of a submodule may have slashes


def _folders_in(folder: str) -> list[str]:
    try:
        with os.scandir(folder) as entries:
            return [] if os.path.islink(folder) else [x.path for x in entries if x.is_dir(follow_symlinks=False)]
    except OSError:
        return []


def _read(path: str) -> bytes:
    """The content of a regular file; empty if it cannot be read."""
    try:
        if not stat.S_ISREG(os.stat(path).st_mode):
            return b""
        with open(path, "rb") as file:
            return file.read(CONFIG_BYTES_MAX)
    except OSError:
        return b""
