"""`gossip status --share` and `gossip unpark --share`: machines, shards, rates, and what is parked."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import asdict
from datetime import UTC, datetime
from functools import partial
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.status import parked_units, targets_of
from gossip.connectors.lake.storage import LakeMissingError
from gossip.connectors.report.display import counted, size_of, visible
from gossip.connectors.share import records
from gossip.connectors.share.health import read_shared_health
from gossip.connectors.share.leases import read_unparked, unpark_targets, unpark_units
from gossip.connectors.share.listings import read_listings
from gossip.connectors.share.manifest import Manifest, folder_of, read_manifest, store_of, successor_of
from gossip.flows.process.command_line import command
from gossip.flows.service.health_report import ALL_IN_JSON, health_lines, health_report, with_lake
from gossip.flows.share.ranges.status import large_target_lines, read_large_targets
from gossip.flows.share.session import SCAN
from gossip.schemas.errors import MisuseError
from gossip.schemas.health import Health

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location
    from gossip.connectors.share.records import ShardRecord
    from gossip.connectors.share.store import Store

PARKED_NAMED_MAX = 20
_REQUESTS_AT_ONCE = 16


def read_share(lake: Location, name: str) -> dict[str, Any]:
    """The status of a share as a JSON-compatible dict. Raises MisuseError and the store's errors."""
    store, manifest = _opened(lake, name)
    lake = lake.cached()
    shards, listed = _shards(store), store.listed(records.MACHINES)
    with ThreadPoolExecutor(_REQUESTS_AT_ONCE) as pool:
        found = dict(zip(listed, pool.map(partial(records.read_machine, store), listed), strict=True))
    now = time.time()
    holders = Counter(
        records.machine_id(r.shard.hold.owner) for r in shards if r.shard.hold and r.shard.leased(int(now * 1000))
    )
    rows = [_machine(key, record, holders[key], listed[key].modified, now) for key, record in found.items() if record]
    newest = max((key for key, record in found.items() if record), key=lambda key: listed[key].modified, default=None)
    whole: dict[str, Any] = asdict(found[newest]) if newest else {"lanes": len(shards), "targets": None}  # type: ignore[arg-type]
    held, done = holders.total(), sum(record.shard.terminal for record in shards)
    running = None if manifest.kind == SCAN else any(row["state"] == "running" for row in rows)
    try:
        parked = sorted(parked_units(lake, read_unparked(store)[0]))
    except LakeMissingError:  # nothing was committed yet
        parked = []
    return {
        "health": health_report(_health(lake, store), now, watch_running=running),
        "lake": lake.shown,
        "share": name,
        "kind": manifest.kind,
        "begun": manifest.begun,
        "run_id": manifest.id if manifest.kind == SCAN else None,
        "targets": whole["targets"],
        "lanes": {"free": max(whole["lanes"] - held - done, 0), "held": held, "done": done},
        "machines": sorted(rows, key=lambda row: (row["name"], row["id"])),
        "parked_targets": dict(sorted(pair for record in shards for pair in record.parked.items())),
        "parked_units": parked,
        **({"large_targets": large} if (large := read_large_targets(store, now)) else {}),
        **_organisations(lake, store, name),
    }


def _organisations(lake: Location, store: Store, name: str) -> dict[str, Any]:
    """The listings of a scan that has some, and the share that has listed them again."""
    if (listings := read_listings(store)) is None:
        return {}
    from gossip.flows.targets.organisations import losses_of

    rows = [
        {
            "name": one.name,
            "listed": len(one.repositories) + len(one.filtered),
            "filtered": len(one.filtered),
            "losses": [asdict(loss) for loss in losses_of(one)],
        }
        for one in listings
    ]
    later = successor_of(name)
    return {"organisations": rows, "continued_as": later if read_manifest(store_of(lake, folder_of(later))) else None}


def _organisation_lines(status: dict[str, Any]) -> Iterator[str]:
    for one in status.get("organisations", ()):
        yield f"Organisation {visible(one['name'])}: {one['listed']:,} listed, {one['filtered']:,} filtered out"
        for loss in one["losses"][:PARKED_NAMED_MAX]:
            yield f"  not scanned: {visible(loss['where'])}: {visible(loss['detail'])}"
        if len(one["losses"]) > PARKED_NAMED_MAX:
            yield f"  and {len(one['losses']) - PARKED_NAMED_MAX:,} more; {ALL_IN_JSON}"
    if later := status.get("continued_as"):
        yield f"Continued with a new listing: {command('status', '--lake', status['lake'], '--share', later)}"


