"""What a worker needs to scan: rules, detector, sources. Built once per thread, when first needed."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from functools import cached_property, lru_cache
from typing import TYPE_CHECKING, cast

from gossip.engine.decode.content import Policy
from gossip.engine.detect.delta import DeltaDetector
from gossip.engine.detect.detector import Detector
from gossip.engine.findings import FindingMaker, item_of
from gossip.schemas.config import ScanConfig
from gossip.schemas.errors import GossipError
from gossip.schemas.finding import Finding
from gossip.schemas.observer import UNOBSERVED, Observable, Observer
from gossip.schemas.protocols import Head, HistorySource, IncrementalSource, Source, SourceFactory
from gossip.schemas.units import Place, Target

if TYPE_CHECKING:
    from gossip.engine.incremental.records import Records
    from gossip.operators.rounds import Assignments, Rounds
    from gossip.operators.spread import Spread, WorkQueue
    from gossip.schemas.memory import LedgerState, Memory
    from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit

Precheck = Callable[[frozenset[int]], Detector]
_PATHS_KNOWN_MAX = 16_384


def _no_precheck(_again: frozenset[int]) -> Detector:
    raise AssertionError("a scan that remembers nothing has no rules that look again")


def steady_now() -> datetime:
    """The clock that never steps, as a date that says nothing but how far it is from another one."""
    return datetime.min.replace(tzinfo=UTC) + timedelta(seconds=time.monotonic())


class Worker:
    """The tools of one run, shared by the operators of a flow.

    A detector owns a scratch space and sources own caches, so each thread gets its own set.
    """

    def __init__(  # noqa: PLR0913 - the last three are a watch's
        self,
        config: ScanConfig,
        sources: SourceFactory,
        detector: Callable[[], Detector],
        memory: Memory | None = None,
        precheck: Precheck = _no_precheck,
        observer: Observer = UNOBSERVED,
        *,
        rounds: Rounds | None = None,
        poll: Callable[[Target], bytes] | None = None,
        committed: Callable[[int, float], None] = lambda _worker, _seconds: None,
    ) -> None:
        self.config = config
        self.observer = observer
        self.memory = memory
        """What earlier runs did; None for a scan that remembers nothing."""
        self.rounds = rounds
        """Of targets that are scanned again and again; None where each is scanned once."""
        self.assignments: Assignments | None = None
        """Which of these targets are this machine's, where machines share them."""
        self.poll = poll
        """Gives the fingerprint of such a target, on whatever thread."""
        self.committed = committed
        """Is told the number of a worker, and the seconds that one of its commits took."""
        self.recalled: dict[int, LedgerState | GossipError | OSError] = {}
        """By target: what the ledger has answered before the run began. Each is used once, as is each of `begun`."""
        self.begun: dict[int, Iterator[ScanUnit | HistoryUnit | PlanReport]] = {}
        """By target: a plan of which a part was made before the run began."""
        self.units: Spread | None = None
        """How units are spread over processes of this machine, and walks."""
        self.walks: Spread | None = None
        self._queues: tuple[WorkQueue, WorkQueue] | None = None
        self._sources = sources
        self._detector = detector
        self._precheck = precheck
        """Builds the detector that tells whether some rules, by index, find anything in a document."""
        self.number = 0
        """Of this process in its cluster."""
        self.clock: Callable[[], datetime] = lambda: datetime.now(UTC)
        self.steady: Callable[[], datetime] = steady_now
        self._tools: dict[int, Tools] = {}
        """By thread. Not `threading.local`: the runtime's threads are new ones to Python whenever they call it."""

    def for_cluster(self, processes: int) -> None:
        """Say how many processes will be forked, each with one worker."""
        from gossip.operators.spread import WorkQueue  # and with it the dataflow, which not every scan needs

        self._queues = (WorkQueue(processes), WorkQueue(processes))

    @property
    def waiting_units(self) -> WorkQueue:
        """The units of a cluster that no worker has taken yet."""
        assert self._queues is not None, "shared before the fork"
        return self._queues[0]

    def in_cluster(self, number: int) -> None:
        """Say which process of the cluster this one is."""
        assert self._queues is not None, "shared before the fork"
        self.number = number
        from gossip.operators.spread import Spread

        self.units, self.walks = (Spread(queue, number) for queue in self._queues)

    def head(self, target: int) -> Head | None:
        """A target as it is now; None where that cannot be known, or nothing is remembered of it."""
        try:
            return cast("IncrementalSource", self.tools.source(target)).head()
        except (GossipError, OSError):
            return None

    @property
    def tools(self) -> Tools:
        """This thread's tools."""
        thread = threading.get_ident()
        found = self._tools.get(thread)
        if found is None:
            found = self._tools[thread] = Tools(
                self.config, self._sources, self._detector, self._precheck, self.rounds, self.observer
            )
        return found


