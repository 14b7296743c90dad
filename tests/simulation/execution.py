"""One execution of the real flow: as many simulated processes as it has workers, and what `gossip scan` does around
them.

Flows are built once for each number of workers and used again: Bytewax takes longer to describe one than a simulated
scan takes to run.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import replace
from random import Random
from typing import TYPE_CHECKING, Any, ClassVar, cast

from gossip.connectors.kafka.events import Outbox, staged_shards
from gossip.connectors.lake.memory import LakeMemory
from gossip.flows.run.dataflow import Member, build_flow
from gossip.flows.run.report import RunReport
from gossip.flows.run.session import Session
from gossip.operators.planner_source import PlannerSource
from gossip.operators.planners import Part
from gossip.operators.polling import PollingPlanner
from gossip.operators.rounds import Polled, Rounds
from gossip.operators.spread import Spread, WorkQueue
from gossip.operators.units import Once
from gossip.operators.worker import Worker
from tests.simulation import rules
from tests.simulation.graph import Graph, Runner, Wires
from tests.simulation.processes import START, Process, pause
from tests.simulation.recovery import Recovery
from tests.support.polling import AtOnce

if TYPE_CHECKING:
    from collections.abc import Callable

    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.state.folder import State
    from gossip.engine.snapshots import Snapshot
    from gossip.schemas.finding import Finding
    from gossip.schemas.protocols import IncrementalSource, Source
    from gossip.schemas.results import Result
    from gossip.schemas.summary import Summary
    from gossip.schemas.units import Target
    from tests.simulation.processes import Clock
    from tests.simulation.recovery import RecoveryStore
    from tests.simulation.scenario import Scan


class Seat:
    """The parts of one process of an execution: a worker, and the flow that was built around it."""

    free: ClassVar[defaultdict[Any, list[Seat]]] = defaultdict(list)

    def __init__(self, shape: Any, workers: int, me: int, targets: tuple[Target, ...]) -> None:
        self.shape = shape
        self.execution: Execution
        self.memory = LakeMemory.__new__(LakeMemory)
        config = replace(rules.config(0), targets=targets)
        self.worker = Worker(config, _no_source, lambda: rules.detector(0), self.memory, steady=self._now)
        self.member = Member(*(Spread(WorkQueue(workers), me) for _ in range(2))) if workers > 1 else Member()
        self.graph = Graph(build_flow(self.worker, Once(), lambda: self, self.member))

    def _now(self) -> Any:
        return self.execution.clock()

    @classmethod
    def take(cls, execution: Execution, workers: int, me: int) -> Seat:
        """A seat that nobody has, as new."""
        shape = workers, me, tuple(target.kind for target in execution.targets)
        seat = cls.free[shape].pop() if cls.free[shape] else cls(shape, workers, me, execution.targets)
        seat.execution = execution
        vars(seat.memory).update(vars(execution.session.memory))
        seat.memory._tables, seat.memory._planned = {}, set()  # as after a fork
        number = execution.rules
        seat.worker.__init__(  # type: ignore[misc]
            execution.config,
            execution.open_source,
            lambda: rules.detector(number),
            seat.memory,
            lambda again: rules.precheck(number, again),
            rounds=execution.rounds,
            clock=execution.clock,
            steady=execution.clock,
            scope=execution.session.context.policy_hash,
        )
        for spread, queue in zip(seat.member[:2], execution.queues, strict=True):
            if spread is not None:
                spread.queue, spread.givers, spread._announced = queue, set(), 0
        return seat

    # What follows is a `ResultWriter`.
    def write(self, result: Result) -> None:
        """To the parent."""
        self.execution.report.write(result)

    def failed(self, err: BaseException) -> None:
        """The process ends with it."""

    def close(self) -> None:
        """The parent does that."""


def _rounds(targets: tuple[Target, ...], scan: Scan) -> Rounds | None:
    """The rounds of a watch, or those that `Scan.cluster` gives a scan. A scan in one process has none."""
    return Rounds(len(targets)) if scan.watch or scan.workers > 1 else None


def _no_source(_target: Target) -> Source:
    raise AssertionError("a seat is taken before it is used")


class Watched(PlannerSource):
    """Polling planners, by the clock of the simulation."""

    def build_part(self, step_id: str, for_part: str, resume_state: Snapshot | None) -> Any:
        """The planner of one partition."""
        worker, targets = self._worker, self._targets.get(for_part)
        if targets is None:
            return super().build_part(step_id, for_part, resume_state)

        def seconds() -> float:
            return (worker.clock() - START).total_seconds()

        part = Part(worker, targets, self._spread, resumed=resume_state)
        return PollingPlanner(part, self._schedule, AtOnce().requests(self._schedule), seconds, lambda: 1.0)


class Execution:
    """A scan or a watch from its start to its end, however that comes."""

    def __init__(  # noqa: PLR0913 - what a scan is told on its command line
        self,
        state: State,
        targets: tuple[Target, ...],
        open_source: Callable[[Target], Source],
        clock: Clock,
        scan: Scan,
        *,
        told: Callable[[str], None],
        store: RecoveryStore,
        topic: EventTopic | None = None,
    ) -> None:
        self.rules = scan.rules
        self.rounds = _rounds(targets, scan)
        self._watch = bool(scan.watch)
        self._polls: Counter[int] = Counter()
        self.draw = Random(scan.seed)
        self.targets = targets
        self.clock = clock
        self.open_source = open_source
        self.config = replace(rules.config(self.rules), targets=targets)
        self.session = Session(state)
        self.session.update_tables = lambda: None  # a lake in memory has no files to derive tables from
        detector = rules.detector(self.rules)
        self.session.begin(self.config, detector)
        if topic is not None:
            self._send_to(topic, state.folder)
        self._told = told
        self.report = RunReport(self.config, [self], detector.rule_set)
        draw = Random(f"recovery {scan.seed}")  # the order of all other events does not depend on the snapshots
        recovery = Recovery(store, store.resumed(scan.resume, draw), scan.epoch, draw)
        self.wires = Wires(scan.workers, self.draw, recovery)
        self.queues = WorkQueue(scan.workers), WorkQueue(scan.workers)
        self._seats = [Seat.take(self, scan.workers, me) for me in range(scan.workers)]
        self._runners = [
            Runner(seat.graph, self.wires, me, self.draw, clock, slow=scan.slow) for me, seat in enumerate(self._seats)
        ]
        self.processes = [
            Process(lambda r=runner, s=seat: r.run(self.source(s)))
            for runner, seat in zip(self._runners, self._seats, strict=True)
        ]

    def _send_to(self, topic: EventTopic, folder: str) -> None:
        """Give shards an outbox that lets others go on where it could be killed; first send what earlier runs left."""
        lake = self.session.memory
        lake._outbox = lambda shard, written: Outbox(topic, folder, shard, written, lambda _point: pause())
        for shard in staged_shards(folder):
            lake.outbox(shard)

    def poll(self, target: Target) -> bytes:
        """As a watch does, though nobody waits for it."""
        self._polls[target.index] += 1
        return cast("IncrementalSource", self.open_source(target)).fingerprint()

    def source(self, seat: Seat) -> Any:
        """Where the flow begins."""
        if not self._watch:
            return PlannerSource(seat.worker, Once(), seat.member.units)
        conditions = repr(sorted(self.session.state.unparked.items()))
        return Watched(seat.worker, Polled(self.rounds, self.poll, conditions=conditions), seat.member.units)

    @property
    def caught_up(self) -> bool:
        """Whether a watch has polled every target twice, so that any round after the first poll has ended."""
        return all(self._polls[target.index] > 1 for target in self.targets)

    # What follows is a `Reporter`.
    def finding(self, finding: Finding) -> None:
        """Somebody reads it."""
        self._told(finding.occurrence_id)

    def close(self, _summary: Summary) -> None:
        """The end of the report."""

    def abort(self) -> None:
        """The same."""

    @property
    def living(self) -> list[Process]:
        """Processes that have something to do."""
        return [process for process in self.processes if not process.dead]

    @property
    def idle(self) -> bool:
        """Whether all of them wait."""
        return all(r.idle for r, p in zip(self._runners, self.processes, strict=True) if not p.dead)

    @property
    def error(self) -> BaseException | None:
        """The error of the first process that failed."""
        return next((process.error for process in self.processes if process.error is not None), None)

    def step(self) -> None:
        """Let one process go on until it pauses."""
        living = self.living
        living[int(self.draw.random() * len(living))].switch()

    def end(self, *, complete: bool) -> None:
        """Nothing of it is left; `complete`: it came to its end by itself."""
        for process in self.processes:
            process.kill()
        if complete:
            self.report.close()
            self.session.end(self.report.summary)
            if not self._watch:
                self.wires.recovery.store.clear()
        for seat in self._seats:
            Seat.free[seat.shape].append(seat)
        self._seats = []
