"""The order of a scan whose targets have all been fetched: a fork is planned when its lender has been scanned."""

from __future__ import annotations

from collections.abc import Sequence

from gossip.flows.targets.fetch_order import FetchOrder
from gossip.operators.arrivals import Arrivals
from gossip.operators.units import Once
from gossip.schemas.units import Target


class ScanOrder:
    """Delays the forks of a bounded scan in one process."""

    _arrivals: Arrivals

    def __init__(self, targets: Sequence[Target]) -> None:
        self._order = FetchOrder(target for target in targets if target.kind != "lost")
        self._forks = [target.index for target in targets if self._order.waits(target.index)]

    def start(self) -> Once:
        """Return the schedule of an execution."""
        schedule = Once()
        schedule.arrivals = self._arrivals = Arrivals(self._forks)
        return schedule

    def release(self, target: int) -> None:
        """Note that a target has been scanned."""
        for fork in self._order.ready_after(target, failed=False):
            self._arrivals.announce(fork)
