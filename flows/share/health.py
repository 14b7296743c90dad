"""Exchanges the health of targets with the other machines of a share.

The exchange runs in a child, because the supervising process must not use the store's libraries. The child leaves the
merged record in the state folder, so a machine that takes over a target knows since when it fails.
"""

from __future__ import annotations

import math
import random
from contextlib import suppress

from gossip.connectors.share.health import merge_health
from gossip.connectors.share.manifest import folder_of, store_of
from gossip.connectors.state.folder import State
from gossip.connectors.state.health import SHARED, read_health, write_health
from gossip.flows.run.health import TARGETS_SAVED_PER_SECOND
from gossip.flows.service.background import Background
from gossip.flows.service.health import REFRESH_SECONDS_MIN, TargetHealth
from gossip.schemas.errors import GossipError
from gossip.schemas.health import Health

_END_SECONDS = 10.0
_TASK = "share the health of the targets"


class SharedHealth(TargetHealth):
    """The health of a share's targets, as one of its machines knows it."""

    def __init__(self, state: State, share: str) -> None:
        super().__init__(state.folder)
        self._store, self._task = store_of(state.lake, folder_of(share)), Background()
        self._exchanged_at, self._exchanging = -math.inf, False
        self._urgent = False
        """Whether a target has changed its state since the last exchange."""

    def tick(self, now: float) -> None:
        """Also start an exchange when it is due, and take the result of one that has ended."""
        super().tick(now)
        if self._task.running:
            return
        if self._exchanging:
            self._take_merged()
        soon = max(REFRESH_SECONDS_MIN, 2 * len(self.indexes) / TARGETS_SAVED_PER_SECOND)
        if now >= self._exchanged_at + (soon if self._urgent else max(soon, self._period)):
            self._exchanged_at = now + random.random()  # noqa: S311 - keeps machines from writing at the same moment
            self.refresh()
            self._urgent, self._exchanging = False, self._task.start(_TASK, self._exchange)

    def end(self) -> None:
        """Also give the share what the cluster has done since the last exchange."""
        super().end()
        self._task.wait(0)
        self._task.start(_TASK, self._exchange)
        self._task.wait(_END_SECONDS)
        self._take_merged()
        self.save()

    def _put(self, name: str, health: Health) -> None:
        before = self.known.get(name)
        self._urgent |= before is None or before.state(0) != health.state(0)
        super()._put(name, health)

    def _exchange(self) -> None:
        write_health(self._folder, merge_health(self._store, self.listed()), SHARED)

    def _take_merged(self) -> None:
        self._exchanging = False
        with suppress(GossipError):  # the child has logged what is wrong with the folder
            for name, one in read_health(self._folder, SHARED).items():
                if name in self.indexes:
                    self._keep(name, self.known[name].merged(one))
