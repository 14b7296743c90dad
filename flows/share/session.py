"""The session of a machine in a share: its outbox is in the share's store, and it recovers only its own shards."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from functools import partial
from typing import TYPE_CHECKING

from gossip.connectors.lake.status import add_ledger_totals, has_run
from gossip.connectors.lake.storage import LakeMissingError
from gossip.flows.run.session import Session
from gossip.schemas.errors import FencedError, GossipError
from gossip.schemas.summary import PARKED, Loss, Summary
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
    """A session in a share. All machines of a scan form one run; each cluster of a watch is its own run, as usual."""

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

    def _keep_identities(self) -> None:
        """Do nothing: all machines must derive a target's shard from its name alone."""

    def send_rest(self) -> None:
        """Do nothing: `recover` sends the unsent events of each shard when it is claimed."""

    def recover(self, shard: int) -> None:
        """Complete the commit and send the events that a held shard's earlier holders left. Raises GossipError."""
        self.memory.recover([shard])
        if (outbox := self._outbox()) is not None:
            outbox(shard, self.memory.written).send_rest()

    def end(self, summary: Summary) -> None:
        """Write the run row of a watch's cluster. Raises storage errors."""
        self.write_run(summary)

    def end_scan(self, own: Summary, parked: int, unlisted: Iterable[Loss] = ()) -> None:
        """Write the scan's run row after all shards have ended, unless another machine has. Raises storage errors."""
        if has_run(self.state.lake, self._run_id):
            self.update_tables()  # that machine may not have got so far
            return
        whole = Summary(targets=own.targets, rules=own.rules, policy_hash=own.policy_hash, version=own.version)
        with suppress(FencedError):  # another machine is recovering too
            self.memory.recover()  # commits left unfinished by runs that preceded this share
        with suppress(LakeMissingError):
            add_ledger_totals(self.memory.tables, self._run_id, whole)
        whole.add_losses(list(unlisted))
        self.write_run(replace(whole, losses=whole.losses + Counter({PARKED: parked})))
        with suppress(GossipError):  # checkpoints only save later requests
            for name in (OCCURRENCES, LEDGER):
                self.memory.tables.table(name).checkpoint()
