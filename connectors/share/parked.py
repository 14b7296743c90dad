"""Giving what was parked in a share another chance: units whose attempts are forgiven, and whole targets."""

from __future__ import annotations

import time
from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import replace

from gossip.connectors.share.records import TENANT, decoded, encoded, read_shard, write_shard
from gossip.connectors.share.store import OvertakenError, Store
from gossip.engine.shards import shard as transitions

_FILE = "unparked.json"


def read_unparked(store: Store) -> tuple[dict[str, int], str | None]:
    """Attempts that are forgiven, by unit; and the tag of their record. Raises errors of ours."""
    found = store.get(_FILE)
    if found is None:
        return {}, None
    with decoded(store, _FILE, found.data) as said:
        return dict(said["units"]), found.tag


def unpark_units(store: Store, attempts: Mapping[str, int]) -> None:
    """Forgive units their attempts so far. Raises errors of ours."""
    while attempts:
        before, tag = read_unparked(store)
        with suppress(OvertakenError):
            store.put(_FILE, encoded({"units": {**before, **attempts}}), tag)
            return


def unpark_targets(store: Store, shard: int, names: Collection[str]) -> None:
    """Let targets of a shard be scanned again, by its holder or by the next one. Raises errors of ours."""
    while True:
        record, tag = read_shard(store, shard)
        chosen = [name for name in record.parked if name in names]
        if not chosen:
            return
        state = record.shard
        if state.terminal:
            state = transitions.unpark(state, TENANT, int(time.time() * 1000), 1).shard
        parked = {name: why for name, why in record.parked.items() if name not in chosen}
        again = replace(record, shard=state, parked=parked, deaths={**record.deaths, **dict.fromkeys(chosen, 0)})
        with suppress(OvertakenError):
            write_shard(store, again, tag)
            return
