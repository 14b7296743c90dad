"""Attribution: finding the commit and path that introduced each match in a history, and making findings of them.

A `Collector` gathers a target's commits and matches, `walk_batch` searches the commits for the blobs that matched, and
`resolved` joins both. Nothing here needs a dataflow; `attribute.py` wraps it in Bytewax steps.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from gossip.engine.findings import display_path
from gossip.engine.incremental.records import missing_in, placed_record
from gossip.operators.worker import Tools, Worker
from gossip.schemas.errors import GossipError
from gossip.schemas.finding import Finding
from gossip.schemas.ledger import UnitRecord
from gossip.schemas.observer import ATTRIBUTE
from gossip.schemas.results import Mark, Result, UnitResult, blob_in, ending
from gossip.schemas.selection import OVERSIZED
from gossip.schemas.summary import Loss, Skipped, Totals
from gossip.schemas.units import BlobPlace, HistoryUnit, PlanReport, RedactedMatch, WalkBatch, WalkResult, WalkUnit

MATCHES_PER_RESULT = 256
WANTED_PER_HISTORY = 64
"""Most wanted blobs that are sent for each history unit. With more, several units share one copy of the set."""
BATCHES_PER_WORKER = 3
"""Fewest walk batches for each worker, if there are enough units, so that all workers end at about the same time."""

Incoming = HistoryUnit | PlanReport | UnitResult


class UnitMatches(NamedTuple):
    """The matches of one unit, its ledger record and its losses in blobs, while they wait for attribution."""

    matches: list[RedactedMatch]
    record: UnitRecord | None
    losses: tuple[Loss, ...] = ()


@dataclass(frozen=True, slots=True)
class Gathered:
    """All matches of a target."""

    plan: PlanReport
    units: tuple[UnitMatches, ...]
    complete: bool
    """Whether all of the target's content was scanned."""
    batches: int
    """The number of walk results that will follow."""
    skipped: tuple[tuple[str, Skipped], ...] = ()
    """The left-out blobs that the summary names, each with its reason."""

    @property
    def target(self) -> int:
        """The target's index."""
        return self.plan.target


class HistoryEnd(UnitResult):
    """The last result of a history in a scan without a state."""


class Collector:
    """Holds the history units and the matches of one target until its last unit has been scanned."""

    def __init__(self) -> None:
        self.plan: PlanReport | None = None
        self.units = 0
        self._histories: list[HistoryUnit] = []
        self._matches: list[UnitMatches] = []
        self._skipped = Totals()
        self._lost = False

    def add(self, item: Incoming) -> None:
        """Take one item of the target. Items may come in any order."""
        if isinstance(item, HistoryUnit):
            self._histories.append(item)
        elif isinstance(item, PlanReport):
            self.plan = item
            self._lost = self._lost or missing_in(item.losses) is None
        else:
            self.units += item.totals.units
            failed = item.record is None or item.record.outcome == "failed_retryable"
            self._lost = self._lost or (bool(item.losses) and failed)
            if item.pathless and item.totals.skipped_named:
                self._skipped.add(item.totals)
            losses = tuple(filter(item.waits, item.losses))
            if item.redacted_matches or losses:
                self._matches.append(UnitMatches(item.redacted_matches, item.record, losses))

    @property
    def empty(self) -> bool:
        """Whether nothing has arrived."""
        return self.plan is None and not self.units and not self._histories

    @property
    def full(self) -> bool:
        """Whether the plan's report and everything that it counts have arrived."""
        return self.plan is not None and self.units >= self.plan.units and len(self._histories) >= self.plan.histories

    def gathered(self, workers: int = 1) -> tuple[Gathered, list[WalkBatch]]:
        """The matches of a full collector, and the walks that find their commits."""
        assert self.plan is not None, "every plan ends with a report"
        skipped = tuple((reason, one) for reason in self._skipped.skipped_named for one in self._skipped.named(reason))
        wanted = _needed(self._matches) | _blobs(one.where for _, one in skipped)
        walks = [replace(walk, round=self.plan.round) for walk in batches(self._histories, wanted, workers)]
        return Gathered(self.plan, tuple(self._matches), not self._lost, len(walks), skipped), walks


def _needed(units: Sequence[UnitMatches]) -> frozenset[bytes]:
    """The raw ids of the blobs that have a match or a loss."""
    matched = frozenset(bytes.fromhex(match.object_id) for unit in units for match in unit.matches)
    return matched | _blobs(loss.where for unit in units for loss in unit.losses)


def _blobs(locations: Iterable[str]) -> frozenset[bytes]:
    return frozenset(bytes.fromhex(blob_in(where)) for where in locations)


