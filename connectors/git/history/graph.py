"""Reading the commits of a repository into a graph, and ordering them.

Ancestors come first; ties go to the oldest committer time, then to the smallest id. The first commit that introduced a
blob therefore does not depend on how the repository is packed.
"""

from __future__ import annotations

import codecs
import contextlib
import re
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from gossip.connectors.git.native import in_c
from gossip.connectors.git.objects.loose import MissingObjectError
from gossip.connectors.git.objects.store import ObjectStore
from gossip.connectors.git.packs.formats import is_hex_id
from gossip.connectors.git.packs.pack import BLOB, COMMIT, TAG, TREE, loss_kind
from gossip.schemas import lazy
from gossip.schemas.errors import PermanentError
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

_COMMITTER = lazy.regex(rb"^committer .*? (-?\d{1,18})(?: [+-]\d{4})?$", re.MULTILINE)
"""Some tools wrote a time without a zone, which is read as UTC."""
_AUTHOR = lazy.regex(rb"^(?:author|tagger) (.*?) ?<([^>\n]*)>(.*)$", re.MULTILINE)
_ENCODING = lazy.regex(rb"^encoding (\S{1,40})$", re.MULTILINE)
_NO_CHARSETS = {"idna", "punycode", "raw-unicode-escape", "undefined", "unicode-escape", "utf-7"}
"""Python codecs that are not character sets. Some are extremely slow, and some produce invalid text."""
_DATE = lazy.regex(rb" (-?\d{1,18})(?: ([+-])(\d\d)(\d\d))?")
_TAG_DEPTH_MAX = 10
COMMITS_PER_YIELD = 1024
WALK_ON_MAX = 64
"""Commits that the walk visits beyond the last one that seems new, to allow for clock skew."""


@dataclass(slots=True, repr=False)
class Commit:
    """The fields of a commit that the walk needs."""

    tree: bytes
    parents: tuple[bytes, ...]
    time: int


@dataclass(slots=True, repr=False)
class Graph:
    """Commits by id, and the trees and blobs that refs name directly."""

    commits: dict[bytes, Commit] = field(default_factory=dict)
    trees: list[bytes] = field(default_factory=list)
    """Trees that a tag or ref names directly. `blobs` is the same for blobs."""
    blobs: list[bytes] = field(default_factory=list)
    tags: list[bytes] = field(default_factory=list)
    """The annotated tags that the tips name or lead through, possibly with duplicates."""
    losses: list[Loss] = field(default_factory=list)
    hidden: int = 0
    """The number of commits that were left out on request."""

    @property
    def empty(self) -> bool:
        """Whether the graph has no commits, trees or blobs."""
        return not (self.commits or self.trees or self.blobs)

    def with_messages(self) -> list[bytes]:
        """The ids of the commits and the annotated tags, each once."""
        return [*self.commits, *dict.fromkeys(self.tags)]

    def outside(self) -> set[bytes]:
        """Parents of commits of the graph that are not in it."""
        return {parent for commit in self.commits.values() for parent in commit.parents if parent not in self.commits}

    def ordered(self) -> Iterator[tuple[bytes, Commit]]:
        """Every commit, ancestors first. Parents that are not in the graph do not hold a commit back."""
        import heapq

        commits = self.commits
        children: dict[bytes, list[bytes]] = {}
        waiting: dict[bytes, int] = {}
        ready: list[tuple[int, bytes]] = []
        for name, commit in commits.items():
            known = 0
            for parent in commit.parents:
                if parent in commits:
                    children.setdefault(parent, []).append(name)
                    known += 1
            if known:
                waiting[name] = known
            else:
                ready.append((commit.time, name))
        heapq.heapify(ready)
        while ready:
            _, name = heapq.heappop(ready)
            yield name, commits[name]
            for child in children.pop(name, ()):
                waiting[child] -= 1
                if not waiting[child]:
                    heapq.heappush(ready, (commits[child].time, child))


def read_graph(
    store: ObjectStore, tips: Iterable[tuple[bytes, str]], shallow: frozenset[bytes], hidden: Iterable[bytes] = ()
) -> Graph:
    """Everything reachable from `tips` (id, what names it), less the ancestors of `hidden` commits.

    Shallow commits have no parents here. Objects that are missing or damaged become losses.
    """
    graph = Graph()
    for _ in reading(store, tips, shallow, hidden, graph):
        pass
    return graph


def reading(
    store: ObjectStore,
    tips: Iterable[tuple[bytes, str]],
    shallow: frozenset[bytes],
    hidden: Iterable[bytes],
    graph: Graph,
) -> Iterator[None]:
    """Fill `graph` as `read_graph` does, yielding regularly so that the caller can do other work in between."""
    cached = _GraphFiles(store)
    stack: list[tuple[bytes, str]] = []
    for name, where in tips:
        stack.extend([(name, where)] if cached.get(name) else peeled(store, name, where, graph))
    excluded = _ancestors(store, hidden, shallow, cached)
    graph.hidden = len(excluded)
    while stack:
        name, where = stack.pop()
        if name in graph.commits or name in excluded:
            continue
        commit = cached.get(name) or _read_commit(store, name, where, graph)
        if commit is None:
            continue
        if name in shallow:
            commit.parents = ()
        graph.commits[name] = commit
        for parent in commit.parents:
            if parent not in graph.commits:
                stack.append((parent, f"parent of commit {name.hex()}"))  # noqa: PERF401 - a generator is slower
        if len(graph.commits) % COMMITS_PER_YIELD == 0:
            yield


