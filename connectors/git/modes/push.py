"""Scans of a push: the blobs and messages of commits that no ref leads to yet, read from Git's quarantine folder.

Unlike `--since`, the cost depends only on what is new. Commits are walked from both ends, and the base trees are read
only if the push contains a blob that the repository already has.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from gossip.connectors.git.history.graph import Graph, commits_at, read_frontier, tree_of
from gossip.connectors.git.history.trees import TreeReader, introduced
from gossip.connectors.git.history.walk import planned_commits
from gossip.connectors.git.modes.changes import BlobAt, KnownBlobs, change_of_trees, scanned, trees_of
from gossip.connectors.git.modes.documents import open_object
from gossip.connectors.git.modes.messages import payloads, read_messages
from gossip.connectors.git.packs.formats import is_hex_id
from gossip.connectors.git.repository import Repository, Surroundings
from gossip.schemas.errors import MisuseError
from gossip.schemas.git_messages import MESSAGES, MessageBatch
from gossip.schemas.protocols import BEFORE, Document
from gossip.schemas.selection import EVERYTHING, PathTally, Selection
from gossip.schemas.summary import Loss
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit, Target

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.connectors.git.objects.store import ObjectStore
    from gossip.schemas.protocols import Before, Opened

TIPS, HIDDEN, OBJECTS_MAX, BYTES_MAX = "tips", "hidden", "objects_max", "bytes_max"
"""Target options. `tips` is a space-separated list of `id=ref`, where the id is hex or a ref. `hidden` lists ids or ref
patterns that are already known. The two limits are numbers.
"""
OVER_LIMIT = "push-limit"
"""The loss kind for content that exceeds a limit."""

_OBJECTS_PER_UNIT = 256
_BYTES_GUESS = 16 * 1024


class PushedSource:
    """The new blobs of a push. Findings have the ids that a scan of the whole repository gives them.

    A loss of kind `push-limit` says that a push was too large to be scanned in full.
    """

    connector = "gitlocal"

    def __init__(self, target: Target) -> None:
        """Raises MisuseError if there is no repository, or an option is malformed."""
        self._target = target
        around = Surroundings.of(target)
        self._quarantined = bool(around.objects)
        self._repository = Repository(target.location, target.name, around=around)
        self._tips = [self._tip(word) for word in target.option(TIPS).split()]
        self._known = target.option(HIDDEN).split()
        self._objects_left = int(target.option(OBJECTS_MAX, "0"))
        self._bytes_left = int(target.option(BYTES_MAX, "0"))
        self._losses: list[Loss] = []
        self._selection = EVERYTHING

    def select(self, selection: Selection) -> None:
        """Plan no excluded file, and do not count oversized files towards the limit of bytes."""
        self._selection = selection

    @cached_property
    def _store(self) -> ObjectStore:
        return self._repository.store()

    @property
    def instance(self) -> bytes:
        """The repository's identity, the same in every clone of it."""
        return self._repository.identity()

    def _tip(self, word: str) -> tuple[bytes, str]:
        """(id, ref) of one item of the `tips` option."""
        text, _, ref = word.partition("=")
        known = self._repository.refs.ids.get(text.encode("utf-8", "surrogateescape"))
        if known is None and not is_hex_id(text):
            raise MisuseError(f"{self._repository.name}: {text}: neither a ref nor the id of an object")
        return known or bytes.fromhex(text), ref

    def plan(self) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """Units of new blobs, first commits first, then of messages. Blobs past the limit of objects are a loss."""
        batch: list[BlobAt] = []
        units = count = left_out = 0
        paths = PathTally(self._selection, repeats=True)
        for blob in self._blobs(paths):
            if count >= self._objects_left:
                left_out += 1
                continue
            count += 1
            batch.append(blob)
            if len(batch) >= _OBJECTS_PER_UNIT:
                units += 1
                yield self._unit(batch)
                batch = []
        if batch:
            units += 1
            yield self._unit(batch)
        known = set(self._hidden()) if self._graph.tags else set()
        for payload, size in payloads(name for name in self._graph.with_messages() if name not in known):
            units += 1
            yield ScanUnit(self._target.index, MESSAGES, payload, size)
        if left_out:
            why = f"{left_out:,} of {count + left_out:,} new files: over the limit of {self._objects_left:,}"
            self._losses.append(Loss(OVER_LIMIT, "the push", why))
        losses = (*self._store.losses, *self._losses)
        yield paths.added_to(PlanReport(self._target.index, units, 0, count * _BYTES_GUESS, losses))

    def _unit(self, batch: list[BlobAt]) -> ScanUnit:
        return ScanUnit(self._target.index, "blobs", tuple(batch), _BYTES_GUESS * len(batch))

    def _hidden(self) -> list[bytes]:
        """The ids that are already known: those listed, and those of refs that match a pattern (a prefix and `*`)."""
        found: list[bytes] = []
        for word in self._known:
            if is_hex_id(word):
                name = bytes.fromhex(word)
                found.extend([name] if self._store.has(name) else [])
            else:
                prefix = word.removesuffix("*").encode("utf-8", "surrogateescape")
                found.extend(name for ref, name in self._repository.refs.ids.items() if ref.startswith(prefix))
        return list(dict.fromkeys(found))

    @cached_property
    def _graph(self) -> Graph:
        """The new commits."""
        return read_frontier(self._store, self._tips, self._repository.shallow(), self._hidden())

    def before(self) -> Before:
        """The state before the push: the parents of its first commits and the old values of its refs.

        Paths with findings are also looked up in the other refs.
        """
        replaced = (name for name in map(bytes.fromhex, filter(is_hex_id, self._known)) if self._store.has(name))
        starts = self._graph.outside().union(commits_at(self._store, replaced))
        ends = commits_at(self._store, (name for name, _ in self._tips))
        others = commits_at(self._store, self._hidden())
        trees = [trees_of(self._store, commits) for commits in (starts, ends, others)]
        return change_of_trees(TreeReader(self._store, self._selection), *trees)

    def _blobs(self, paths: PathTally) -> Iterator[BlobAt]:
        """Every new blob at its first place, and once more if it leaves the samples. See `KnownBlobs`."""
        graph = self._graph
        trees = TreeReader(self._store, self._selection)
        seen = KnownBlobs()
        old: KnownBlobs | None = None
        for commit in planned_commits(self._store, graph):
            for path, blob in introduced(trees, commit.tree, commit.parents):
                if not paths.keeps(path) or seen.covers(path, blob):
                    continue
                seen.add(path, blob)
                if not (self._quarantined and self._store.new(blob)):
                    # The blob was moved or copied, or is from a deleted branch. Only the base trees can tell which.
                    old = self._below(graph) if old is None else old
                    if old.covers(path, blob):
                        continue
                yield blob, path, commit.name
        for blob in graph.blobs:
            if not seen.covers(b"", blob):
                seen.add(b"", blob)
                yield blob, b"", b""
        self._losses.extend((*graph.losses, *trees.taken()))

    def _below(self, graph: Graph) -> KnownBlobs:
        """The blobs of the parents of the new commits. Missing objects there can only cause more to be scanned."""
        trees = TreeReader(self._store, self._selection)
        found: set[tuple[bytes, bytes]] = set()
        opened: set[bytes] = set()
        for name in sorted(graph.outside()):
            tree = tree_of(self._store, name)
            if tree is not None:
                found.update(scanned(trees, introduced(trees, tree, (), opened)))
        return KnownBlobs(found)

    def messages(self, unit: ScanUnit) -> Iterator[MessageBatch | Loss]:
        """The texts of a unit of commits and tags, up to the byte limit. The rest of the unit becomes one loss."""
        for batch in read_messages(self._store, unit):
            if self._bytes_left <= 0:
                yield Loss(OVER_LIMIT, "the push", "commit messages: over the limit of bytes")
                return
            if isinstance(batch, MessageBatch):
                self._bytes_left -= sum(map(len, batch.texts))
            yield batch

    def open(self, unit: ScanUnit) -> Iterator[Opened]:
        """The documents of a unit, up to the byte limit. The rest of the unit becomes one loss."""
        if unit.kind == MESSAGES:
            return
        assert isinstance(unit.payload, tuple)
        if unit.kind == BEFORE:  # earlier versions do not count towards the limit
            for blob, path, commit in unit.payload:
                yield from open_object(self._store, blob, path, commit)
            return
        for number, (blob, path, commit) in enumerate(unit.payload):
            if self._bytes_left <= 0:
                why = f"{len(unit.payload) - number:,} new files: over the limit of bytes"
                yield Loss(OVER_LIMIT, "the push", why)
                return
            for opened in open_object(self._store, blob, path, commit):
                if isinstance(opened, Document) and not self._selection.oversized(opened.size):
                    self._bytes_left -= opened.size or 0
                yield opened
