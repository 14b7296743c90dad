"""The health of a share's targets: one record, into which each machine merges what it knows."""

from __future__ import annotations

import time
from collections.abc import Mapping
from contextlib import suppress

from gossip.connectors.share.records import encoded
from gossip.connectors.share.store import OvertakenError, Store
from gossip.connectors.state.health import parsed, stored
from gossip.engine.retry import Backoff
from gossip.schemas.health import Health

RECORD = "health/targets"
_ATTEMPTS, _BACKOFF = 12, Backoff(0.05, 2.0, 0.5)


def read_shared_health(store: Store) -> tuple[dict[str, Health], str | None]:
    """The health of all targets by name, and the record's tag. Raises GossipError."""
    found = store.get(RECORD)
    return ({}, None) if found is None else (parsed(found.data, f"{store.shown}: {RECORD}"), found.tag)


def merge_health(store: Store, listed: Mapping[str, Health]) -> dict[str, Health]:
    """Add what a machine knows about the share's current targets, and return the result. Raises GossipError."""
    for attempt in range(1, _ATTEMPTS):
        with suppress(OvertakenError):
            return _merge(store, listed)
        time.sleep(_BACKOFF.wait(attempt))
    return _merge(store, listed)


def _merge(store: Store, listed: Mapping[str, Health]) -> dict[str, Health]:
    before, tag = read_shared_health(store)
    after = {name: one._replace(left=True) for name, one in before.items() if name not in listed}
    after |= {name: one.merged(before.get(name, one))._replace(elsewhere=False) for name, one in listed.items()}
    if after != before:
        store.put(RECORD, encoded(stored(after)), tag)
    return after
