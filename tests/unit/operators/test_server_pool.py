"""The order and the limits of requests to servers."""

import threading

import pytest

from gossip.operators.server_pool import Priority, ServerPool

SECONDS = 60


@pytest.fixture
def silence():
    """An event that tasks wait for, as for a server that does not answer."""
    event = threading.Event()
    yield event
    event.set()


def test_silent_servers_delay_only_their_own_tasks(silence):
    """Also when they are so many that they fill the pool."""
    pool = ServerPool(4)
    waiting = [pool.submit(f"silent{number // 10}", silence.wait) for number in range(100)]
    assert [pool.submit("good", lambda n=n: n).result(SECONDS) for n in range(3)] == [0, 1, 2]
    silence.set()
    assert [future.result(SECONDS) for future in waiting] == [True] * 100


def test_long_tasks_leave_room_on_their_server(silence):
    """Three of four places go to them, and the other tasks have not started."""
    pool = ServerPool(4)
    long = [pool.submit("one", silence.wait, Priority.LOW) for _ in range(6)]
    assert pool.submit("one", lambda: "quick").result(SECONDS) == "quick"
    assert [future.cancel() for future in long[3:]] == [True] * 3


def test_tasks_start_by_priority(silence):
    """A cancelled task does not run, and an error ends only its own task."""
    pool, order = ServerPool(1), []
    pool.submit("one", silence.wait)
    failed = pool.submit("one", lambda: 1 // 0)
    futures = [pool.submit("one", lambda p=p: order.append(p), p) for p in reversed(Priority)]
    assert pool.submit("one", lambda: order.append("cancelled")).cancel()
    silence.set()
    futures[0].result(SECONDS)
    assert (order, type(failed.exception())) == (list(Priority), ZeroDivisionError)
