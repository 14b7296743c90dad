"""Determines what a hook scans: the staged commit, a push, or the range or files that pre-commit passes."""

from __future__ import annotations

import os
import sys
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.git.calling import Called, calling, prefix
from gossip.connectors.git.history.trees import TreeReader
from gossip.connectors.git.packs.formats import is_hex_id
from gossip.connectors.git.repository import Repository
from gossip.schemas.errors import MisuseError, PermanentError
from gossip.schemas.units import Target

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from gossip.flows.hooks.options import HookOptions

FILES_MAX = 50_000
MIB_MAX = 512
LINES_MAX = 100_000
"""Most refs in one push."""
_MIB = 1 << 20
_TRACKING = "refs/remotes/"


class Scope(NamedTuple):
    """The target that a hook scans, and how its messages describe it."""

    target: Target
    what: str
    """One of `commit`, `push`, `head` (when the pushed refs are unknown), `received`, `files` or `commits`."""
    root: str
    """The root of the worktree, or the folder of a bare repository."""
    stand: str
    """The user's folder within the worktree."""
    named: frozenset[str] = frozenset()
    """The files to report on; empty means all."""
    base: str | None = None
    """The revision of pre-commit's `--from-ref`, whose settings apply instead of those on disk."""


def scope_of(
    kind: str, arguments: tuple[str, ...], options: HookOptions, environment: Mapping[str, str]
) -> Scope | None:
    """Return what a hook has to scan, or None if there is nothing. Raises MisuseError."""
    called = calling(environment)
    if called is None:
        raise MisuseError(f"{os.getcwd()}: not a Git repository and in none; hooks are run in one")
    hook = _Hook(called, arguments, options, environment)
    return {"pre-commit": hook.to_commit, "pre-push": hook.to_push, "pre-receive": hook.received}[kind]()


