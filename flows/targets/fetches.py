"""Fetches the remote targets of a list while it is being scanned, and limits the disk space of their mirrors."""

from __future__ import annotations

import os
import shutil
import threading
from collections import defaultdict
from concurrent.futures import Future, wait
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from gossip.connectors.git.remote.mirror import mirror_name
from gossip.connectors.git.remote.mirror_folder import shrink, size_of
from gossip.flows.targets.copies import update_copy
from gossip.flows.targets.mirrors import FETCHES_AT_ONCE, fetch
from gossip.operators.arrivals import Arrivals
from gossip.operators.server_pool import ServerPool

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gossip.connectors.git.remote.urls import Remote
    from gossip.flows.targets.fetch_order import FetchOrder
    from gossip.flows.targets.mirrors import Show
    from gossip.schemas.units import Target

_STOP_SECONDS = 0.5
"""How long a scan that ends early waits for its fetches. One from a silent server cannot be cancelled."""


class Fetches:
    """The fetches into one folder. Create it before forking, and start it afterwards.

    A `temporary` mirror counts towards its server's limit until it has been scanned and deleted. Others are kept, and
    no fetch begins while they take more than `bytes_max` and a scan that is under way can make room. A mirror that
    forks borrow from stays until they have been fetched.
    """

    _targets: Sequence[Target]
    _show: Show

    def __init__(self, remotes: Mapping[int, Remote], folder: str, bytes_max: int | None, *, temporary: bool) -> None:
        self.arrivals = Arrivals(remotes)
        self.paths = {index: os.path.join(folder, mirror_name(remote)) for index, remote in remotes.items()}
        self._remotes, self._folder, self._bytes_max, self._temporary = remotes, folder, bytes_max, temporary
        self._tasks: list[Future[None]] = []
        self._stop, self._changed = threading.Event(), threading.Condition()
        self._needed: set[str] = set()
        """The mirrors that must not be removed."""
        self._scanning: set[int] = set()
        self._released: set[int] = set()
        self._pool = ServerPool(FETCHES_AT_ONCE)
        self._ready: defaultdict[str, list[int]] = defaultdict(list)
        """By server: the targets that can be fetched, the next one last."""
        self._order: FetchOrder | None = None
        self._bytes = 0
        self._may_shrink = True
        self._copies: Mapping[int, Target] = {}
        self._servers = {index: remote.host for index, remote in remotes.items()}

    def add_copies(self, copies: Mapping[int, Target]) -> None:
        """Also update the local copies of issues and other content. Call this before `arrivals` is used."""
        self._copies, self.arrivals = copies, Arrivals([*self._remotes, *copies])
        self.paths |= {index: target.location for index, target in copies.items()}
        # An API counts as a server of its own, so that fetches go on while its rate limit is waited for.
        self._servers |= {index: f"{target.name.split('/')[2]} API" for index, target in copies.items()}

    def start(self, targets: Sequence[Target], show: Show) -> None:
        """Begin to fetch, unless that has been done."""
        if self._tasks:
            return
        self._targets, self._show = targets, show
        if self._bytes_max is not None:
            self._bytes = shrink(self._folder, self._bytes_max, lambda _mirror: False)
        if any(targets[index].option("ancestry") for index in self._remotes):
            from gossip.flows.targets.fetch_order import FetchOrder

            self._order = FetchOrder(targets[index] for index in self._remotes)
        ready = [index for index in self._servers if not (self._order and self._order.waits(index))]
        # Targets that have a mirror go first, so that it is not removed before its turn.
        ready.sort(key=lambda index: (not os.path.isdir(self.paths[index]), not self._lends(index)))
        with self._changed:
            self._queue(ready)

    def release(self, target: int, *, keep: bool) -> None:
        """Note that a target has been scanned. With `keep`, its mirror is needed until the end of the run."""
        with self._changed:
            if self._order is not None and target in self._scanning:
                self._queue(self._order.ready_after(target, failed=bool(self.arrivals.failure(target))))
            self._scanning.discard(target)
            if not keep:
                self._released.add(target)
            self._update_need(target)

    def stop(self) -> None:
        """Cancel the fetches. The mirrors that have not been released stay."""
        self._stop.set()
        running = [task for task in self._tasks if not task.cancel()]
        with self._changed:
            self._changed.notify_all()
        wait(running, _STOP_SECONDS)

    def _queue(self, targets: list[int]) -> None:
        """Put targets ahead of those that wait, so that a lender's mirror is not kept for long."""
        for index in reversed(targets):
            self._ready[self._servers[index]].append(index)
        for host in (self._servers[index] for index in targets):
            self._tasks.append(self._pool.submit(host, partial(self._run_next, host)))

    def _lends(self, target: int) -> bool:
        return self._order is not None and self._order.lends(target)

    def _update_need(self, target: int) -> None:
        if target in self._released and not self._lends(target):
            self._needed.discard(self.paths[target])
            self._may_shrink = True
        self._changed.notify_all()

    def _run_next(self, host: str) -> None:
        with self._changed:
            index = self._ready[host].pop()
        target, path, growth = self._targets[index], self.paths[index], 0
        if self._temporary and self._order is not None and not self._order.has_relatives(index):
            # Nothing is recorded for later forks.
            target = replace(target, options=tuple(pair for pair in target.options if pair[0] != "ancestry"))
        try:
            self._await_room(path)
            if self._stop.is_set():
                return
            before = self._size(path)
            if index in self._copies:
                failure = update_copy(self._copies[index])
            else:
                failure = fetch(target, self._remotes[index], self._folder, self._show, self._stop)
            growth = self._size(path) - before
        except Exception as err:  # the planner waits for this target, so it must arrive in any case
            failure = f"it could not be fetched: {getattr(err, 'strerror', None) or type(err).__name__}"
        with self._changed:
            self._bytes += growth
            self._scanning.add(index)
            self.arrivals.announce(index, failure)
            if (lender := self._order.fetched(index) if self._order else None) is not None:
                self._update_need(lender)
        if lender is not None:
            self._delete_if_unneeded(self.paths[lender])
        with self._changed:
            self._changed.wait_for(lambda: not self._temporary or index not in self._scanning or self._stop.is_set())
        self._delete_if_unneeded(path)

    def _delete_if_unneeded(self, path: str) -> None:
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
