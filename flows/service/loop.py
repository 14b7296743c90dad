"""The main loop of a watch and of a stream: runs one cluster after another, until a signal arrives.

The first signal drains the cluster: sources stop, and work in flight is committed. The second ends it at once. A
cluster that fails is restarted with back-off. The next cluster goes on from the ledger and the snapshots, as after a
crash.
"""

from __future__ import annotations

import signal
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence

from gossip.engine.retry import Backoff
from gossip.flows.process.cluster import FlowFactory, run_cluster
from gossip.flows.process.errors import ClusterError
from gossip.flows.process.recovery import Recovery
from gossip.flows.service.endpoint import MetricsPage
from gossip.flows.service.journal import SharedReporter, TargetLog
from gossip.flows.service.log import log
from gossip.flows.service.metrics import Metrics
from gossip.operators.epochs import Epochs
from gossip.operators.rounds import Rounds
from gossip.schemas.errors import is_permanent
from gossip.schemas.protocols import Reporter
from gossip.schemas.results import Result

RESTARTS_MAX = 10
"""Failures in a row after which a watch or a stream gives up."""
RESTART_BACKOFF = Backoff(1.0, 60.0, 0.2)
HEALTHY_SECONDS = 300.0
"""A cluster that ran this long resets the count of failures in a row."""
DRAIN_SECONDS = 8.0
"""Time allowed for committing the work in flight after a stop. The next cluster redoes what is left."""


class _DrainTimeout(Exception):
    """A drain took too long."""


class Service(ABC):
    """Base class: runs and restarts the clusters that a subclass builds. One per process, as it handles signals."""

    def __init__(self, reporters: Sequence[Reporter], page: MetricsPage | None, *, quiet: bool) -> None:
        self.stopped: signal.Signals | None = None
        """The signal that ended the service."""
        self.failures = 0
        """The number of clusters that have failed in a row."""
        self.metrics = Metrics()
        self.target_log = TargetLog()
        self.reporters = [SharedReporter(reporter) for reporter in reporters]
        self.page = page
        self.quiet = quiet
        self.recovery: Recovery | None = None
        """Set by a subclass whose clusters keep snapshots."""
        self._recovering: Recovery | None = None
        """The recovery of the running cluster, which may have to do without."""
        self._epochs: Epochs | None = None
        self._rounds: Rounds | None = None
        self._drain_until: float | None = None

    @abstractmethod
    def cluster(self) -> bool:
        """Build one cluster and `supervise` it; return whether another one should follow. Raises ClusterError."""

    @abstractmethod
    def tick(self, now: float) -> None:
        """Called about twice a second while a cluster runs; what it raises ends the cluster."""

    def take_signals(self) -> None:
        """Make SIGINT and SIGTERM drain the cluster from now on."""
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, self._on_signal)

    def loop(self) -> None:
        """Run clusters until a signal or the last one. Raises output errors, and ClusterError if restarts fail."""
        while self.stopped is None:
            began = time.monotonic()
            try:
                if not self.cluster():
                    return
            except _DrainTimeout:
                self.say("not everything that was under way was committed in time; the next start goes on with it")
            except ClusterError as err:
                self.failures = 1 if time.monotonic() - began > HEALTHY_SECONDS else self.failures + 1
                if is_permanent(err) or self.failures > RESTARTS_MAX:
                    raise
                self._pause(err)
                continue
            self.failures = 0

    def prepare_recovery(self, processes: int) -> Epochs | None:
        """Check the recovery store for the next cluster, and return that cluster's epochs; None if it gets no store."""
        self._recovering = None if self.recovery is None else self.recovery.ready()
        self._epochs = None if self._recovering is None else Epochs(processes, self._recovering.seconds)
        return self._epochs

    def supervise(
        self, processes: int, rounds: Rounds, make_flow: FlowFactory, on_result: Callable[[Result], None]
    ) -> None:
        """Run a cluster whose sources end when `rounds` are stopped. Raises what `run_cluster` does."""
        self._drain_until, self._rounds = None, rounds
        try:
            if self.stopped is None:  # a signal may have come before there was anything to drain
                run_cluster(processes, make_flow, on_result, tick=self._tick, recovery=self._recovering)
        finally:
            self.metrics.end()
            self.target_log.flush()
            self.show()

    @property
    def draining(self) -> bool:
        """Whether the cluster has been told to stop."""
        return self._drain_until is not None

    def drain(self) -> None:
        """Stop the sources, so that the cluster ends once its work in flight is committed."""
        if self._rounds is not None and not self.draining:
            self._rounds.stop()
            self._drain_until = time.monotonic() + DRAIN_SECONDS

    def show(self) -> None:
        """Publish the metrics, which also counts as a heartbeat."""
        if self.page is not None:
            self.page.offer(self.metrics.text, ready=self.metrics.running)

    def say(self, text: str) -> None:
        """Log an informational line, unless the service is quiet."""
        if not self.quiet:
            log(text)

    def _on_signal(self, number: int, _frame: object) -> None:
        if self.stopped is not None:
            raise _DrainTimeout
        self.stopped = signal.Signals(number)
        self.drain()

    def _tick(self) -> None:
        self.show()
        if self._rounds is not None and self._rounds.stopping:  # a worker may have stopped them
            self.drain()
        now = time.monotonic()
        if self._drain_until is not None and now > self._drain_until:
            raise _DrainTimeout
        if self._epochs is not None and self._epochs.stalled():
            raise ClusterError("the system's clock was set back during a snapshot")
        self.target_log.tick()
        self.tick(now)

    def _pause(self, err: ClusterError) -> None:
        self.metrics.restarts += 1
        wait = RESTART_BACKOFF.wait(self.failures)
        log(f"{err}; starting again in {wait:.0f} s; nothing is lost", "error", failures=self.failures)
        deadline = time.monotonic() + wait
        while self.stopped is None and time.monotonic() < deadline:
            self.show()
            time.sleep(0.1)
