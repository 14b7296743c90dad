"""The processor time and the bytes that the table `targets` costs: `python -m tests.bench.targets [TARGETS]`."""

import sys
import tempfile
import time
from pathlib import Path

from gossip.connectors.lake.derived.updating import update
from gossip.connectors.lake.health import record_health
from gossip.connectors.lake.location import location
from gossip.schemas.coverage import TargetTotals
from gossip.schemas.health import Health
from tests.support.lake import digest, shard, unit

UNITS = 50_000
"""The rows that one large target has in the ledger."""


def main(folder, count):
    """Print the costs of a rebuild, of a round of the large target, and of the reports of an idle watch."""
    place, names = location(folder), [f"https://git.example.com/team/app-{number}.git" for number in range(count)]

    def size():
        return sum(file.stat().st_size for file in Path(folder).rglob("*.*"))

    def measure(what, work, *more):
        before, start = size(), time.process_time()
        work(place, *more)
        print(f"{what}: {time.process_time() - start:.2f} s, {(size() - before) // 1000} kB")

    writer = shard(place)
    for number, name in enumerate([*names, *["repo"] * UNITS]):
        writer.add(unit(number, [], target=name, target_id=digest(name)))
    writer.commit()
    measure("rebuild", update)
    for number in (1, 2):
        polls = {name: Health(digest(name)).read(time.time() + at / 70) for at, name in enumerate(names)}
        measure("report all polls", record_health, "default", polls)
        measure("update after them", update)
        writer.add(unit(-number, [], kind="totals", version=TargetTotals(number).text()))
        writer.commit()
        measure("update after a round", update)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        main(scratch, int(sys.argv[1]) if sys.argv[1:] else 5000)
