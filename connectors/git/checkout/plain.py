"""Opens an ordinary repository without libgit2, which takes longer to load than a hook takes to scan.

A repository is plain if it looks as `git init` or `git clone` leave it. Harder queries load libgit2 on demand.
"""

from __future__ import annotations

import os
import re
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING

from gossip.connectors.git.detect import is_git_folder, small_text
from gossip.connectors.git.packs.formats import SHA1
from gossip.schemas import lazy

if TYPE_CHECKING:
    from gossip.connectors.git.checkout.index import Changed
    from gossip.connectors.git.checkout.libgit2 import LibGit2
    from gossip.connectors.git.objects.store import ObjectStore

_LINE = re.compile(
    rb'\[([A-Za-z][A-Za-z0-9-]*)(?: "([ !#-\[^-~]+)")?\]'
    rb"|([A-Za-z][A-Za-z0-9-]*) ?= ?([ !$-:<-\[\]-~\x80-\xff]+)|[#;].*|"
)
"""A section, a value without quotes, escapes or comments, a comment, or nothing."""
_NOT_PLAIN = ("include", "extensions.", "core.worktree")
_SHALLOW = lazy.regex(rb"(?:[0-9a-f]{40}\n)*")


class Plain:
    """One repository, with the methods of `LibGit2`."""

    form = SHA1
    tables = False
    refs_folder = None

    def __init__(self, location: str, name: str, folder: str, own: dict[str, str]) -> None:
        """`folder` is the Git directory, and `own` the settings of its config file."""
        self._location, self._name, self._own = os.path.realpath(location), name, own
        self.path = os.path.join(folder, "")
        self.workdir = None if own["core.bare"] == "true" else os.fsencode(os.path.join(self._location, ""))

    @cached_property
    def _git(self) -> LibGit2:
        from gossip.connectors.git.checkout.libgit2 import LibGit2

        return LibGit2(self._location, self._name)

    def setting(self, key: str) -> str | None:
        """The value of a Git setting from any config file, or None."""
        if key in self._own:
            return self._own[key]
        return self._git.setting(key) if _may_be_shared(key) else None

    def flag(self, key: str) -> bool:
        """Whether a setting of Git is on."""
        return self._git.flag(key)

    def hooks_path(self) -> tuple[str, bool]:
        """The value of `core.hooksPath`, and whether it comes from the user or system config."""
        return self._git.hooks_path()

    def commit_id(self, revision: str, store: ObjectStore) -> bytes | None:
        """The commit that a revision names, None if it names none. Raises PermanentError."""
        return self._git.commit_id(revision, store)

    def ignores(self, folder: bytes) -> bool:
        """Whether Git ignores a folder of the checkout."""
        return self._git.ignores(folder)

    def changed(self, *, ignored: bool) -> list[Changed]:
        """Files on disk that differ from the index. Raises PermanentError."""
        return self._git.changed(ignored=ignored)


def plain_repository(location: str, name: str) -> Plain | None:
    """The repository at a worktree's root, or a bare one; None unless it is plain."""
    root = Path(os.path.realpath(location))
    bare = not os.path.lexists(root / ".git")
    folder = root if bare else root / ".git"
    odd = any(os.path.lexists(folder / file) for file in ("commondir", "info/grafts"))
    if os.name != "posix" or odd or folder.is_symlink() or not is_git_folder(str(folder)):
        return None
    try:
        own = _settings((folder / "config").read_bytes())
        shallow = (folder / "shallow").read_bytes() if os.path.lexists(folder / "shallow") else b""
    except (OSError, ValueError):
        return None
    usual = (own.get("core.repositoryformatversion"), own.get("core.bare")) == ("0", "true" if bare else "false")
    if not usual or any(key.startswith(_NOT_PLAIN) for key in own) or not _SHALLOW.fullmatch(shallow):
        return None
    return Plain(location, name, str(folder), own)


def _settings(text: bytes) -> dict[str, str]:
    """The last value of each key. Raises ValueError for a file that is not plain."""
    found: dict[str, str] = {}
    section = b""
    for line in text.split(b"\n"):
        parts = _LINE.fullmatch(line.strip(b" \t"))
        if parts is None or (parts[3] and not section):
            raise ValueError("not plain")
        if parts[1]:
            section = parts[1].lower() + (b"." + parts[2] if parts[2] else b"")
        elif parts[3]:
            found[(section + b"." + parts[3].lower()).decode()] = parts[4].lstrip(b" ").decode()
    return found


def _may_be_shared(key: str) -> bool:
    """Whether a user or system config file may set `key`: it contains all its words, or has an include."""
    home = os.environ.get("HOME", "")
    usual = os.environ.get("XDG_CONFIG_HOME") or f"{home}/.config"
    named = os.environ.get("GIT_CONFIG_GLOBAL") or os.devnull
    files = ("/etc/gitconfig", f"{home}/.gitconfig", f"{usual}/git/config", named)
    texts = [small_text(Path(file)).lower() for file in files if os.path.isfile(file)]
    return any("include" in text or all(word in text for word in key.lower().split(".")) for text in texts)
