"""One plan of a repository: the units that it is cut into, counted, and what is lost on the way."""

from __future__ import annotations

import os
from itertools import islice
from typing import TYPE_CHECKING

from gossip.connectors.disk.units import batched
from gossip.connectors.git.history.graph import Graph
from gossip.connectors.git.history.walk import histories
from gossip.connectors.git.modes.changes import BlobAt
from gossip.connectors.git.objects.store import ObjectStore
from gossip.connectors.git.packs.plan import PackPlan, plan_pack
from gossip.engine.findings import display_path
from gossip.schemas.errors import PermanentError
from gossip.schemas.summary import Loss
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

OBJECTS_PER_UNIT = 256
OBJECT_BYTES_GUESS = 16 * 1024
"""For progress only: what an object is worth whose size is not known beforehand."""


class Plan:
    """Makes the units of one pass over a target, and its report in the end."""

    def __init__(self, target: int, store: ObjectStore, workdir: bytes, *, remembered: bool) -> None:
        """`remembered`: files are cut into units that stay the same from run to run."""
        self.losses: list[Loss] = []
        self._target = target
        self._store = store
        self._workdir = workdir
        self._incremental = remembered
        self._units = self._histories = self._bytes = 0

    def pack(self, number: int) -> Iterator[ScanUnit]:
        """Units of the blobs of a pack that no earlier pack has. Those whose bases lie elsewhere go one by one."""
        file, earlier = self._store.packs.files[number], self._store.packs.files[:number]
        found = PackPlan([], [])

        def known(name: bytes) -> bool:
            return any(other.index.find(name) is not None for other in earlier)

        if file.verify:
            self.losses.extend(Loss("damaged-object", str(file.path), why) for why in file.problems())
        try:
            for unit, size in plan_pack(file.pack, file.index, known if earlier else None, found, file.headers):
                yield self._unit("pack", unit, size)
        except PermanentError as err:
            self.losses.append(Loss("damaged-object", str(file.path), str(err)))
        self.losses.extend(Loss("damaged-object", f"{file.path}@{at}", why) for at, why in found.damaged)
        yield from self.objects(map(file.index.name, found.foreign))

    def objects(self, names: Iterator[bytes]) -> Iterator[ScanUnit]:
        """Units of objects by their ids."""
        while batch := tuple(islice(names, OBJECTS_PER_UNIT)):
            yield self._unit("objects", b"".join(batch), OBJECT_BYTES_GUESS * len(batch))

    def blobs(self, blobs: Iterator[BlobAt]) -> Iterator[ScanUnit]:
        """Units of blobs whose places are known."""
        while batch := tuple(islice(blobs, OBJECTS_PER_UNIT)):
            yield self._unit("blobs", batch, OBJECT_BYTES_GUESS * len(batch))

    def files(self, paths: Iterable[bytes]) -> Iterator[ScanUnit]:
        """Units of files of the checkout."""
        for payload, size in batched(self._sized(paths), remembered=self._incremental):
            yield self._unit("files", payload, size)

    def history(self, graph: Graph, files: tuple[tuple[bytes, bytes], ...]) -> Iterator[HistoryUnit]:
        """The runs of a graph's commits. `files`, as (path, blob), are placed there only if no commit has them."""
        for history in histories(self._store, graph, files):
            self._histories += 1
            yield HistoryUnit(self._target, history)

    def report(self, *, shallow: bool) -> PlanReport:
        """The totals of all units that were made."""
        losses, notes = (*self._store.losses, *self.losses), (("shallow", 1),) if shallow else ()
        return PlanReport(self._target, self._units, self._histories, self._bytes, losses, notes=notes)

    def _sized(self, paths: Iterable[bytes]) -> Iterator[tuple[bytes, int]]:
        for path in paths:
            try:
                yield path, os.lstat(os.path.join(self._workdir, path)).st_size
            except FileNotFoundError:
                continue
            except OSError as err:
                self.losses.append(Loss("unreadable", display_path(path), err.strerror or str(err)))

    def _unit(self, kind: str, payload: object, size: int) -> ScanUnit:
        self._units += 1
        self._bytes += size
        return ScanUnit(self._target, kind, payload, size)
