"""Many machines on one lake, simulated: where time goes, and what the store's requests cost.

`python -m tests.bench.fifty [--repositories N --machines N --latency MS]` simulates a backfill, and an hour of a watch,
which is scaled to a day. The machines are in `fifty_fleet.py`, the lake in `fifty_lake.py`; `fifty_real.py` holds that
against the real one.

Left out, and all of it makes things slower: bytes and computing of the lake's operations (checkpoints grow with the
files of a week), limits of Git servers and networks, failures, the lake's gauges, and the daily vacuum.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterator, Sequence
from dataclasses import fields
from statistics import fmean

from gossip.connectors.lake.table import COMMIT_RETRIES_MAX
from tests.bench import fifty_fleet as assumed
from tests.bench.fifty_fleet import DAY, HOUR, MB, STATES, Fleet, Terms
from tests.bench.fifty_lake import PURPOSES

PUT_DOLLARS, GET_DOLLARS = 0.005 / 1000, 0.0004 / 1000
"""S3 Standard in us-east-1: PUT and LIST; GET and HEAD. https://aws.amazon.com/s3/pricing/"""
_HELP = {
    "latency": "milliseconds a request",
    "pushed": "share of repositories with a push at each look",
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


def main() -> None:
    """Simulate both, and print."""
    parser = argparse.ArgumentParser(prog="python -m tests.bench.fifty", description=__doc__.splitlines()[0])
    for field in fields(Terms):
        flag = "--" + field.name.replace("_", "-")
        parser.add_argument(flag, type=type(field.default), default=field.default, help=_HELP.get(field.name))
    terms = Terms(**vars(parser.parse_args()))
    if min(terms.repositories, terms.machines, terms.window, terms.tables) < 1:
        parser.error("give at least 1 for repositories, machines, window and tables")
    print(*report(Fleet(terms, watch=False).run(), Fleet(terms, watch=True).run()), sep="\n")


if __name__ == "__main__":
    main()
