"""Bytewax's recovery for the commands: the length of an epoch, each process's options, and failures of the store."""

from __future__ import annotations

import math
import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from typing import Any

from gossip.flows.process.errors import ClusterError, RecoveryError, describe, is_of_recovery
from gossip.schemas.errors import GossipError, MisuseError

SECONDS_VARIABLE = "GOSSIP_SNAPSHOT_SECONDS"
SECONDS = {"scan": 10.0, "watch": 60.0}
"""The length of an epoch by the kind of run. No planner is polled while an epoch is being stored."""
_SECONDS_MIN, _SECONDS_MAX = 0.1, 86_400.0
_SQLITE_MESSAGE = re.compile(r'Some\("([^"]+)"\)')
_HIDDEN_CAUSE = re.compile("(Send|Recv) thread panic")
"""With several processes, this is all that Bytewax says of any panic, and so of every failure of the store."""


class Recovery:
    """The recovery of a `scan` or a `watch` on a state folder that the caller has locked."""

    def __init__(self, state: str, kind: str) -> None:
        """Read the length of an epoch. Raises MisuseError."""
        from gossip.connectors.state.recovery import RecoveryFolder  # a scan without state does not wait for SQLite

        self.folder = RecoveryFolder(state, kind)
        self.seconds = _seconds(SECONDS[kind])
        self._failed = False

    def ready(self) -> Recovery | None:
        """This recovery, once its database is usable. None for the first run after a failure, or without room."""
        failed, self._failed = self._failed, False
        return self if not failed and self.folder.prepare() else None

    def options(self, process: int) -> dict[str, Any]:
        """The keywords for Bytewax's entry points in one process of the cluster."""
        from bytewax.recovery import RecoveryConfig

        config = RecoveryConfig(self.folder.empty if process else self.folder.path)
        return {"epoch_interval": timedelta(seconds=self.seconds), "recovery_config": config}

    @contextmanager
    def explaining(self) -> Iterator[None]:
        """If the store may have made the block fail, remove the snapshots and raise RecoveryError."""
        try:
            yield
        except Exception as err:
            text = f"{err} {describe(err)}"
            ours = err.kind if isinstance(err, ClusterError) else isinstance(err, GossipError)
            if ours or not (is_of_recovery(text) or _HIDDEN_CAUSE.search(text)):
                raise
            reason, self._failed = self._reason(text), True
            self.folder.discard()
            raise RecoveryError(f"{self.folder.path}: {reason}; it was removed, and the lake is intact") from err

    def _reason(self, text: str) -> str:
        if found := _SQLITE_MESSAGE.search(text):
            return found[1]
        if not self.folder.has_room():
            return "database or disk is full"
        if is_of_recovery(text):
            return "the database cannot be used"
        return "the workers failed, possibly because of this database"


def _seconds(default: float) -> float:
    text = os.environ.get(SECONDS_VARIABLE) or str(default)
    try:
        seconds = float(text)
    except ValueError:
        seconds = math.nan
    if not _SECONDS_MIN <= seconds <= _SECONDS_MAX:
        raise MisuseError(f"{SECONDS_VARIABLE}={text!r}: must be a number from {_SECONDS_MIN} to {_SECONDS_MAX:.0f}")
    return seconds
