"""Threads for requests to servers, with a limit for each server, so that a slow one delays only its own tasks."""

from __future__ import annotations

import threading
from collections import Counter, deque
from collections.abc import Callable
from concurrent.futures import Future
from enum import IntEnum
from typing import Any, TypeVar

X = TypeVar("X")
_Task = tuple[Callable[[], Any], Future[Any]]

SERVER_LIMIT = 16
"""Most polls, and most fetches, that a machine sends to one server at once."""
_FULL_SERVERS = 3
"""Once this many times a server's limit are running, each further server gets only one thread."""
_FURTHER_THREADS_MAX = 32


class Priority(IntEnum):
    """The order in which the tasks of one server start."""

    URGENT = 0
    NORMAL = 1
    LOW = 2
    """For tasks that may take long. They leave a quarter of the server's limit to the others."""


class ServerPool:
    """Runs at most `limit` tasks of each server at once. Its threads are daemons, and end when no task can start."""

    def __init__(self, limit: int) -> None:
        self._limit, self._lock = limit, threading.Lock()
        self._waiting: dict[tuple[Priority, str], deque[_Task]] = {}
        self._running: Counter[str] = Counter()
        self._threads: list[threading.Thread] = []

    def submit(self, server: str, work: Callable[[], X], priority: Priority = Priority.NORMAL) -> Future[X]:
        """Queue a task. Its future can be cancelled until it starts."""
        future: Future[X] = Future()
        with self._lock:
            self._waiting.setdefault((priority, server), deque()).append((work, future))
            self._start_all()
        return future

    def join(self) -> None:
        """Wait for the threads to end. Call it when all tasks are done."""
        with self._lock:
            threads = self._threads
        for thread in threads:
            thread.join()

    def _start_all(self) -> None:
        while (taken := self._take()) is not None:
            thread = threading.Thread(target=self._run, args=(taken,), name="request", daemon=True)
            thread.start()
            self._threads = [*filter(threading.Thread.is_alive, self._threads), thread]

    def _run(self, taken: tuple[str, _Task] | None) -> None:
        while taken is not None:
            server, (work, future) = taken
            if future.set_running_or_notify_cancel():
                try:
                    future.set_result(work())
                except BaseException as err:
                    future.set_exception(err)
            with self._lock:
                self._running -= Counter({server: 1})
                taken = self._take()
                self._start_all()

    def _take(self) -> tuple[str, _Task] | None:
        """Take the next task that may start: the most urgent one, and among those one of the least busy server."""
        further = self._running.total() - _FULL_SERVERS * self._limit
        limit = self._limit if further < 0 else int(further < _FURTHER_THREADS_MAX)
        free = [
            (priority, self._running[server], server)
            for priority, server in self._waiting
            if self._running[server] < (min(limit, max(1, limit * 3 // 4)) if priority is Priority.LOW else limit)
        ]
        if not free:
            return None
        priority, _, server = min(free)
        task = self._waiting[priority, server].popleft()
        if not self._waiting[priority, server]:
            del self._waiting[priority, server]
        self._running[server] += 1
        return server, task
