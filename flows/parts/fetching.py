"""Fetches the repositories of a bounded dataflow without a state while it runs, so that few are on disk at a time."""

from __future__ import annotations

import weakref
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from typing import TYPE_CHECKING

from gossip.flows.targets.copies import copies_of
from gossip.flows.targets.fetches import Fetches
from gossip.flows.targets.mirrors import as_lost, as_mirrored, temporary_folder
from gossip.flows.targets.sources import open_source
from gossip.operators.units import Once

if TYPE_CHECKING:
    from gossip.connectors.git.remote.urls import Remote
    from gossip.schemas.protocols import Source
    from gossip.schemas.units import Target


class TemporaryMirrors:
    """The mirrors of one source. Each is deleted when it has been scanned, so every execution fetches again."""

    _fetches: Fetches
    _copies: Mapping[int, Target]

    def __init__(self, targets: Sequence[Target], remotes: Mapping[int, Remote]) -> None:
        self._targets, self._remotes, self._held = targets, remotes, ExitStack()
        weakref.finalize(self, self._held.close)

    def start(self) -> Once:
        """Begin the fetches of an execution, and return a schedule that waits for them."""
        self._held.close()
        folder = self._held.enter_context(temporary_folder())
        self._fetches, self._copies = (
            Fetches(self._remotes, folder, None, temporary=True),
            copies_of(self._targets, folder),
        )
        self._fetches.add_copies(self._copies)
        self._held.callback(self._fetches.stop)
        self._fetches.start(self._targets, lambda _name, _progress: None)
        schedule = Once()
        schedule.arrivals = self._fetches.arrivals
        return schedule

    def open(self, target: Target) -> Source:
        """Open a target that has arrived. One that could not be fetched plans a loss."""
        if failure := self._fetches.arrivals.failure(target.index):
            target = as_lost(target, failure)
        elif target.index in self._fetches.paths:
            target = self._copies.get(target.index) or as_mirrored(target, self._fetches.paths[target.index])
        return open_source(target)

    def release(self, target: int) -> None:
        """Delete the mirror of a target that has been scanned."""
        if target in self._fetches.paths:
            self._fetches.release(target, keep=False)
