"""Lets Ctrl-C end a command while DuckDB runs a query."""

from __future__ import annotations

import os
import signal
import threading
from contextlib import contextmanager
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator


@contextmanager
def interruptible_queries() -> Iterator[None]:
    """Interrupt the lake's queries when a signal arrives within the block. Does nothing outside the main thread.

    Python runs a signal's handler only after DuckDB has returned, which may take hours. A thread hears of it at once.
    """
    from gossip.connectors.lake.connection import interrupt_queries

    if threading.current_thread() is not threading.main_thread() or os.name != "posix":
        yield
        return
    heard, told = os.pipe()
    os.set_blocking(told, False)

    def wait() -> None:
        while numbers := os.read(heard, 1):
            if numbers[0] in (signal.SIGINT, signal.SIGTERM):
                interrupt_queries()
        os.close(heard)

    before = signal.set_wakeup_fd(told)
    waiter = threading.Thread(target=wait, daemon=True)
    waiter.start()
    try:
        yield
    finally:
        signal.set_wakeup_fd(before)
        os.close(told)
        waiter.join()