class _GraphFiles:
    """The commit-graph files, trusted only for commits that still exist: the files may list pruned ones."""

    def __init__(self, store: ObjectStore) -> None:
        from gossip.connectors.git.history.commit_graph import read_commit_graph

        self._store = store
        self._known = read_commit_graph(store.folders, store.form)

    def get(self, name: bytes) -> Commit | None:
        """The cached commit, or None if it must be read: also for time 0, which Git writes for any bad time."""
        known = self._known.get(name)
        if known is None or not known.time or not self._store.has(name):
            return None
        return Commit(known.tree, known.parents, known.time)


def _ancestors(store: ObjectStore, tips: Iterable[bytes], shallow: frozenset[bytes], cached: _GraphFiles) -> set[bytes]:
    scratch = Graph()
    seen: set[bytes] = set()
    stack = list(tips)
    while stack:
        name = stack.pop()
        if name in seen:
            continue
        seen.add(name)
        commit = cached.get(name) or _read_commit(store, name, "", scratch)
        if commit is not None and name not in shallow:
            stack.extend(commit.parents)
    return seen


def commits_at(store: ObjectStore, tips: Iterable[bytes]) -> tuple[bytes, ...]:
    """The commits that `tips` name, following tags. Those that no longer exist are left out."""
    scratch = Graph()
    return tuple(commit for tip in tips for commit, _ in peeled(store, tip, "", scratch))


def peeled(store: ObjectStore, name: bytes, where: str, graph: Graph) -> list[tuple[bytes, str]]:
    """Follow tags of tags; commits are returned, and tags, trees and blobs noted in the graph."""
    for _ in range(_TAG_DEPTH_MAX):
        try:
            kind, data = store.read(name)
        except MissingObjectError:
            graph.losses.append(Loss("missing-object", name.hex(), where))
            return []
        except PermanentError as err:
            graph.losses.append(Loss(loss_kind(err), name.hex(), f"{where}: {err}"))
            return []
        if kind == COMMIT:
            return [(name, where)]
        if kind == TREE:
            graph.trees.append(name)
            return []
        if kind == BLOB:
            graph.blobs.append(name)
            return []
        line = data.partition(b"\n")[0]
        named = _id_after(b"object ", line)
        if kind != TAG or named is None:
            graph.losses.append(Loss("damaged-object", name.hex(), f"{where}: a tag that names nothing"))
            return []
        graph.tags.append(name)
        name = named
    graph.losses.append(Loss("damaged-object", name.hex(), f"{where}: tags of tags, over {_TAG_DEPTH_MAX} levels"))
    return []


def _id_after(word: bytes, line: bytes) -> bytes | None:
    """The id in a line of a commit or a tag; None if that is not what the line holds."""
    text = line[len(word) :].decode("latin-1")
    return bytes.fromhex(text) if line.startswith(word) and is_hex_id(text) else None


def _read_commit(store: ObjectStore, name: bytes, where: str, graph: Graph) -> Commit | None:
    try:
        kind, data = store.read(name)
        if kind != COMMIT:
            raise PermanentError("not a commit")
        return parse_commit(data)
    except MissingObjectError:
        graph.losses.append(Loss("missing-object", name.hex(), where))
    except PermanentError as err:
        graph.losses.append(Loss(loss_kind(err), name.hex(), f"{where}: {err}"))
    return None


