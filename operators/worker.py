"""The settings of a run as its steps see them, and the tools that each thread builds from them."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import cached_property, lru_cache
from typing import TYPE_CHECKING, cast

from gossip.engine.decode.plain import Policy
from gossip.engine.detect.detector import Detector
from gossip.engine.findings import item_of
from gossip.operators.authors import AuthorRedactingMaker, RedactedHead
from gossip.operators.selection import selected, selection_of
from gossip.schemas.config import ScanConfig
from gossip.schemas.errors import GossipError
from gossip.schemas.finding import Finding
from gossip.schemas.observer import UNOBSERVED, Observable, Observer
from gossip.schemas.protocols import (
    Head,
    HistorySource,
    HostedSource,
    IncrementalSource,
    Source,
    SourceFactory,
    close_source,
)
from gossip.schemas.units import HOST_CONTENT, Place, RedactedMatch

if TYPE_CHECKING:
    from datetime import datetime

    from gossip.engine.detect.delta import DeltaDetector
    from gossip.engine.incremental.records import Records
    from gossip.operators.owners import TargetOwners
    from gossip.operators.rounds import Rounds
    from gossip.schemas.memory import LedgerState, Memory

_PATHS_KNOWN_MAX = 16_384
SOURCES_OPEN_MAX = 32
"""Most sources that a thread keeps open beside those that it is planning. The least recently used is closed first."""


def _no_precheck(_rules: frozenset[int]) -> Detector:
    raise AssertionError("only an incremental scan checks content against changed rules")


def _now() -> datetime:
    from datetime import UTC, datetime

    return datetime.now(UTC)


def steady_now() -> datetime:
    """The monotonic clock as a date. Only the difference between two such dates has a meaning."""
    from datetime import UTC, datetime, timedelta

    return datetime.min.replace(tzinfo=UTC) + timedelta(seconds=time.monotonic())


@dataclass(repr=False, eq=False)
class Worker:
    """Everything that the steps of one run share. `flows.run.scan.Scan` builds it.

    A detector owns scratch space and a source owns caches, so each thread gets its own `tools`.
    """

    config: ScanConfig
    sources: SourceFactory
    detector: Callable[[], Detector]
    """Called once by each thread that scans."""
    memory: Memory | None = None
    """The ledger and the shards of an incremental scan; None in a scan without state."""
    precheck: Callable[[frozenset[int]], Detector] = _no_precheck
    """Builds the detector that tells whether some rules, given by index, find anything in a document."""
    observer: Observer = UNOBSERVED
    rounds: Rounds | None = None
    """The rounds of targets that are scanned repeatedly; None if each target is scanned once."""
    clock: Callable[[], datetime] = _now
    steady: Callable[[], datetime] = steady_now
    ledger: Callable[[int], LedgerState] | None = None
    """Returns what is done in a target, given by index, in a flow that does not simply ask `memory`."""
    scope: str = ""
    """Names the policy and the tenant key. A snapshot that was made under others is ignored."""
    ended: Callable[[int], bool] = lambda _target: False
    """Tells whether all results of a target that is scanned once have been reported."""
    owners_wanted: threading.Event = field(default_factory=threading.Event)
    """Set before the scan begins if findings need their `owners`. Copies of the worker share it."""
    _tools: dict[int, Tools] = field(default_factory=dict, init=False)
    """By thread id. `threading.local` would not work: Python sees a new thread each time that Bytewax calls it."""

    @property
    def incremental(self) -> bool:
        """Whether units have ids and records, and those that are done are left out."""
        return self.memory is not None or self.ledger is not None

    @property
    def holds_matches(self) -> bool:
        """Whether matches that wait for their commits are kept in recovery state. Secrets are never stored."""
        return self.incremental and not self.config.show_secrets

    def head(self, target: int) -> Head | None:
        """The current content of a target, or None if its source cannot tell."""
        try:
            head = cast("IncrementalSource", self.tools.source(target)).head()
            return RedactedHead(head, self.tools.maker) if head.author or head.email else head
        except (GossipError, OSError):
            return None

    @property
    def tools(self) -> Tools:
        """The tools of the calling thread."""
        thread = threading.get_ident()
        if thread not in self._tools:
            self._tools[thread] = Tools(self)
        return self._tools[thread]


class Tools:
    """One thread's detector, finding maker and open sources, each built on first use. Targets are given by index."""

    def __init__(self, worker: Worker) -> None:
        self.observer = worker.observer
        self.config = worker.config
        self.selection = selection_of(worker.config)
        self._open, self._rounds, self._ended = worker.sources, worker.rounds, worker.ended
        self._build, self._precheck = worker.detector, worker.precheck
        self._sources: dict[int, tuple[int, Source]] = {}
        """By target: the round that the source was opened for, and the source. The last one was used last."""
        self._held: list[int] = []
        self._items: dict[int, tuple[int, bytes]] = {}
        self._planned_items: dict[int, bytes] = {}
        self._owners_wanted = worker.owners_wanted
        self._owners: dict[int, TargetOwners] = {}
        self._deltas: dict[frozenset[int], DeltaDetector] = {}

    @cached_property
    def detector(self) -> Detector:
        """The detector of this thread."""
        return self._build()

    @cached_property
    def policy(self) -> Policy:
        """The kinds of content that are opened inside documents."""
        return Policy(archives=self.config.archives, binary=self.config.scan_binary)

    @cached_property
    def maker(self) -> AuthorRedactingMaker:
        """The maker of findings for the run's tenant."""
        return AuthorRedactingMaker(self.detector, self.config)

    @cached_property
    def path_wanted(self) -> Callable[[bytes], bool]:
        """A test of whether a rule without a regex matches a path. It is cached, because a history repeats paths."""
        return lru_cache(_PATHS_KNOWN_MAX)(lambda path: bool(self.detector.path_findings(path)))

    def follow(self, target: int, number: int, item: bytes = b"") -> None:
        """Note the round that an item of a target belongs to, so that `source` is not that of an earlier round.

        `item` is the item id that the planner saw, which serves if the source cannot be opened any more.
        """
        if item:
            self._planned_items[target] = item
        if number and self._rounds is not None:
            self._rounds.follow(target, number)

    def source(self, target: int) -> Source:
        """The source of a target, opened again for each round. Raises the errors of opening it.

        Opening another source may close this one, except within `holding`.
        """
        number = self._round(target)
        known = self._sources.get(target)
        if known is not None and known[0] == number:
            self._sources[target] = self._sources.pop(target)
            return known[1]
        self.close_ended()
        self._close(target)
        for oldest in [one for one in self._sources if one not in self._held][: 1 - SOURCES_OPEN_MAX]:
            self._close(oldest)
        source = selected(self._open(self.config.targets[target]), self.selection)
        if self.observer is not UNOBSERVED and isinstance(source, Observable):
            source.observe(self.observer)
        self._sources[target] = (number, source)
        return source

    @contextmanager
    def holding(self, target: int) -> Iterator[None]:
        """Keep the source of a target open during the block, while this thread also works on other targets."""
        self._held.append(target)
        try:
            yield
        finally:
            self._held.remove(target)

    def close_ended(self) -> None:
        """Close the sources of the targets and rounds that have ended. It is cheap enough for an idle worker's loop."""
        rounds = self._rounds
        for target, (number, _) in list(self._sources.items()):
            over = rounds is not None and (number != rounds.current(target) or not rounds.running(target))
            if (over or self._ended(target)) and target not in self._held:
                self._close(target)

    def _close(self, target: int) -> None:
        self._owners.pop(target, None)
        if (known := self._sources.pop(target, None)) is None:
            return
        if release := getattr(self._open, "release", None):
            release(target, known[1])
        else:
            close_source(known[1])

    def _round(self, target: int) -> int:
        return 0 if self._rounds is None else self._rounds.current(target)

    def delta(self, again: frozenset[int]) -> DeltaDetector:
        """The detector for content that was scanned before, and that only the rules in `again` have yet to see."""
        from gossip.engine.detect.delta import DeltaDetector

        if again not in self._deltas:
            self._deltas[again] = DeltaDetector(self.detector, lambda: self._precheck(again), again)
        return self._deltas[again]

    def history(self, target: int) -> HistorySource:
        """The source of a target that has a history."""
        return cast("HistorySource", self.source(target))

    def item(self, target: int) -> bytes:
        """The item id of a target. Raises the errors of opening its source, unless a planner has given the id."""
        number = self._round(target)
        if target not in self._items or self._items[target][0] != number:
            try:
                source = self.source(target)
            except (GossipError, OSError):
                if target not in self._planned_items:
                    raise
                return self._planned_items[target]
            own = item_of(source.connector, source.instance)
            self._items[target] = number, self.config.targets[target].kept_item(own)
        return self._items[target][1]

    def name(self, target: int) -> str:
        """The name that the user gave a target."""
        return self.config.targets[target].name

    def records(self, target: int) -> Records:
        """The builder of a target's ledger rows."""
        from gossip.engine.incremental.records import Records

        return Records(self.name(target), self.item(target))

    def owners(self, target: int, head: Head | None = None) -> TargetOwners:
        """The code owners of a target. They are kept while its source is open, and read again from a given `head`."""
        from gossip.operators.owners import TargetOwners

        try:
            source = self.source(target)
        except (GossipError, OSError):  # the plan reports this
            return TargetOwners(self.name(target), None, self.maker, head)
        if head is not None or target not in self._owners:
            self._owners[target] = TargetOwners(self.name(target), source, self.maker, head)
        return self._owners[target]

    def finding(self, target: int, redacted: RedactedMatch, place: Place) -> Finding | None:
        """The finding for a match at a place in a target, or None if it is rejected there."""
        finding = self.maker.finding(redacted, place, self.name(target), self.item(target))
        if finding is not None and self._owners_wanted.is_set():
            finding = finding._replace(owners=self.owners(target).of(finding.path))
        if finding is not None and (finding.commit or self.config.targets[target].kind == HOST_CONTENT):
            with suppress(GossipError, OSError):  # a repository that has vanished since still has its findings
                source = self.source(target)
                if hasattr(source, "web_link") and (link := cast("HostedSource", source).web_link(finding)):
                    return finding._replace(link=link)
        return finding

    def path_findings(self, target: int, path: bytes, object_id: str, place: Place | None = None) -> list[Finding]:
        """The findings of rules without a regex for a document at a path."""
        found = []
        for rule, pending in self.detector.path_findings(path):
            redacted = self.maker.redacted_path(rule, path, object_id, pending)
            finding = self.finding(target, redacted, place or Place(path))
            if finding is not None:
                found.append(finding)
        return found
