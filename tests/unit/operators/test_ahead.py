"""Who walks a history ahead."""

from __future__ import annotations

from gossip.operators.attribute import TOGETHER, Route
from gossip.operators.spread import Spread, WorkQueue
from gossip.schemas.units import HistoryUnit


def test_a_history_is_walked_by_one_worker_that_does_not_plan() -> None:
    """The others in turn, each until it had many of a target; alone, a worker does it itself."""
    spread = Spread(WorkQueue(3), 0)
    route = Route(spread)
    given = [spread.keys.index(route.key(HistoryUnit(target, None))) for target in [7] * TOGETHER + [8, 7, 7, 8, 9, 9]]
    assert given == [1] * TOGETHER + [2, 1, 1, 2, 2, 2]
    alone = Spread(WorkQueue(1), 0)
    assert Route(alone).key(HistoryUnit(7, None)) == alone.keys[0]
