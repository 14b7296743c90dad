"""Planning a scan of a whole history: every blob and message once, and the files of the checkout that no commit holds.

Packs are read one delta family at a time, and blobs are scanned before their paths are known. Only blobs with findings
are placed, by walking the commits. Findings in a blob that no ref leads to are marked unreachable.
"""

from __future__ import annotations

import os
from dataclasses import replace
from functools import cached_property
from itertools import chain, filterfalse, islice
from typing import TYPE_CHECKING

from blake3 import blake3

from gossip.connectors.git.history.graph import Graph, commits_at, read_graph, reading
from gossip.connectors.git.history.trees import TreeReader, introduced
from gossip.connectors.git.modes.changes import INDEX, BlobAt
from gossip.connectors.git.objects.store import ObjectStore
from gossip.connectors.git.refs.selection import RefSelection
from gossip.connectors.git.repository import Checkout, Repository
from gossip.engine.findings import display_path
from gossip.schemas.errors import PermanentError
from gossip.schemas.git_messages import MESSAGES, UNREACHABLE_MESSAGES
from gossip.schemas.selection import EVERYTHING, PathTally, Selection
from gossip.schemas.summary import Loss
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit, Target

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

OBJECTS_PER_UNIT = 256
OBJECT_BYTES_GUESS = 16 * 1024
"""The assumed size of an object whose size is not known in advance. Used only for progress."""
UNITS_BEFORE_HISTORY, UNITS_BETWEEN = 16, 2


class Plan:
    """Builds and counts the units of one pass over a target, and collects its losses for the report."""

    def __init__(
        self, target: int, store: ObjectStore, workdir: bytes, *, incremental: bool, selection: Selection = EVERYTHING
    ) -> None:
        """If `incremental`, files are batched into units that stay the same from run to run."""
        self.losses: list[Loss] = []
        self.paths = PathTally(selection, repeats=True)
        self.excluded: set[bytes] = set()
        """The blobs that no unit gets, because all their paths are excluded."""
        self.only: set[bytes] | None = None
        """The blobs of the repository, if its packs also hold those of a relative."""
        self.commits: int | None = None
        self.partial = False
        self._target = target
        self._store = store
        self._workdir = workdir
        self._incremental = incremental
        self._units = self._histories = self._bytes = 0

    def pack(self, number: int) -> Iterator[ScanUnit]:
        """Units for the blobs of a pack that no earlier pack has. Deltas with a base elsewhere are read by id."""
        from gossip.connectors.git.packs.plan import PackPlan, plan_pack, with_wanted

        file, earlier = self._store.packs.files[number], self._store.packs.files[:number]
        found = PackPlan([], [])

        def known(name: bytes) -> bool:
            return self._left_out(name) or any(other.index.find(name) is not None for other in earlier)

        if file.verify:
            self.losses.extend(Loss("damaged-object", str(file.path), why) for why in file.problems())
        unwanted = known if earlier or self.excluded or self.only is not None else None
        try:
            for unit, size in plan_pack(file.pack, file.index, unwanted, found, file.headers):
                if self.only is not None:
                    if any(unit.wanted):
                        yield self._unit("pack", with_wanted(unit, unit.wanted), size)
                elif not self.excluded or any(unit.wanted):
                    yield self._unit("pack", unit, size)
        except PermanentError as err:
            self.losses.append(Loss("damaged-object", str(file.path), str(err)))
        self.losses.extend(Loss("damaged-object", f"{file.path}@{at}", why) for at, why in found.damaged)
        yield from self.objects(map(file.index.name, found.foreign))

    def objects(self, names: Iterator[bytes]) -> Iterator[ScanUnit]:
        """Units of objects by their ids."""
        names = filterfalse(self._left_out, names)
        while batch := tuple(islice(names, OBJECTS_PER_UNIT)):
            yield self._unit("objects", b"".join(batch), OBJECT_BYTES_GUESS * len(batch))

    def blobs(self, blobs: Iterator[BlobAt]) -> Iterator[ScanUnit]:
        """Units of blobs whose places are known."""
        while batch := tuple(islice(blobs, OBJECTS_PER_UNIT)):
            yield self._unit("blobs", batch, OBJECT_BYTES_GUESS * len(batch))

    def messages(self, names: Iterable[bytes], kind: str = MESSAGES) -> Iterator[ScanUnit]:
        """Units for the messages of commits and tags."""
        from gossip.connectors.git.modes.messages import payloads

        for payload, size in payloads(names):
            yield self._unit(kind, payload, size)

    def files(self, paths: Iterable[bytes]) -> Iterator[ScanUnit]:
        """Units of files of the checkout."""
        from gossip.connectors.disk.units import batched

        for payload, size, work in batched(self._sized(paths), incremental=self._incremental):
            yield self._unit("files", payload, size, work)

    def history(self, graph: Graph, files: tuple[tuple[bytes, bytes], ...]) -> Iterator[HistoryUnit]:
        """The runs of a graph's commits. `files`, as (path, blob), are placed there only if no commit has them."""
        from gossip.connectors.git.history.walk import histories

        for history in histories(self._store, graph, tuple(file for file in files if self.paths.keeps(file[0]))):
            self._histories += 1
            yield HistoryUnit(self._target, history)

    def report(self, *, shallow: bool, logins: Iterable[str] = ()) -> PlanReport:
        """The totals of all units that were made. `logins` names the config files that hold a login."""
        losses = (*self._store.losses, *self.losses)
        notes = (*([("shallow", 1)] if shallow else []), *((f"login:{path}", 1) for path in logins))
        report = PlanReport(self._target, self._units, self._histories, self._bytes, losses, notes=notes)
        return self.paths.added_to(replace(report, commits=self.commits, partial=self.partial))

    def _left_out(self, name: bytes) -> bool:
        return name in self.excluded or (self.only is not None and name not in self.only)

    def _sized(self, paths: Iterable[bytes]) -> Iterator[tuple[bytes, int]]:
        for path in filter(self.paths.keeps, paths):
            try:
                yield path, os.lstat(os.path.join(self._workdir, path)).st_size
            except FileNotFoundError:
                continue
            except OSError as err:
                self.losses.append(Loss("unreadable", display_path(path), err.strerror or str(err)))

    def _unit(self, kind: str, payload: object, size: int, work: int = 0) -> ScanUnit:
        self._units += 1
        self._bytes += size
        return ScanUnit(self._target, kind, payload, size, work=work)