class Tools:
    """Detector, finding maker, and the sources and item ids of the targets, by target index."""

    def __init__(
        self,
        config: ScanConfig,
        sources: SourceFactory,
        detector: Callable[[], Detector],
        precheck: Precheck = _no_precheck,
        rounds: Rounds | None = None,
        observer: Observer = UNOBSERVED,
    ) -> None:
        self.observer = observer
        self.config = config
        self._factory = sources
        self._build = detector
        self._rounds = rounds
        self._sources: dict[int, tuple[int, Source]] = {}
        """By target: the round that the source was opened for, and the source."""
        self._items: dict[int, bytes] = {}
        self._precheck = precheck
        self._deltas: dict[frozenset[int], DeltaDetector] = {}

    @cached_property
    def detector(self) -> Detector:
        """The detector of this thread."""
        return self._build()

    @cached_property
    def policy(self) -> Policy:
        """What is opened inside documents."""
        return Policy(archives=self.config.archives, binary=self.config.scan_binary)

    @cached_property
    def maker(self) -> FindingMaker:
        """Makes findings under the run's tenant."""
        config = self.config
        return FindingMaker(self.detector, config.tenant, config.tenant_key, show_secrets=config.show_secrets)

    @cached_property
    def path_wanted(self) -> Callable[[bytes], bool]:
        """Says whether a rule without a regex is for a path. A history names the same paths again and again."""
        return lru_cache(_PATHS_KNOWN_MAX)(lambda path: bool(self.detector.path_findings(path)))

    def source(self, target: int) -> Source:
        """The source of a target. Raises what opening it raises."""
        number = self._rounds.current(target) if self._rounds is not None else 0
        known = self._sources.get(target)
        if known is not None and known[0] == number:
            return known[1]
        if self._rounds is not None:
            self._forget(self._rounds)
        source = self._factory(self.config.targets[target])
        if self.observer is not UNOBSERVED and isinstance(source, Observable):
            source.observe(self.observer)
        self._sources[target] = (number, source)
        return source

    def _forget(self, rounds: Rounds) -> None:
        """Let go of what belongs to rounds that ended: open files, and what a target was like."""
        over = [t for t, (number, _) in self._sources.items() if number != rounds.current(t) or not rounds.running(t)]
        for target in over:
            del self._sources[target]
            self._items.pop(target, None)

    def delta(self, again: frozenset[int]) -> DeltaDetector:
        """The detector for content at which only some rules have to look again."""
        if again not in self._deltas:
            self._deltas[again] = DeltaDetector(self.detector, lambda: self._precheck(again), again)
        return self._deltas[again]

    def history(self, target: int) -> HistorySource:
        """The source of a target that has a history."""
        return cast("HistorySource", self.source(target))

    def item(self, target: int) -> bytes:
        """The item id of a target."""
        if target not in self._items:
            source = self.source(target)
            self._items[target] = item_of(source.connector, source.instance)
        return self._items[target]

    def name(self, target: int) -> str:
        """What the user called a target."""
        return self.config.targets[target].name

    def records(self, target: int) -> Records:
        """What makes the ledger's rows of a target."""
        from gossip.engine.incremental.records import Records

        return Records(self.name(target), self.item(target))

    def path_findings(self, target: int, path: bytes, object_id: str, place: Place | None = None) -> list[Finding]:
        """What rules without a regex say about a document at a path."""
        found = []
        for rule, pending in self.detector.path_findings(path):
            redacted = self.maker.redacted_path(rule, path, object_id, pending)
            finding = self.maker.finding(redacted, place or Place(path), self.name(target), self.item(target))
            if finding is not None:
                found.append(finding)
        return found