def _health(lake: Location, store: Store) -> dict[str, Health]:
    """The health of the share's targets. The lake adds the reads that a killed machine could not share any more."""
    known, _ = read_shared_health(store)
    with suppress(LakeMissingError):
        known, _ = with_lake(known, targets_of(lake))
    return known


def _machine(key: str, record: records.MachineRecord, shards: int, written: float, now: float) -> dict[str, Any]:
    silent = now - written > record.lease + records.STAMP_SECONDS
    return {
        "id": key,
        "name": record.name,
        "state": "left" if record.left else "silent" if silent else "running",
        "last_seen": f"{datetime.fromtimestamp(written, UTC):%Y-%m-%dT%H:%M:%SZ}",
        "lanes": shards,
        "rounds": record.rounds,
        "bytes": record.bytes,
        "findings": record.findings,
        "seconds": round(record.seconds, 3),
    }


def share_lines(status: dict[str, Any]) -> Iterator[str]:
    """A share's status as human-readable lines, problems first."""
    yield from health_lines(status["health"])
    shards, targets = status["lanes"], status["targets"]
    of = "" if targets is None else f" of {counted(targets, 'target')}"
    yield f"Share {status['share']}: a {status['kind']}{of}, begun {status['begun'][:19]}Z"
    yield f"Lake: {visible(status['lake'])}"
    yield from _organisation_lines(status)
    done = f", {shards['done']} done" if status["kind"] == SCAN else ""
    yield f"Shards: {shards['free']} free, {shards['held']} held{done}"
    states = Counter(machine["state"] for machine in status["machines"])
    yield f"Machines: {', '.join(f'{count} {state}' for state, count in sorted(states.items())) or 'none'}"
    for machine in status["machines"]:
        state = counted(machine["lanes"], "shard")
        if machine["state"] != "running":
            state = f"{machine['state']}, last seen {machine['last_seen']}"
        seconds = max(machine["seconds"], 1)
        yield f"  {visible(machine['name'])} ({machine['id'][:8]}): {state}"
        yield (
            f"    {counted(machine['rounds'], 'round')} ({machine['rounds'] * 60 / seconds:,.0f}/min), "
            f"{size_of(machine['bytes'])} ({size_of(int(machine['bytes'] / seconds))}/s), "
            f"{counted(machine['findings'], 'finding')}"
        )
    names = {machine["id"]: machine["name"] for machine in status["machines"]}
    yield from large_target_lines(status.get("large_targets", []), names)
    parked = [f"{name}: {why}" for name, why in status["parked_targets"].items()]
    parked += [f"unit {unit}" for unit in status["parked_units"]]
    yield "Parked:" if parked else "Parked: nothing"
    yield from (f"  {visible(line)}" for line in parked[:PARKED_NAMED_MAX])
    if len(parked) > PARKED_NAMED_MAX:
        yield f"  and {len(parked) - PARKED_NAMED_MAX:,} more; {ALL_IN_JSON}"
    if parked:
        yield "Next: fix the cause, and let the machines try again:"
        yield f"  {command('unpark', '--lake', status['lake'], '--share', status['share'])}"


def unpark_share(lake: Location, name: str, chosen: Iterable[str]) -> str:
    """Unpark the chosen targets and units, or all, and return a message for the user. Raises as `read_share` does."""
    store, manifest = _opened(lake, name)
    units = parked_units(lake, read_unparked(store)[0])
    shards = {target: record.shard.id for record in _shards(store) for target in record.parked}
    named = set(chosen) or {*units, *shards}
    if unknown := sorted(named - units.keys() - shards.keys()):
        listing = command("status", "--lake", lake.shown, "--share", name)
        raise MisuseError(f"{unknown[0]}: not parked in the share {name}; `{listing}` lists what is")
    units, targets = {unit: units[unit] for unit in named & units.keys()}, named & shards.keys()
    unpark_units(store, units)
    for shard in sorted({shards[target] for target in targets}):
        unpark_targets(store, shard, targets)
    when = " when the scan is run again" if manifest.kind == SCAN else ""
    return f"{counted(len(targets), 'target')} and {counted(len(units), 'unit')} will be tried again{when}"


def _opened(lake: Location, name: str) -> tuple[Store, Manifest]:
    store = store_of(lake, folder_of(name))
    manifest = read_manifest(store)
    if manifest is None:
        raise MisuseError(f"{lake.shown}: no share {name} there; check both names")
    return store, manifest


def _shards(store: Store) -> list[ShardRecord]:
    numbers = sorted(int(name) for name in store.listed(records.FOLDER) if name.isdecimal())
    with ThreadPoolExecutor(_REQUESTS_AT_ONCE) as pool:
        return [record for record, _ in pool.map(partial(records.read_shard, store), numbers)]
