"""Fetches the remote targets of a list while it is being scanned, and limits the disk space of their mirrors."""

from __future__ import annotations

import os
import shutil
import threading
from concurrent.futures import Future, wait
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from gossip.connectors.git.remote.mirror import mirror_name
from gossip.connectors.git.remote.mirror_folder import shrink, size_of
from gossip.flows.targets.mirrors import FETCHES_AT_ONCE, fetch
from gossip.operators.arrivals import Arrivals
from gossip.operators.server_pool import ServerPool

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gossip.connectors.git.remote.urls import Remote
    from gossip.flows.targets.mirrors import Show
    from gossip.schemas.units import Target

_STOP_SECONDS = 0.5
"""How long a scan that ends early waits for its fetches. One from a silent server cannot be cancelled."""


class Fetches:
    """The fetches into one folder. Create it before forking, and start it afterwards.

    A `temporary` mirror counts towards its server's limit until it has been scanned and deleted. Others are kept, and
    no fetch begins while they take more than `bytes_max` and a scan that is under way can make room.
    """

    def __init__(self, remotes: Mapping[int, Remote], folder: str, bytes_max: int | None, *, temporary: bool) -> None:
        self.arrivals = Arrivals(remotes)
        self.paths = {index: os.path.join(folder, mirror_name(remote)) for index, remote in remotes.items()}
        self._remotes, self._folder, self._bytes_max, self._temporary = remotes, folder, bytes_max, temporary
        self._tasks: list[Future[None]] = []
        self._stop, self._changed = threading.Event(), threading.Condition()
        self._needed: set[str] = set()
        """The mirrors that must not be removed."""
        self._scanning: set[int] = set()
        self._bytes = 0
        self._may_shrink = True

    def start(self, targets: Sequence[Target], show: Show) -> None:
        """Begin to fetch, unless that has been done."""
        if self._tasks:
            return
        pool = ServerPool(FETCHES_AT_ONCE)
        if self._bytes_max is not None:
            self._bytes = shrink(self._folder, self._bytes_max, lambda _mirror: False)
        # Targets that have a mirror go first, so that it is not removed before its turn.
        for index in sorted(self._remotes, key=lambda index: not os.path.isdir(self.paths[index])):
            self._tasks.append(pool.submit(self._remotes[index].host, partial(self._run, targets[index], show)))

    def release(self, target: int, *, keep: bool) -> None:
        """Note that a target has been scanned. With `keep`, its mirror is needed until the end of the run."""
        with self._changed:
            self._scanning.discard(target)
            if not keep:
                self._needed.discard(self.paths[target])
                self._may_shrink = True
            self._changed.notify_all()

    def stop(self) -> None:
        """Cancel the fetches. The mirrors that have not been released stay."""
        self._stop.set()
        running = [task for task in self._tasks if not task.cancel()]
        with self._changed:
            self._changed.notify_all()
        wait(running, _STOP_SECONDS)

    def _run(self, target: Target, show: Show) -> None:
        index, path, growth = target.index, self.paths[target.index], 0
        try:
            self._await_room(path)
            if self._stop.is_set():
                return
            before = self._size(path)
            failure = fetch(target, self._remotes[index], self._folder, show, self._stop)
            growth = self._size(path) - before
        except Exception as err:  # the planner waits for this target, so it must arrive in any case
            failure = f"it could not be fetched: {getattr(err, 'strerror', None) or type(err).__name__}"
        with self._changed:
            self._bytes += growth
            self._scanning.add(index)
            self.arrivals.announce(index, failure)
            self._changed.wait_for(lambda: not self._temporary or index not in self._scanning or self._stop.is_set())
        if self._temporary and path not in self._needed:
            shutil.rmtree(path, ignore_errors=True)
            with suppress(OSError):
                os.unlink(f"{path}.lock")

    def _size(self, path: str) -> int:
        return size_of(path) if self._bytes_max is not None and os.path.isdir(path) else 0

    def _await_room(self, path: str) -> None:
        with self._changed:
            self._needed.add(path)
            while self._bytes_max is not None and self._bytes > self._bytes_max and not self._stop.is_set():
                if self._may_shrink:
                    goal = self._bytes_max * 9 // 10  # with a margin, the folder is not measured for every fetch
                    self._bytes = shrink(self._folder, goal, self._needed.__contains__)
                    self._may_shrink = self._bytes <= goal
                elif self._scanning:
                    self._changed.wait()
                else:
                    break
