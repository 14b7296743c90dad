"""Measures the serial part of a divided scan: the CPU time and memory that its owner needs for each unit.

`python -m tests.bench.range_owner [UNITS ...]` passes clean units through `DeliveryReader`, `DividedPlan` and
`CommitLogic` into a lake in a folder. It then loads the ledger's state, as every machine of a later run does, and runs
that later round on the owner. Each step has a new process, so that its memory is its own. The dataflow between the plan
and the commit step is left out, and the share's store is in memory. `fifty_bucket.py` uses the results.
"""

from __future__ import annotations

import argparse
import multiprocessing
import resource
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace
from typing import Any

from gossip.connectors.disk.presence import ReadHead
from gossip.connectors.lake.location import location
from gossip.connectors.lake.memory import LakeMemory
from gossip.connectors.objects.source import KIND, UNIT_OBJECTS_MEAN
from gossip.connectors.share.deliveries import DeliveryReader, write_delivery
from gossip.connectors.share.divisions import Division
from gossip.connectors.share.ranges import ROOT, RangeRecord
from gossip.connectors.share.store import Record
from gossip.engine.incremental.divided import DividedPlan
from gossip.engine.incremental.records import Records
from gossip.operators.commit import CommitLogic
from gossip.operators.worker import steady_now
from gossip.schemas.observer import UNOBSERVED
from gossip.schemas.ranges import Delivered, Delivery, Unlisted
from gossip.schemas.results import Result, plan_results
from gossip.schemas.summary import Totals
from tests.support.lake import context, digest

DELIVERY_UNITS, COMMIT_UNITS = 100, 10_000
"""About the sizes of a delivery and of a commit when fifty machines scan."""
_RECORDS = Records("s3://bucket", bytes.fromhex(digest("bucket")))
_DIVISION = Division("key", _RECORDS.name, 1, "owner", "settings", "policy")


def _peak_bytes() -> int:
    """Return the largest resident size that this process has had."""
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)


class _Deliveries(dict[str, Record]):
    """The part of a share's store that deliveries need, in memory."""

    def put(self, name: str, data: bytes, _tag: str | None) -> None:
        """Store a record."""
        self[name] = Record(data, "")


class Owner:
    """The owner of a bucket of clean units, with its lake in a folder."""

    def __init__(self, folder: Path, units: int) -> None:
        """The lake is opened at its first use."""
        self._units = units
        self._store: Any = _Deliveries()
        self._memory = LakeMemory(location(str(folder / "lake")), context(), 1)
        self.micros: Counter[str] = Counter()
        """The microseconds of CPU time, by phase."""

    def first_run(self) -> None:
        """Collect and commit a result for every unit."""
        totals = Totals(units=1, documents=UNIT_OBJECTS_MEAN, bytes=UNIT_OBJECTS_MEAN << 14)
        assert self._round(self._deliver("first", Result(0, totals=totals))) == self._units

    def ledger_state(self) -> None:
        """Load what the first run has done."""
        with self._timed("load"):
            state = self._memory.known(_RECORDS.item.hex(), 0)
        assert len(state.done) >= self._units

    def later_run(self) -> None:
        """Collect the same units again. None of them has needed a scan."""
        assert self._round(self._deliver("later", None)) == 0

    @contextmanager
    def _timed(self, phase: str) -> Iterator[None]:
        """Add the CPU time of all threads during the block to a phase."""
        began = time.process_time_ns()
        yield
        self.micros[phase] += (time.process_time_ns() - began) // 1000

    def _deliver(self, token: str, result: Result | None) -> RangeRecord:
        """Store the deliveries of all units, and return the record of their range."""
        stored = 0
        for first in range(0, self._units, DELIVERY_UNITS):
            numbers = range(first, min(first + DELIVERY_UNITS, self._units))
            units = [Delivered(digest("unit", number), KIND, result, datetime.now(UTC)) for number in numbers]
            stored = write_delivery(self._store, _DIVISION, token, stored, Delivery(units, Unlisted()))
        return replace(RangeRecord.new(ROOT), results={token: stored})

    def _round(self, record: RangeRecord) -> int:
        """Collect and commit the deliveries of a range, and return the number of new units."""
        head, now = ReadHead(lambda _path: iter(())), steady_now()
        source: Any = SimpleNamespace(reach="", head=lambda: head)
        # The clock stands still, so that the number of commits does not depend on the speed of the computer.
        worker: Any = SimpleNamespace(
            memory=self._memory, rounds=None, head=lambda _target: head, steady=lambda: now, observer=UNOBSERVED
        )
        with self._timed("load"):
            plan = DividedPlan(0, source, _RECORDS, self._memory.known(_RECORDS.item.hex(), 0))
        logic, deliveries = CommitLogic(worker), DeliveryReader(self._store, _DIVISION).new([record])
        for first in range(0, self._units, DELIVERY_UNITS):
            with self._timed("collect"):
                results = list(plan.add(*next(deliveries)))
            with self._timed("take"):
                logic.take(results)
            if (first + DELIVERY_UNITS) % COMMIT_UNITS == 0:
                with self._timed("commit"):
                    logic.commit()
        with self._timed("end"):
            report = plan.report()
            logic.take(plan_results(report, ends=True))
            logic.commit()
        return report.units


def measure(step: Callable[[Owner], None], folder: Path, units: int) -> str:
    """Run a step after a small rehearsal that loads the libraries, and describe what it took for each unit."""
    with TemporaryDirectory() as other:
        Owner(Path(other), DELIVERY_UNITS).first_run()
        Owner(Path(other), DELIVERY_UNITS).later_run()
    owner, before = Owner(folder, units), _peak_bytes()
    step(owner)
    grown = _peak_bytes() - before
    phases = ", ".join(f"{phase} {micros / units:.1f}" for phase, micros in owner.micros.items())
    return f"{step.__name__:<13}{grown / 1e6:>6.0f} MB,{grown / units:>6.0f} B a unit; us a unit: {phases}"


def main() -> None:
    """Measure each size, and print the results."""
    parser = argparse.ArgumentParser(prog="python -m tests.bench.range_owner", description=__doc__.splitlines()[0])
    parser.add_argument("units", nargs="*", type=int, default=[50_000, 200_000])
    sizes = parser.parse_args().units
    if min(sizes) < 1:
        parser.error("give at least 1 unit")
    for units in sizes:
        print(f"{units:,} units")
        with TemporaryDirectory() as folder:
            for step in (Owner.first_run, Owner.ledger_state, Owner.later_run):
                with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
                    print(" ", pool.submit(measure, step, Path(folder), units).result(), flush=True)
            files = {path: path.stat().st_size for path in Path(folder, "lake").rglob("*") if path.is_file()}
            logs = sum(size for path, size in files.items() if "_delta_log" in path.parts)
            print(f"  The lake has {sum(files.values()) / units:.0f} B a unit, {logs / units:.0f} of them in its logs.")


if __name__ == "__main__":
    main()
