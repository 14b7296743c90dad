"""Ignore rules for folder scans. Inside a Git worktree, a folder scan skips the files that Git ignores.

As in gitignore(5), patterns apply only to untracked files, and nothing in an ignored folder can be included again.
Patterns and names are untrusted, so they are matched by RE2, which runs in linear time and, like Git, on bytes.
"""

from __future__ import annotations

import os
import re
import warnings
from typing import TYPE_CHECKING, Any, Protocol

from gossip.connectors.git.detect import enclosing
from gossip.schemas.errors import MisuseError, PermanentError

if TYPE_CHECKING:
    from pathlib import Path

    import pathspec
    from pathspec.patterns.gitignore.spec import GitIgnoreSpecPattern

_BACKEND = "simple"
"""The other backends of pathspec reject names that are not UTF-8."""


class _Re2Pattern:
    """An RE2 replacement for the `re` pattern that pathspec compiles."""

    def __init__(self, pattern: str) -> None:
        """Raises PatternError."""
        from gossip.engine.matching import compile_bytes

        self._regex = compile_bytes(pattern.encode("utf-8", "surrogateescape"))

    def search(self, path: str) -> Any:
        """A match, or None."""
        return self._regex.search(path.encode("utf-8", "surrogateescape"))


class IgnoreRules:
    """The ignore files that apply in one folder: its own and those of the folders above it, innermost last."""

    def __init__(self, levels: tuple[tuple[bytes, pathspec.GitIgnoreSpec], ...] = ()) -> None:
        self._levels = levels

    def within(self, folder: bytes, prefix: bytes) -> IgnoreRules:
        """The rules that apply below `folder`, whose path in the tree is `prefix` (ends in a slash, or is empty)."""
        from pathlib import Path

        return self.beside(Path(folder.decode("utf-8", "surrogateescape")) / ".gitignore", prefix)

    def beside(self, file: Path, prefix: bytes) -> IgnoreRules:
        """These rules plus those of `file`, which take precedence and apply to paths below `prefix`."""
        import pathspec

        try:
            lines = file.read_bytes().splitlines()
        except OSError:
            return self
        patterns = [pattern for line in lines for pattern in _patterns(line.decode("utf-8", "surrogateescape"))]
        spec = pathspec.GitIgnoreSpec(patterns, backend=_BACKEND)
        return IgnoreRules((*self._levels, (prefix, spec)))

    def ignored(self, path: bytes, *, is_folder: bool) -> bool:
        """Whether a path of the tree is ignored. The innermost file with a matching pattern decides."""
        for prefix, spec in reversed(self._levels):
            rest = path[len(prefix) :].decode("utf-8", "surrogateescape")
            verdict = spec.check_file(rest + "/" if is_folder else rest).include
            if verdict is not None:
                return bool(verdict)
        return False


def _patterns(line: str) -> list[GitIgnoreSpecPattern]:
    """The pattern of a line, as a list. The list is empty for a malformed line, which Git skips too."""
    from pathspec.patterns.gitignore.spec import GitIgnoreSpecPattern

    with warnings.catch_warnings():
        warnings.simplefilter("ignore", FutureWarning)  # `re` warns about nested brackets
        try:
            found = GitIgnoreSpecPattern(line)
            if found.regex is None:  # a comment, or blank
                return []
            found.regex = _Re2Pattern(found.regex.pattern)  # type: ignore[assignment]
        except (ValueError, re.error):
            return []
        return [found]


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
