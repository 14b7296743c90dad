"""What it costs to upgrade a lake of format 2, and that it may be killed: `python -m tests.bench.upgrade
[OCCURRENCES]`.

Prints seconds and memory of an upgrade in a process of its own, then kills others after each of their commits and at
several moments between. Each of those lakes must be the same in the end; the program fails where one is not.
"""

from __future__ import annotations

import resource
import shutil
import sys
import tempfile
import time
from collections.abc import Callable
from multiprocessing import get_context
from pathlib import Path
from typing import Any

from gossip.connectors.lake.consistency import verify
from gossip.connectors.lake.location import location
from gossip.schemas.tables import LEDGER, OCCURRENCES
from tests.support.lake import age, finding, shard, unit

FINDINGS_PER_UNIT = 1000
COMMITS = 3
"""Of an upgrade: two of the occurrences, one of the ledger."""
MOMENTS = (0.2, 0.4, 0.6, 0.8)
"""Parts of the time that an upgrade takes."""


def make(folder: Path, occurrences: int) -> None:
    """A lake of format 2."""
    writer = shard(folder)
    for first in range(0, occurrences, FINDINGS_PER_UNIT):
        numbers = range(first, first + FINDINGS_PER_UNIT)
        writer.add(unit(first, [finding(number, secret=number // 2) for number in numbers]))
    writer.commit()
    age(location(str(folder)))


def upgrade(folder: Path) -> None:
    """What the first scan does."""
    for name in (OCCURRENCES, LEDGER):
        location(str(folder)).table(name, create=True)


def run(folder: Path, ends: Callable[[], bool] = lambda: False) -> float:
    """Upgrade in another process, which is killed once `ends` says so. Returns the seconds."""
    process = get_context("spawn").Process(target=upgrade, args=(folder,))
    begun = time.perf_counter()
    process.start()
    while process.is_alive() and not ends():
        time.sleep(0.001)
    process.kill()
    process.join()
    return time.perf_counter() - begun


def commits(folder: Path) -> int:
    """How many both tables have."""
    return len(list(folder.glob("*/_delta_log/*.json")))


def rows(folder: Path) -> Any:
    """The occurrences in their order, after it was proved that the lake is sound."""
    place = location(str(folder))
    assert verify(place).violations == ()
    table = place.table(OCCURRENCES)
    assert table.version == place.table(LEDGER).version > 2, "it was not upgraded"
    return table.dataset().to_table().sort_by([(name, "ascending") for name in ("lane", "seq", "ordinal")])


def main(occurrences: int) -> None:
    """See above."""
    with tempfile.TemporaryDirectory() as name:
        old, whole, killed = (Path(name, part) for part in ("old", "whole", "killed"))
        make(old, occurrences)
        shutil.copytree(old, whole)
        seconds = run(whole)
        used = resource.getrusage(resource.RUSAGE_CHILDREN)
        work, memory = used.ru_utime + used.ru_stime, used.ru_maxrss // 1024
        print(f"upgrade: {occurrences} occurrences in {seconds:.1f} s, {work:.1f} s of them at work, {memory} MiB")
        expected, before = rows(whole), commits(old)
        after = [lambda n=n: commits(killed) >= before + n for n in range(1, COMMITS + 1)]
        begun = [0.0]
        within = [lambda part=part: time.perf_counter() - begun[0] > part * seconds for part in MOMENTS]
        for ends in (*after, *within):
            shutil.copytree(old, killed)
            begun[0] = time.perf_counter()
            run(killed, ends)
            made = commits(killed) - before
            run(killed)
            assert rows(killed).equals(expected), f"killed after {made} commits, it is another table"
            print(f"killed after {made} commits and started again: the same table")
            shutil.rmtree(killed)


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 100_000)
