"""An incremental run on a machine of a share: its outbox lies there, and it recovers only its own shards."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from functools import partial
from typing import TYPE_CHECKING

from gossip.connectors.lake.runs import add_ledger_totals, has_run
from gossip.connectors.lake.storage import LakeMissingError
from gossip.flows.run.session import Session
from gossip.schemas.errors import FencedError, GossipError
from gossip.schemas.summary import PARKED, Summary
from gossip.schemas.tables import LEDGER, OCCURRENCES

if TYPE_CHECKING:
    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.share.manifest import Manifest
    from gossip.connectors.share.outbox import SharedOutbox
    from gossip.connectors.share.store import Store
    from gossip.connectors.state.folder import State

SCAN, WATCH = "scan", "watch"
"""The kinds of shares."""


class SharedSession(Session):
    """All machines of a scan are one run; each cluster of a watch is one of its own, as on a single machine."""

    def __init__(self, state: State, to: EventTopic | None, store: Store, manifest: Manifest) -> None:
        super().__init__(state, to)
        self._store = store
        self._share = manifest.id
        if manifest.kind == SCAN:
            self._run_id, self._started = manifest.id, datetime.fromisoformat(manifest.begun)

    def _outbox(self) -> Callable[[int, Callable[[int, int], set[str]]], SharedOutbox] | None:
        if self._to is None:
            return None
        from gossip.connectors.share.outbox import SharedOutbox

        return partial(SharedOutbox, self._to, self._store, self._share)

    def send_rest(self) -> None:
        """Nothing: that is done shard by shard, by `recover`."""

    def recover(self, shard: int) -> None:
        """End what earlier holders have left of a shard that is this machine's. Raises errors of ours."""
        self.memory.recover([shard])
        if (outbox := self._outbox()) is not None:
            outbox(shard, self.memory.written).send_rest()

    def end(self, summary: Summary, *, keep_pending: bool = False) -> None:
        """Write the row of a watch's cluster. Raises errors of the storage."""
        self.write_run(summary)

    def end_scan(self, own: Summary, parked: int) -> None:
        """All shards have ended: end the whole run, unless another machine has. Raises as `end` does."""
        self.pending.clear()
        if has_run(self.state.lake, self._run_id):
            return
        whole = Summary(targets=own.targets, rules=own.rules, policy_hash=own.policy_hash, version=own.version)
        with suppress(FencedError):  # another machine does the same
            self.memory.recover()  # what runs before this share have left
        with suppress(LakeMissingError):
            add_ledger_totals(self.memory.tables, self._run_id, whole)
        self.write_run(replace(whole, losses=whole.losses + Counter({PARKED: parked})))
        with suppress(GossipError):  # it only spares requests
            for name in (OCCURRENCES, LEDGER):
                self.memory.tables.table(name).checkpoint()
