"""Many machines on one lake, simulated: where time goes, and what the store's requests cost.

`python -m tests.bench.fifty [--repositories N --machines N --latency MS]` simulates a backfill, and an hour of a watch,
which is scaled to a day. The machines are in `fifty_fleet.py`, the lake in `fifty_lake.py`; `fifty_real.py` holds that
against the real one. It then simulates the scan of a bucket of `--objects N`, which is in `fifty_bucket.py`.
`--only bucket` and `--only repositories` run one of the two parts.

Left out, and all of it makes things slower: bytes and computing of the lake's operations (checkpoints grow with the
files of a week), limits of Git servers and networks, failures, the lake's gauges, and the daily vacuum.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterator, Sequence
from dataclasses import fields, replace
from statistics import fmean

from gossip.connectors.lake.table import COMMIT_RETRIES_MAX
from tests.bench import fifty_bucket
from tests.bench import fifty_fleet as assumed
from tests.bench.fifty_bucket import OBJECTS_MIN, Bucket
from tests.bench.fifty_fleet import DAY, HOUR, MB, STATES, Fleet, Terms
from tests.bench.fifty_lake import PURPOSES

PUT_DOLLARS, GET_DOLLARS = 0.005 / 1000, 0.0004 / 1000
"""S3 Standard in us-east-1: PUT and LIST; GET and HEAD. https://aws.amazon.com/s3/pricing/"""
_HELP = {
    "latency": "milliseconds a request",
    "pushed": "share of repositories with a push at each look",
    "objects": "objects in the bucket",
    "found": "share of the bucket's objects that have findings",
    "pause_max": "another product: longest pause after a commit, in seconds",
    "window": "another product: repositories under way on a machine",
    "tables": "another product: pairs of tables",
}


def _quantile(values: Sequence[float], share: float) -> float:
    return sorted(values)[min(int(share * len(values)), len(values) - 1)] if values else 0.0


def _spread(values: Sequence[float]) -> str:
    return " / ".join(f"{_quantile(values, share):,.0f}" for share in (0.5, 0.99, 1))


def figures(fleet: Fleet) -> dict[str, str]:
    """What is said of a run, by the line's name."""
    attempts, scanned = fleet.world.attempts, [machine.scanned for machine in fleet.machines]
    spent, bulk = sum(fleet.spent.values()), sum(fleet.bulk.values()) or 1
    shares = {state: f"{fleet.spent[state] / spent:.1%}" for state in STATES}
    if not fleet.watch:
        shares = {state: f"{share} /{fleet.bulk[state] / bulk:>6.1%}" for state, share in shares.items()}
    peak = max(fleet.minutes.values(), default=0) / 60
    return {
        "wall time, s": f"{fleet.seconds:,.0f}",
        "committed after, s (*)": _spread(fleet.ended),
        **{f"time (+): {state}": share for state, share in shares.items()},
        "busiest machine over the mean, bytes": f"{max(scanned) / (fmean(scanned) or 1):.2f}",
        "commits a second: mean / best minute": f"{len(fleet.commits) / fleet.seconds:.2f} / {peak:.2f}",
        "a commit takes, s (*)": _spread(fleet.commits),
        "attempts a write: mean / most": f"{fmean(attempts or [0]):.1f} / {max(attempts, default=0)}",
        "writes that would give up": str(sum(each > COMMIT_RETRIES_MAX + 1 for each in attempts)),
    }


def bill(fleet: Fleet) -> dict[str, tuple[float, float]]:
    """Requests and dollars by purpose, and in all: of a backfill, or of a watch's day."""
    scale, puts, gets = DAY / HOUR if fleet.watch else 1, fleet.world.puts, fleet.world.gets
    counts = {name: (puts[name], gets[name]) for name in PURPOSES} | {"all": (puts.total(), gets.total())}
    return {
        name: (scale * (put + get), scale * (put * PUT_DOLLARS + get * GET_DOLLARS))
        for name, (put, get) in counts.items()
    }


def report(backfill: Fleet, watch: Fleet) -> Iterator[str]:
    """The lines of the output."""
    terms, sizes = backfill.terms, [one.size / MB for shard in backfill.shards.values() for one in shard]
    yield f"{terms.repositories:,} repositories: mean {fmean(sizes):.0f} MB, largest {max(sizes):,.0f} MB"
    yield f"{terms.machines} machines of {assumed.PROCESSES} processes; {terms.latency:g} ms a request"
    yield (
        f"scan: {assumed.SCAN_RATE / MB:g} MB/s a core; "
        f"fetch: {assumed.FETCH_SECONDS:g} s and {assumed.FETCH_RATE / MB:g} MB/s a repository"
    )
    yield f"watch: a look every {assumed.INTERVAL:g} s; {terms.pushed:.1%} find a push"
    yield f"\n{'':<36}{'backfill':>22}{'watch, an hour':>22}"
    for (name, one), other in zip(figures(backfill).items(), figures(watch).values(), strict=True):
        yield f"{name:<36}{one:>22}{other:>22}"
    yield "(*) median / 99% / most; in a watch, from the look that finds a push"
    yield "(+) of all machines; in a backfill: all / until 99% are committed"
    yield f"\n{'':<22}{'backfill':>29}{'watch, a day':>29}"
    yield f"{'':<22}" + f"{'requests':>13}{'a repo':>8}{'$':>8}" * 2
    for (name, first), second in zip(bill(backfill).items(), bill(watch).values(), strict=True):
        cells = (f"{n:>13,.0f}{n / terms.repositories:>8.1f}{dollars:>8.2f}" for n, dollars in (first, second))
        yield f"{name:<22}" + "".join(cells)