class WholeHistory:
    """Plans a repository's history: all of it, or the part added since an earlier scan."""

    def __init__(self, target: Target, repository: Repository, store: Callable[[], ObjectStore]) -> None:
        """`store` is called only when objects are needed, so that checking the refs opens no pack."""
        self._target = target
        self._repository = repository
        self._store = store
        self._index_losses: list[Loss] = []

    @cached_property
    def checkout(self) -> Checkout:
        """The files of the checkout and the index that differ from HEAD."""
        if self._repository.workdir is None or not RefSelection.of(self._target).everything:
            return Checkout([], [])
        store = self._store()
        try:
            head = self._repository.head_files(store, TreeReader(store))
        except PermanentError:
            head = set()  # already counted as a loss; this only makes the scan cover more
        try:
            return self._repository.checkout(head, ignored=self._target.option("ignored") == "yes")
        except PermanentError as err:
            self._index_losses.append(Loss("unreadable", INDEX, f"{err}; the checkout was not compared with it"))
            return Checkout([], [])

    @cached_property
    def reach(self) -> str:
        """A digest of everything that decides which blobs are reachable: tips, shallow commits and staged files."""
        tips = sorted({name for name, _ in self._repository.tips()})
        parts = (tips, sorted(self._repository.shallow()), sorted(b"\0".join(x) for x in self.checkout.replaced))
        return blake3(b"\0\0\0".join(b"\0\0".join(part) for part in parts)).hexdigest()

    def units(self, plan: Plan, covered: frozenset[str]) -> Iterator[ScanUnit | HistoryUnit]:
        """Yield the content units and history units, except for what is reachable from the `covered` tips."""
        yield from self._beyond(plan, frozenset(map(bytes.fromhex, covered))) if covered else self._all(plan)
        plan.losses += self._index_losses
        for loss in self.checkout.losses:  # these are folders that cannot be listed
            if loss.where == "." or plan.paths.keeps(os.fsencode(os.path.join(loss.where, ""))):
                plan.losses.append(loss)

    def outdated(self, covered: frozenset[str], missing: Iterable[str]) -> bool:
        """Whether a `missing` object exists now, or a covered tip is no longer reachable.

        In the second case, objects that were missing behind a deleted or rewritten branch no longer matter.
        """
        store, tips = self._store(), self._repository.tips()
        if any(store.has(bytes.fromhex(name)) for name in missing):
            return True
        gone = [bytes.fromhex(tip) for tip in covered.difference(name.hex() for name, _ in tips)]
        if not gone:
            return False
        commits, shallow = commits_at(store, gone), self._repository.shallow()
        return len(commits) < len(gone) or not read_graph(store, tips, shallow).commits.keys() >= set(commits)

    def _all(self, plan: Plan) -> Iterator[ScanUnit | HistoryUnit]:
        from gossip.connectors.git.modes.unreachable import fetched_blobs, has_borrowed, messages_beyond

        loose: list[bytes] = []
        content, graph = self._content(plan, loose), Graph()
        # Reading the commit graph is slow, so it is interleaved with content units that keep the workers busy.
        # With path options or borrowed packs, content has to wait until it is known which blobs are left out.
        borrowed = has_borrowed(self._store())
        early = () if plan.paths.selection.by_path or borrowed else content
        yield from islice(early, UNITS_BEFORE_HISTORY)
        for _ in reading(self._store(), self._repository.tips(), self._repository.shallow(), (), graph):
            yield from islice(early, UNITS_BETWEEN)
        if borrowed:
            plan.only = fetched_blobs(self._store(), graph)
        if plan.paths.selection.by_path:
            from gossip.connectors.git.modes.excluded import excluded_blobs

            plan.excluded = excluded_blobs(self._repository, self._store(), graph, plan.paths)
        plan.losses += [*self._repository.refs.losses, *graph.losses]
        plan.commits = len(graph.commits)
        yield from self._commits(plan, graph)
        yield from content
        yield from plan.messages(graph.with_messages())
        if RefSelection.of(self._target).everything:
            yield from plan.messages(messages_beyond(self._store(), graph, loose), UNREACHABLE_MESSAGES)

    def _content(self, plan: Plan, loose: list[bytes]) -> Iterator[ScanUnit]:
        """Units for all blobs and for the checkout. The ids of objects that no pack has are added to `loose`."""
        store = self._store()
        planned = len(store.packs.files)
        yield from chain.from_iterable(map(plan.pack, range(planned)))
        loose.extend(name for name in store.loose() if store.packs.find(name) is None)
        yield from plan.objects(iter(loose))
        # Loose objects may have been packed since the packs were listed.
        while store.packs.refresh():
            first, planned = planned, len(store.packs.files)
            yield from chain.from_iterable(map(plan.pack, range(first, planned)))
        yield from plan.files(self.checkout.paths)

    def _beyond(self, plan: Plan, covered: frozenset[bytes]) -> Iterator[ScanUnit | HistoryUnit]:
        """Units for the blobs that commits beyond the covered tips introduce, and for the checkout, which is always
        planned. Old blobs are included, since one may have reappeared at a path that a rule matches.
        """
        from gossip.connectors.git.history.walk import planned_commits

        store = self._store()
        plan.paths.kept_any = True  # the covered commits may have paths that are scanned
        tips = [(name, where) for name, where in self._repository.tips() if name not in covered]
        graph = read_graph(store, tips, self._repository.shallow(), commits_at(store, covered) if tips else ())
        plan.losses += [*self._repository.refs.losses, *graph.losses]
        plan.commits = graph.hidden + len(graph.commits) if tips else None
        plan.partial = not tips or graph.hidden > 0  # a rewritten history may have none of the covered tips
        if not graph.empty or self.checkout.replaced:
            trees, seen = TreeReader(store), set[bytes]()
            commits = planned_commits(store, graph)
            new = (file for commit in commits for file in introduced(trees, commit.tree, commit.parents, seen))
            files = chain(new, ((b"", blob) for blob in graph.blobs), self.checkout.replaced)
            wanted = (blob for path, blob in files if plan.paths.keeps(path))
            # Missing blobs are dropped here; the walk counts them as losses.
            yield from plan.objects(filter(store.has, dict.fromkeys(wanted)))
            yield from self._commits(plan, graph)
        yield from plan.messages(graph.with_messages())
        yield from plan.files(self.checkout.paths)

    def _commits(self, plan: Plan, graph: Graph) -> Iterator[HistoryUnit]:
        return plan.history(graph, (*((b"", blob) for blob in graph.blobs), *self.checkout.replaced))
