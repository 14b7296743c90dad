"""A pool for polling planners that has no threads."""

from concurrent.futures import Future

from gossip.operators.requests import Requests


class AtOnce:
    """Runs each task in the calling thread, or keeps it in `held` if that is a list."""

    def __init__(self):
        self.held = None

    def submit(self, _server, work, _priority):
        """As `ServerPool.submit`."""
        future = Future()
        if self.held is None:
            future.set_result(work())
        else:
            self.held.append((future, work))
        return future

    def requests(self, schedule):
        """Requests that run in this pool."""
        return Requests(schedule, pool=lambda _limit: self)
