"""Ignore rules for folder scans. Inside a Git worktree, a folder scan skips the files that Git ignores.

As in gitignore(5), patterns apply only to untracked files, and nothing in an ignored folder can be included again.
"""

from __future__ import annotations

import os
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Protocol

from gossip.connectors.git.detect import enclosing
from gossip.schemas.errors import MisuseError, PermanentError

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path


class IgnoreRules:
    """The ignore files that apply in one folder: its own and those of the folders above it, innermost last."""

    def __init__(self, levels: tuple[tuple[bytes, Callable[..., bool | None]], ...] = ()) -> None:
        self._levels = levels

    def within(self, folder: bytes, prefix: bytes) -> IgnoreRules:
        """The rules that apply below `folder`, whose path in the tree is `prefix` (ends in a slash, or is empty)."""
        from pathlib import Path

        return self.beside(Path(folder.decode("utf-8", "surrogateescape")) / ".gitignore", prefix)

    def beside(self, file: Path, prefix: bytes) -> IgnoreRules:
        """These rules plus those of `file`, which take precedence and apply to paths below `prefix`."""
        try:
            lines = file.read_bytes().splitlines()
        except OSError:
            return self
        from gossip.engine.paths.globs import glob_of, verdict

        globs = []
        for line in lines:
            with suppress(ValueError):  # Git skips malformed lines too
                globs.append(glob_of(line))
        return IgnoreRules((*self._levels, (prefix, partial(verdict, globs))))

    def ignored(self, path: bytes, *, is_folder: bool) -> bool:
        """Whether a path of the tree is ignored. The innermost file with a matching pattern decides."""
        for prefix, verdict_of in reversed(self._levels):
            verdict = verdict_of((path[len(prefix) :],), is_folder=is_folder)
            if verdict is not None:
                return verdict
        return False


class Rules(Protocol):
    """The ignore rules in effect in one folder of a tree."""

    def within(self, folder: bytes, prefix: bytes, /) -> Rules:
        """The rules for a subfolder, whose path in the tree is `prefix` (ends in a slash)."""
        ...

    def ignored(self, path: bytes, /, *, is_folder: bool) -> bool:
        """Whether a path of the tree is left out."""
        ...


class EveryFile:
    """Leaves nothing out."""

    def within(self, folder: bytes, prefix: bytes, /) -> EveryFile:
        """These same rules."""
        return self

    def ignored(self, path: bytes, /, *, is_folder: bool) -> bool:
        """Always False."""
        return False


class _Untracked:
    """Leaves out what is ignored and not tracked."""

    def __init__(self, rules: IgnoreRules, above: bytes, tracked: frozenset[bytes], *, all_of_it: bool = False) -> None:
        """`above` is the scanned folder's path in the worktree, to which the rules are relative. `all_of_it` means that
        this folder is itself ignored, but contains tracked files.
        """
        self._rules, self._above, self._tracked, self._all = rules, above, tracked, all_of_it

    def within(self, folder: bytes, prefix: bytes, /) -> Rules:
        if os.path.lexists(os.path.join(folder, b".git")):
            return EveryFile()  # a nested repository, to which these rules do not apply
        path = self._above + prefix
        all_of_it = self._all or self._rules.ignored(path[:-1], is_folder=True)
        return _Untracked(self._rules.within(folder, path), self._above, self._tracked, all_of_it=all_of_it)

    def ignored(self, path: bytes, /, *, is_folder: bool) -> bool:
        known = path + b"/" if is_folder else path
        return known not in self._tracked and (
            self._all or self._rules.ignored(self._above + path, is_folder=is_folder)
        )


def worktree_rules(folder: bytes) -> Rules | None:
    """The rules of the worktree that contains `folder`, or None if there is no readable worktree.

    If `folder` is itself ignored, nothing in it is skipped: the user asked for it by name.
    """
    root = enclosing(os.fsdecode(folder))
    if root is None or not os.path.lexists(os.path.join(root, ".git")):
        return None
    from gossip.connectors.git.repository import Repository

    try:
        repository = Repository(root, root)
        tracked = repository.tracked()
    except (MisuseError, PermanentError):
        return None
    top = os.fsencode(root)
    above = os.path.join(os.path.realpath(folder), b"")[len(os.path.join(top, b"")) :]
    rules = IgnoreRules()
    for file in (_global_excludes(repository.git.setting("core.excludesfile")), repository.common / "info" / "exclude"):
        rules = rules.beside(file, b"")
    prefix = b""
    for name in above.split(b"/")[:-1]:
        rules = rules.within(os.path.join(top, prefix), prefix)
        prefix += name + b"/"
        if rules.ignored(prefix[:-1], is_folder=True):
            return EveryFile()
    below = {path[len(above) :] for path in tracked if path.startswith(above)}
    return _Untracked(rules.within(folder, above), above, frozenset(below | _folders_of(below)))


def _global_excludes(named: str | None) -> Path:
    """The user's global ignore file: `named` (from `core.excludesFile`), else the default of git-config(1)."""
    from pathlib import Path

    base = os.environ.get("XDG_CONFIG_HOME") or "~/.config"
    return Path(os.path.expanduser(named or os.path.join(base, "git", "ignore")))


def _folders_of(files: set[bytes]) -> set[bytes]:
    """All folders above files, each with a slash at its end."""
    found: set[bytes] = set()
    for path in files:
        end = path.rfind(b"/")
        while end > 0 and path[: end + 1] not in found:
            found.add(path[: end + 1])
            end = path.rfind(b"/", 0, end)
    return found
