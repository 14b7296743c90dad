"""The shards of large targets in `gossip status --share`."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

from gossip.connectors.ranges import shown_key
from gossip.connectors.report.display import counted, size_of, visible
from gossip.connectors.share.divisions import division_records
from gossip.connectors.share.ranges import RangeRecord, RangeTable
from gossip.connectors.share.records import machine_id
from gossip.engine.findings import display_path
from gossip.engine.shards.records import ShardStatus
from gossip.flows.service.health_report import ALL_IN_JSON

if TYPE_CHECKING:
    from gossip.connectors.share.store import Store

NAMED_MAX = 20
"""Most targets, and most shards of each, that the text names. Unfinished ones are preferred."""
_STATES = ("held", "free", "failed", "done")


def read_large_targets(store: Store, now: float) -> list[dict[str, Any]]:
    """Return the last division of each large target, for JSON. Raises `GossipError`."""
    found = []
    for division in sorted(division_records(store).read().values(), key=lambda one: (one.ended, one.target)):
        shards = [_shard(record, int(now * 1000)) for record in RangeTable(store, division).ranges()]
        totals = {name: sum(shard[name] for shard in shards) for name in ("objects", "bytes")}
        found.append({"target": division.target, "ended": division.ended, **totals, "shards": shards})
    return found


def _shard(record: RangeRecord, now: int) -> dict[str, Any]:
    shard = record.shard
    hold = shard.hold if shard.leased(now) else None
    after, last, cursor = (display_path(shown_key(key)) if key else None for key in (*record.bounds, shard.cursor.key))
    ended = "done" if shard.status is ShardStatus.DONE else "failed"
    return {
        "after": after,
        "last": last,
        "cursor": cursor,
        "state": ended if shard.terminal else "held" if hold else "free",
        "machine": hold and machine_id(hold.owner),
        "objects": record.objects,
        "bytes": record.size,
    }


def large_target_lines(targets: list[dict[str, Any]], names: Mapping[str, str]) -> Iterator[str]:
    """Yield the lines for the result of `read_large_targets`. `names` has the host names by machine id."""
    for target in targets[:NAMED_MAX]:
        shards = target["shards"]
        states = Counter(shard["state"] for shard in shards)
        counts = ", ".join(f"{states[state]:,} {state}" for state in _STATES if states[state])
        yield f"Large target {visible(target['target'])}: {counted(len(shards), 'shard')} ({counts}), {_amount(target)}"
        by_state = sorted(range(len(shards)), key=[_STATES.index(shard["state"]) for shard in shards].__getitem__)
        for at in sorted(by_state[:NAMED_MAX]):
            yield from _shard_lines(shards[at], names)
        if len(shards) > NAMED_MAX:
            yield f"  and {len(shards) - NAMED_MAX:,} more; {ALL_IN_JSON}"
    if len(targets) > NAMED_MAX:
        yield f"And {counted(len(targets) - NAMED_MAX, 'more large target')}; {ALL_IN_JSON}"


def _shard_lines(shard: dict[str, Any], names: Mapping[str, str]) -> Iterator[str]:
    state, machine = shard["state"], shard["machine"]
    holder = f" by {visible(names.get(machine, 'a machine'))} ({machine[:8]})" if machine else ""
    yield f"  up to {visible(shard['last'] or 'the end')}: {state}{holder}, {_amount(shard)}"
    if shard["cursor"] and state != "done":
        yield f"    scanned up to {visible(shard['cursor'])}"


def _amount(row: dict[str, Any]) -> str:
    return f"{counted(row['objects'], 'object')}, {size_of(row['bytes'])}"