class _Hook(NamedTuple):
    called: Called
    arguments: tuple[str, ...]
    options: HookOptions
    environment: Mapping[str, str]

    def to_commit(self) -> Scope | None:
        """Return the scope of pre-commit: the staged changes, or what the pre-commit framework requests.

        The framework also runs hooks for a range, some files or all files (its commands/run.py). It passes a range in
        variables, and files as arguments if configured to. Only Git sets GIT_INDEX_FILE.
        """
        names = self._names()
        if "GIT_INDEX_FILE" not in self.environment:
            start, end = map(self._variable, ("PRE_COMMIT_FROM_REF", "PRE_COMMIT_TO_REF"))
            if start and end:
                return self._pushed("commits", [(self._commit(end), end, self._commit(start))], [], start)
            if (names or self._variable("PRE_COMMIT")) and not self._is_staged(names):
                return self._files(names)
        return self._scope("commit", "git", {"mode": "staged"}, names)

    def to_push(self) -> Scope | None:
        """Return the scope of pre-push: commits that the remote lacks, going by its refs and our tracking refs."""
        rows = [(new, ref, old) for ref, new, _, old in _rows(4, "<ref> <id> <ref> <id>")]
        what, base = "push", None
        if not rows and not self.arguments:  # Git passes the remote; pre-commit passes only variables
            start, end, ref = map(
                self._variable, ("PRE_COMMIT_FROM_REF", "PRE_COMMIT_TO_REF", "PRE_COMMIT_LOCAL_BRANCH")
            )
            if end or ref:  # the first push of a history has only the branch
                rows = [(self._commit(end or ref), ref or end, self._commit(start) if start else "0")]
                if start and not self._variable("PRE_COMMIT_REMOTE_NAME"):  # --from-ref, and not a real push
                    base = start
            elif self._variable("PRE_COMMIT"):
                return self._files(frozenset())  # run by hand, without a push
        if not rows:  # either nothing is pushed, or a wrapper has consumed Git's input; we cannot tell which
            what, rows = "head", self._head()
        return self._pushed(what, rows, self._tracking(), base)

    def _head(self) -> list[tuple[str, str, str]]:
        """Return HEAD as a pushed ref, or nothing if it has no commit."""
        head = self._repository().head()
        return [(head.hex(), "HEAD", "0")] if head else []

    def _tracking(self) -> list[str]:
        """Return patterns for the tracking refs of the remote, and of other remotes with the same URL.

        Git passes the remote's name (the URL, for a push to a URL) and its URL. If the remote is unknown, all count.
        """
        named = self.arguments or tuple(map(self._variable, ("PRE_COMMIT_REMOTE_NAME", "PRE_COMMIT_REMOTE_URL")))
        remote, url = named[0], "".join(named[1:2]) or named[0]
        if not remote:
            return [f"{_TRACKING}*"]
        repository = self._repository()
        refs = [ref for ref in map(os.fsdecode, repository.refs.ids) if ref.startswith(_TRACKING)]
        own = [remote] if any(ref.startswith(f"{_TRACKING}{remote}/") for ref in refs) else []
        others = sorted({ref.split("/")[2] for ref in refs} - {remote})
        return [
            f"{_TRACKING}{name}/*" for name in own + [name for name in others if self._is_at(repository, name, url)]
        ]

    @staticmethod
    def _is_at(repository: Repository, name: str, url: str) -> bool:
        """Return whether the remote `name` points to `url`, in any spelling."""
        from gossip.connectors.git.remote.urls import normal_url

        urls = (repository.git.setting(f"remote.{name}.{key}") for key in ("url", "pushurl"))
        return any(normal_url(each) == normal_url(url) for each in urls if each)

    def received(self) -> Scope | None:
        """Return the scope of pre-receive: commits that no existing ref reaches."""
        rows = [(new, ref, old) for old, new, ref in _rows(3, "<old id> <new id> <ref>")]
        return self._pushed("received", rows, ["*"])

    def _variable(self, name: str) -> str:
        return self.environment.get(name, "")

    def _scope(self, what: str, kind: str, options: dict[str, str], named: frozenset[str] = frozenset()) -> Scope:
        called = self.called
        options |= called.around.options() | ({"whole_files": "yes"} if self.options.whole_files else {})
        location = called.root if kind == "files" else called.location
        target = Target(kind, location, called.shown(os.curdir), tuple(sorted(options.items())))
        return Scope(target, what, called.root, prefix(called, self.environment), named)

    def _files(self, names: frozenset[str]) -> Scope:
        """Return a scope of files on disk: `names`, or if that is empty, all that Git does not ignore."""
        return self._scope("files", "files", {"only": "\0".join(sorted(names))} if names else {})

    def _names(self) -> frozenset[str]:
        """Return the file arguments as paths in the worktree. Folders, which are submodules, are dropped."""
        places = (os.path.split(os.path.abspath(name)) for name in self.arguments)
        found = (os.path.join(os.path.realpath(folder), name) for folder, name in places)
        return frozenset(os.path.relpath(path, self.called.root) for path in found if not os.path.isdir(path))

    def _is_staged(self, names: frozenset[str]) -> bool:
        """Return whether something is staged, including all of `names`. A deletion counts as staged."""
        repository = self._repository()
        store = repository.store()
        try:
            head, index = repository.head_files(store, TreeReader(store)), set(repository.staged(set()))
        except PermanentError:
            return True  # the scan will report the error
        staged = {os.fsdecode(path) for path, _ in head ^ index}
        return bool(staged) and names <= staged

    def _repository(self) -> Repository:
        return Repository(self.called.location, self.called.shown(os.curdir), around=self.called.around)

    def _commit(self, revision: str) -> str:
        """Resolve a revision to a commit id. Raises MisuseError."""
        if is_hex_id(revision):
            return revision
        repository = self._repository()
        try:
            return repository.commit_id(revision, repository.store()).hex()
        except MisuseError as err:
            raise MisuseError(f"{revision}: not a commit of this repository (is the clone shallow?)") from err

    def _pushed(
        self, what: str, rows: Iterable[tuple[str, str, str]], known: list[str], base: str | None = None
    ) -> Scope | None:
        """Return a scope of the new commits, or None if there are none. `rows` are (new id, ref, old id)."""
        from gossip.connectors.git.modes.push import BYTES_MAX, HIDDEN, OBJECTS_MAX, TIPS

        tips, hidden = [], list(known)
        for new, ref, old in rows:
            for text in (new, old):
                if not is_hex_id(text) and text.strip("0"):
                    raise MisuseError(f"{ref}: {text!r} is no id of an object with 40 or 64 hexadecimal digits")
            if old.strip("0"):
                hidden.append(old)
            if new.strip("0") and new != old:
                tips.append(f"{new}={ref}")
        if not tips:
            return None
        named = {
            TIPS: " ".join(tips),
            HIDDEN: " ".join(dict.fromkeys(hidden)),
            OBJECTS_MAX: str(self.options.max_objects or FILES_MAX),
            BYTES_MAX: str((self.options.max_mib or MIB_MAX) * _MIB),
        }
        return self._scope(what, "pushed", named)._replace(base=base)


def _rows(width: int, shape: str) -> list[list[str]]:
    """Parse the lines that Git writes to a hook's stdin. Raises MisuseError for malformed ones."""
    rows: list[list[str]] = []
    if sys.stdin is None or sys.stdin.isatty():
        return rows  # run by hand: reading would block
    for number, raw in enumerate(sys.stdin.buffer, 1):
        if number > LINES_MAX:
            raise MisuseError(f"over {LINES_MAX:,} refs in one push; push fewer at a time")
        line = os.fsdecode(raw).rstrip("\n")
        words = line.split(" ", width - 1)
        if line and len(words) != width:
            raise MisuseError(f"line {number} of standard input: Git writes {shape} there; is this run by Git?")
        if line:
            rows.append(words)
    return rows
