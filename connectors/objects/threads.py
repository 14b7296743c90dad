"""A thread pool for requests that does not delay the exit of its process."""

from __future__ import annotations

import _thread
import threading
from collections import deque
from collections.abc import Callable
from concurrent.futures import Executor, Future
from functools import partial
from typing import Any


class Threads(Executor):
    """A pool of at most `most` daemon threads, which start when there is work and end when there is none.

    The standard pool joins its threads at exit, so after Ctrl-C a request that waits for its server would delay it.
    """

    def __init__(self, most: int) -> None:
        self._free = most
        self._todo: deque[tuple[Future[Any], Callable[[], Any]]] = deque()
        self._lock = threading.Lock()

    def submit(self, work: Callable[..., Any], /, *given: Any, **named: Any) -> Future[Any]:
        """Queue a call, and return its future."""
        future: Future[Any] = Future()
        with self._lock:
            self._todo.append((future, partial(work, *given, **named)))
            if not self._free:
                return future
            self._free -= 1
        # If a signal handler raises inside `Thread.start`, the new thread prints a traceback. This call is atomic.
        _thread.start_new_thread(self._work, ())
        return future

    def _work(self) -> None:
        while True:
            with self._lock:
                if not self._todo:
                    self._free += 1
                    return
                future, work = self._todo.popleft()
            if future.set_running_or_notify_cancel():
                try:
                    future.set_result(work())
                except BaseException as err:  # whoever waits for the result gets it
                    future.set_exception(err)
