"""A signal ends a query that DuckDB would not leave by itself."""

from __future__ import annotations

import os
import signal
import threading
from contextlib import closing

import pytest

from gossip.connectors.lake.connection import connect_rows
from gossip.flows.findings.interrupts import interruptible_queries
from gossip.flows.process.errors import Interrupted, interruptible

ENDLESS = "SELECT range FROM range(1000000000000000) WHERE range < 1000000 OR hash(range) = 0"
"""Its first rows come at once, and then no more."""


def test_a_signal_while_rows_are_awaited() -> None:
    """The query ends, so that the signal's handler can run."""

    def read() -> None:
        with closing(connect_rows({})) as connection, interruptible(), interruptible_queries():
            reader = connection.sql(ENDLESS).to_arrow_reader(1024)
            threading.Timer(0.1, os.kill, (os.getpid(), signal.SIGINT)).start()
            try:
                reader.read_all()
            except OSError as err:  # the handler runs at the latest here
                pytest.fail(str(err))

    with pytest.raises(Interrupted):
        read()