def batches(histories: list[HistoryUnit], wanted: frozenset[bytes], workers: int) -> list[WalkBatch]:
    """The history units in order, in batches: large ones if many blobs are wanted, but enough for all workers."""
    size = max(min(-(-len(wanted) // WANTED_PER_HISTORY), len(histories) // (BATCHES_PER_WORKER * workers)), 1)
    return [WalkBatch(tuple(histories[at : at + size]), wanted) for at in range(0, len(histories), size)]


def walk_ahead(worker: Worker, history: HistoryUnit) -> HistoryUnit:
    """The history unit with the blobs that its commits introduce, which can be found before content is scanned."""
    with worker.observer.phase(ATTRIBUTE):
        try:
            return worker.tools.history(history.target).ahead(history)
        except (GossipError, OSError):
            return history  # `walk_batch` meets the same error and reports it


def walk_batch(tools: Tools, batch: WalkBatch) -> WalkResult:
    """The places of the wanted blobs in some history units of one target. A unit that cannot be read is a loss."""
    tools.follow(batch.histories[0].target, batch.round)
    with tools.observer.phase(ATTRIBUTE):
        wanted = tools.path_wanted if tools.detector.path_rules else None
        results = [_walked(tools, WalkUnit(history, batch.wanted), wanted) for history in batch.histories]
    if len(results) == 1:
        return results[0]
    return WalkResult(
        results[0].target,
        tuple(place for result in results for place in result.places),
        tuple(loss for result in results for loss in result.losses),
        tuple(place for result in results for place in result.path_only),
    )


def _walked(tools: Tools, unit: WalkUnit, path_wanted: Callable[[bytes], bool] | None) -> WalkResult:
    target = unit.history.target
    try:
        walk = tools.history(target).walk(unit, path_wanted)
    except (GossipError, OSError) as err:
        return _lost_walk(tools, target, err)
    # Places travel to another process, which a secret in an author's name must not.
    return replace(walk, places=_safe(tools, walk.places), path_only=_safe(tools, walk.path_only))


def _lost_walk(tools: Tools, target: int, err: Exception) -> WalkResult:
    return WalkResult(target, (), (Loss("unreadable", f"{tools.name(target)}: history", str(err)),))


def _safe(tools: Tools, places: tuple[BlobPlace, ...]) -> tuple[BlobPlace, ...]:
    return tuple(BlobPlace(blob, order, tools.maker.safe(place)) for blob, order, place in places)


def resolved(worker: Worker, gathered: Gathered, walks: list[WalkResult]) -> Iterator[Result | Mark]:
    """The findings of a history. An incremental scan also gets the ledger's records and marks."""
    worker.tools.follow(gathered.target, gathered.plan.round, gathered.plan.item)
    with worker.observer.phase(ATTRIBUTE):
        walks = [*walks, _walked_beyond(worker.tools, gathered, walks)]
    if not worker.incremental:
        return worker.observer.iterated(ATTRIBUTE, resolve)(worker.tools, gathered, walks)
    with worker.observer.phase(ATTRIBUTE):
        return iter(resolve_units(worker.tools, gathered, walks))


def _walked_beyond(tools: Tools, gathered: Gathered, walks: list[WalkResult]) -> WalkResult:
    """The unreachable places of the wanted blobs that the walks did not find.

    Skipped blobs alone are not worth the search, unless the user's size limit has skipped them.
    """
    placed = {place.blob for walk in walks for place in walk.places}
    oversized = _blobs(one.where for reason, one in gathered.skipped if reason == OVERSIZED)
    rest = (_needed(gathered.units) | oversized) - placed
    if not rest or tools.config.reachable_only:
        return WalkResult(gathered.target, ())
    rest |= _blobs(one.where for _, one in gathered.skipped) - placed
    try:
        return WalkResult(gathered.target, tuple(tools.history(gathered.target).places_beyond(rest)))
    except (GossipError, OSError) as err:
        return _lost_walk(tools, gathered.target, err)


def resolve(tools: Tools, gathered: Gathered, walks: list[WalkResult]) -> Iterator[UnitResult]:
    """The findings of a history, oldest first, in parts that can be written before the later ones are made."""
    before = tools.detector.suppressed.copy()
    places = _places(tools, gathered, walks)
    matches = [match for unit in gathered.units for match in unit.matches if match.object_id in places]
    matches.sort(key=lambda match: places[match.object_id][0].order)
    for at in range(0, len(matches), MATCHES_PER_RESULT):
        found = [_placed(tools, gathered.target, match, places) for match in matches[at : at + MATCHES_PER_RESULT]]
        yield UnitResult(gathered.target, [finding for finding in found if finding is not None])
    result = _of_walks(tools, gathered, walks, places)
    result.losses += (_named(loss, places) for unit in gathered.units for loss in unit.losses)
    result.totals.suppressed = tools.detector.suppressed - before
    yield HistoryEnd(result.target, result.findings, result.losses, result.totals)


def resolve_units(tools: Tools, gathered: Gathered, walks: list[WalkResult]) -> list[Result | Mark]:
    """Results to commit: one for each unit, one for the history, and a mark if the whole target was covered."""
    before = tools.detector.suppressed.copy()
    places = _places(tools, gathered, walks)
    results: list[Result | Mark] = []

    def age(match: RedactedMatch) -> tuple[bool, tuple[int, bytes]]:
        own = places.get(match.object_id)
        return (own[0].place.unreachable, own[0].order) if own else (True, (0, b""))

    # Oldest first, because the commit step calls the first occurrence of a secret that it gets the first one.
    for unit in sorted(gathered.units, key=lambda unit: sorted(map(age, unit.matches))[:1]):
        found = [_placed(tools, gathered.target, match, places) for match in sorted(unit.matches, key=age)]
        result = UnitResult(gathered.target, [finding for finding in found if finding is not None])
        result.losses = [_named(loss, places) for loss in unit.losses]
        if unit.record is not None:
            named = dict(zip(unit.losses, result.losses, strict=True))
            result.findings = unit.record.findings + result.findings
            # A later commit may bring the same blobs, and so the same unit, to a path that does not lower them.
            all_placed = all(one is not None and not (one.unreachable or one.lowered) for one in found)
            result.record = placed_record(unit.record, result, gathered.plan.reach, all_placed=all_placed)
            result.record.losses = [named.get(loss, loss) for loss in unit.record.losses]
        results.append(result)
    plan = gathered.plan
    history = _of_walks(tools, gathered, walks, places)
    history.totals.suppressed = tools.detector.suppressed - before
    results.append(history)
    missing = missing_in([*plan.losses, *history.losses])
    if plan.histories:
        history.record = tools.records(plan.target).walk(plan, history, missing)
    if gathered.complete and missing is not None and (plan.reached or missing):
        return results + ending(plan, tools.records(plan.target).covered(plan, missing))
    return results + ending(plan)


def _places(tools: Tools, gathered: Gathered, walks: list[WalkResult]) -> dict[str, list[BlobPlace]]:
    """The places of each wanted blob, earliest first."""
    places: dict[str, list[BlobPlace]] = {}
    for walk in walks:
        for place in walk.places:
            places.setdefault(place.blob.hex(), []).append(place)
    for found in places.values():
        found.sort(key=lambda place: place.order)
    objects = [match.object_id for unit in gathered.units for match in unit.matches]
    tools.detector.suppressed["unreachable"] += sum(name not in places for name in objects)
    return places


def _named(loss: Loss, places: dict[str, list[BlobPlace]]) -> Loss:
    return replace(loss, where=_with_path(loss.where, places))


def _with_path(where: str, places: dict[str, list[BlobPlace]]) -> str:
    """A location such as `ID!member` as `path!member (ID)`, with the blob's first path; unchanged if it has none."""
    blob = blob_in(where)
    path = places[blob][0].place.path if blob in places else b""
    return f"{display_path(path)}{where[len(blob) :]} ({blob})" if path else where


def _placed(tools: Tools, target: int, match: RedactedMatch, places: dict[str, list[BlobPlace]]) -> Finding | None:
    """The finding at the first place of the match's blob that no rule or allowlist rejects.

    A place that makes it `low` is taken only if all do, so that a copy in a test does not hide a file of settings.
    """
    first = None
    for place in places.get(match.object_id, ()):
        finding = tools.finding(target, match, place.place)
        if finding is not None and not finding.lowered:
            return finding
        first = first or finding
    return first


def _of_walks(
    tools: Tools, gathered: Gathered, walks: list[WalkResult], places: dict[str, list[BlobPlace]]
) -> UnitResult:
    """The findings of rules that match paths alone, the losses of the walks, and the names of left-out blobs."""
    target = gathered.target
    first: dict[tuple[bytes, bytes], BlobPlace] = {}
    for place in sorted((p for walk in walks for p in walk.path_only), key=lambda place: place.order):
        first.setdefault((place.blob, place.place.path), place)
    result = UnitResult(target)
    for place in first.values():
        result.findings += tools.path_findings(target, place.place.path, place.blob.hex(), place.place)
    for reason, one in gathered.skipped:
        result.totals.name_skipped(reason, _with_path(one.where, places), one.detail)
    # Every walk whose commits touch a missing object reports it.
    result.losses = sorted({(x.kind, x.where): x for w in walks for x in w.losses}.values(), key=lambda x: x.where)
    return result