class _FrontierWalk:
    """A walk, newest commit first, that finds the commits reachable from the tips but not from hidden commits.

    It stops soon after the last wanted commit, so its cost depends only on what is new. A misdated hidden commit may be
    reached late; its ancestors are then removed from the result, and the walk continues a little further.
    """

    def __init__(self, store: ObjectStore, shallow: frozenset[bytes], graph: Graph) -> None:
        self._store, self._shallow, self._graph = store, shallow, graph
        self._cached = _GraphFiles(store)
        self._known: dict[bytes, Commit | None] = {}
        self._queue: list[tuple[int, bytes]] = []
        self._wanted: set[bytes] = set()
        """Queued commits that are not known to be hidden."""
        self._hidden: set[bytes] = set()
        self._lost: dict[bytes, list[Loss]] = {}
        """Losses by commit, held back until it is known whether the commit is hidden."""

    def add(self, name: bytes, where: str, *, hidden: bool) -> None:
        """Queue a commit. An unreadable hidden commit is not a loss, since it is not needed."""
        import heapq

        if hidden:
            self._hide(name)
        if name in self._known:
            return
        scratch = Graph()
        commit = self._cached.get(name) or _read_commit(self._store, name, where, scratch)
        self._known[name] = commit
        if not hidden:
            self._lost[name] = scratch.losses
        if commit is not None:
            if name in self._shallow:
                commit.parents = ()
            heapq.heappush(self._queue, (-commit.time, name))
            if name not in self._hidden:
                self._wanted.add(name)

    def _hide(self, name: bytes) -> None:
        stack = [name]
        while stack:
            name = stack.pop()
            if name in self._hidden:
                continue
            self._hidden.add(name)
            self._wanted.discard(name)
            self._graph.commits.pop(name, None)
            self._lost.pop(name, None)
            commit = self._known.get(name)
            if commit is not None:
                stack.extend(parent for parent in commit.parents if parent in self._known)

    def run(self) -> None:
        """Walk until no wanted commit is left, then WALK_ON_MAX commits further."""
        import heapq

        oldest, slop = 0, WALK_ON_MAX
        while self._queue and (self._wanted or slop):
            negative, name = heapq.heappop(self._queue)
            commit = self._known[name]
            assert commit is not None, "only commits that were read are queued"
            hidden = name in self._hidden
            if not hidden:
                self._wanted.discard(name)
                self._graph.commits[name] = commit
                oldest = -negative
            elif not self._wanted and -negative < oldest:
                slop -= 1
            for parent in commit.parents:
                self.add(parent, f"parent of commit {name.hex()}", hidden=hidden)
        for losses in self._lost.values():
            self._graph.losses.extend(losses)


def read_frontier(
    store: ObjectStore, tips: Iterable[tuple[bytes, str]], shallow: frozenset[bytes], hidden: Iterable[bytes]
) -> Graph:
    """Like `read_graph`, but the cost depends only on the new commits.

    If commits are dated before their parents, the result may include hidden commits. It never lacks a new one.
    """
    graph = Graph()
    walk = _FrontierWalk(store, shallow, graph)
    for commit in commits_at(store, hidden):
        walk.add(commit, "", hidden=True)
    for name, where in tips:
        for commit, what in peeled(store, name, where, graph):
            walk.add(commit, what, hidden=False)
    walk.run()
    return graph


def parse_commit(data: bytes) -> Commit:
    """Tree, parents and committer time of a commit object. Raises PermanentError without a valid tree line."""
    fields = commit_fields(data)
    if fields is None:
        raise PermanentError("commit without a tree")
    return Commit(*fields)


@in_c
def commit_fields(data: bytes) -> tuple[bytes, tuple[bytes, ...], int] | None:
    """The fields of a `Commit`, or None without a valid tree line."""
    head = data.partition(b"\n\n")[0]
    lines = head.split(b"\n")
    tree = _id_after(b"tree ", lines[0])
    if tree is None:
        return None
    parents = []
    for line in lines[1:]:
        parent = _id_after(b"parent ", line)
        if parent is None:
            break
        parents.append(parent)
    found = _COMMITTER.search(head)
    # A commit without a readable time (old tools made such) sorts first among its peers.
    return tree, tuple(parents), int(found[1]) if found else 0


def author_of(data: bytes) -> tuple[str, str, str]:
    """(name, email, ISO 8601 date) of a commit's author or a tag's tagger; empty strings for what is not there."""
    from datetime import UTC, datetime, timedelta, timezone

    head = data.partition(b"\n\n")[0]
    found = _AUTHOR.search(head)
    if not found:
        return "", "", ""
    date = ""
    when = _DATE.fullmatch(found[3])
    if when:
        offset = timedelta(hours=int(when[3] or 0), minutes=int(when[4] or 0))
        with contextlib.suppress(ValueError, OverflowError, OSError):  # outside years 1 to 9999, or a zone over a day
            zone = timezone(-offset if when[2] == b"-" else offset)
            date = datetime.fromtimestamp(int(when[1]), UTC).astimezone(zone).isoformat()
    encoding = encoding_of(head)
    return _text(found[1], encoding), _text(found[2], encoding), date


def encoding_of(head: bytes) -> str:
    """The codec for the `encoding` field of a header; UTF-8 if that is absent, unknown or cannot encode headers."""
    named = _ENCODING.search(head)
    if named is None:
        return "utf-8"
    name = named[1].decode("latin-1")
    with contextlib.suppress(LookupError, ValueError):
        if codecs.lookup(name).name not in _NO_CHARSETS and b"<>".decode(name) == "<>":
            return name
    return "utf-8"


def _text(data: bytes, encoding: str) -> str:
    try:
        return data.decode(encoding)
    except ValueError:
        return data.decode("utf-8", "replace")


def tree_of(store: ObjectStore, commit: bytes) -> bytes | None:
    """The tree of a commit, or None if the commit is unreadable. That loss has been counted already."""
    try:
        return parse_commit(store.read(commit)[1]).tree
    except PermanentError:
        return None