def bucket_figures(bucket: Bucket) -> dict[str, str]:
    """Return the figures of a bucket's scan, by the name of their line."""
    read, owner = [machine.objects for machine in bucket.machines], bucket.owner
    working = bucket.units * bucket.unit_seconds / assumed.PROCESSES / len(read)
    return {
        "wall time, s": f"{bucket.seconds:,.0f}",
        "  until all ranges are scanned": f"{bucket.scanned_at:,.0f}",
        "  the owner's final check": f"{owner.check_seconds:,.0f}",
        "workers busy during the scan": f"{working / bucket.scanned_at:.1%}",
        "shards": f"{len(bucket.ranges):,}",
        "busiest machine over the mean": f"{max(read) / fmean(read):.2f}",
        "commits": f"{owner.commits:,}",
        "owner's CPU for results, s": f"{owner.cpu:,.0f}",
    }


def bucket_bill(bucket: Bucket) -> dict[str, tuple[int, float]]:
    """Return the requests and dollars of a bucket's scan, by purpose and in all."""
    puts, gets = bucket.world.puts, bucket.world.gets
    counts = {name: (puts[name], gets[name]) for name in fifty_bucket.PURPOSES}
    lake = [name for name in PURPOSES if name not in counts]
    counts["lake"] = sum(puts[name] for name in lake), sum(gets[name] for name in lake)
    counts["all"] = puts.total(), gets.total()
    return {name: (put + get, put * PUT_DOLLARS + get * GET_DOLLARS) for name, (put, get) in counts.items()}


def bucket_report(shared: Bucket, alone: Bucket) -> Iterator[str]:
    """Yield the lines that compare a bucket's scan with that by a share of one machine."""
    terms, units = shared.terms, shared.units
    yield (
        f"a bucket of {terms.objects:,} objects of {fifty_bucket.OBJECT_BYTES / 1000:g} kB; "
        f"{terms.objects * terms.found:,.0f} have findings"
    )
    yield f"{units:,.0f} units; {assumed.PROCESSES} processes a machine; {terms.latency:g} ms a request"
    yield f"\n{'machines':<32}{terms.machines:>24}{1:>24}"
    for (name, one), other in zip(bucket_figures(shared).items(), bucket_figures(alone).values(), strict=True):
        yield f"{name:<32}{one:>24}{other:>24}"
    yield f"{'speed over one machine':<32}{alone.seconds / shared.seconds:>24.1f}"
    yield f"\n{'':<32}" + f"{'requests':>15}{'$':>9}" * 2
    for (name, first), second in zip(bucket_bill(shared).items(), bucket_bill(alone).values(), strict=True):
        yield f"{name:<32}" + "".join(f"{n:>15,}{dollars:>9.2f}" for n, dollars in (first, second))
    yield f"\nThe owner needs about {units * fifty_bucket.OWNER_BYTES / 1e9:.1f} GB of memory for the units."
    yield (
        f"In a later run, each machine needs {units * fifty_bucket.STATE_BYTES / 1e9:.1f} GB "
        f"and {units * fifty_bucket.LOAD_CPU:,.0f} s to load the ledger."
    )


def main() -> None:
    """Simulate the repositories and the bucket, and print the results."""
    parser = argparse.ArgumentParser(prog="python -m tests.bench.fifty", description=__doc__.splitlines()[0])
    for field in fields(Terms):
        flag = "--" + field.name.replace("_", "-")
        parser.add_argument(flag, type=type(field.default), default=field.default, help=_HELP.get(field.name))
    parser.add_argument("--only", choices=("repositories", "bucket"), help="simulate only this part")
    given = vars(parser.parse_args())
    only = given.pop("only")
    terms = Terms(**given)
    if min(terms.repositories, terms.machines, terms.window, terms.tables) < 1:
        parser.error("give at least 1 for repositories, machines, window and tables")
    if terms.objects < OBJECTS_MIN or not 0 <= terms.found <= 1:
        parser.error(f"give at least {OBJECTS_MIN} for objects, and a share from 0 to 1 for found")
    if only != "bucket":
        print(*report(Fleet(terms, watch=False).run(), Fleet(terms, watch=True).run()), sep="\n")
    if only is None:
        print()
    if only != "repositories":
        print(*bucket_report(Bucket(terms).run(), Bucket(replace(terms, machines=1)).run()), sep="\n")


if __name__ == "__main__":
    main()
