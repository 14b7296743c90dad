"""Who takes what, and when."""

from __future__ import annotations

from gossip.operators.spread import Spread, TakeLogic, WorkQueue


def test_each_item_is_taken_once_by_whoever_comes_first() -> None:
    """All workers get every item of two givers; nobody takes one while others wait for what it has to offer."""
    queue = WorkQueue(3)
    spreads = [Spread(queue, me) for me in range(3)]
    done: list[tuple[int, str]] = []
    takers = [TakeLogic(lambda item, me=me: done.append((me, item)), spread) for me, spread in enumerate(spreads)]

    def offer(giver: int, *items: str) -> None:
        for item in items:
            for taker, (key, offered) in zip(takers, spreads[giver].offer(item), strict=True):
                assert key == spreads[0].keys[takers.index(taker)]
                taker.on_batch([offered])

    offer(0, "a", "b", "c")
    offer(2, "d")
    spreads[0].givers.add("planner")
    for me in (0, 1, 0, 1, 2):
        takers[me].on_notify()
    assert (done, queue.left) == ([(1, "a"), (1, "b"), (2, "c")], 1)
    spreads[0].givers.clear()
    takers[0].on_notify()
    offer(0, "e", "f")
    assert [taker.notify_at() is None for taker in takers] == [False] * 3
    takers[2].on_eof()
    assert (done[3:], queue.left) == ([(0, "d"), (2, "e"), (2, "f")], 0)
    takers[1].on_eof()
    assert [taker.notify_at() is None for taker in takers] == [False, True, True]
