"""Making findings of the redacted matches in a history, once the walks have said where their blobs lie."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from gossip.engine.incremental.order import ending
from gossip.engine.incremental.records import missing_in, placed_record
from gossip.operators.worker import Tools
from gossip.schemas.finding import Finding
from gossip.schemas.ledger import UnitRecord
from gossip.schemas.results import Mark, Result, UnitResult
from gossip.schemas.units import BlobPlace, PlanReport, RedactedMatch, WalkResult

REDACTED_MATCHES_PER_RESULT = 256


class Sighted(NamedTuple):
    """The redacted matches of one unit, and its record, until they are placed."""

    redacted_matches: list[RedactedMatch]
    record: UnitRecord | None


@dataclass(frozen=True, slots=True)
class Gathered:
    """Every redacted match of a target, and how many walk results will follow."""

    plan: PlanReport
    units: tuple[Sighted, ...]
    complete: bool
    """Whether all of the target's content was scanned."""
    batches: int
    """How many walks were sent out."""

    @property
    def target(self) -> int:
        """The target's index."""
        return self.plan.target


def resolve(tools: Tools, gathered: Gathered, walks: list[WalkResult]) -> Iterator[UnitResult]:
    """Findings at the first place that no rule or allowlist rejects, the oldest first, in parts: the first ones can be
    written before the last ones are made.
    """
    before = tools.detector.suppressed.copy()
    places = _places(tools, gathered, walks)
    redacted_matches = [
        redacted for unit in gathered.units for redacted in unit.redacted_matches if redacted.object_id in places
    ]
    redacted_matches.sort(key=lambda redacted: places[redacted.object_id][0].order)
    for at in range(0, len(redacted_matches), REDACTED_MATCHES_PER_RESULT):
        found = [
            _placed(tools, gathered.target, each, places)
            for each in redacted_matches[at : at + REDACTED_MATCHES_PER_RESULT]
        ]
        yield UnitResult(gathered.target, [finding for finding in found if finding is not None])
    result = _of_walks(tools, gathered.target, walks)
    result.totals.suppressed = tools.detector.suppressed - before
    yield result


def resolve_units(tools: Tools, gathered: Gathered, walks: list[WalkResult]) -> list[Result | Mark]:
    """The same for an incremental scan: a result for every unit, one for the history, and one that says that the target
    is complete, if it is.
    """
    before = tools.detector.suppressed.copy()
    places = _places(tools, gathered, walks)
    results: list[Result | Mark] = []
    for unit in gathered.units:
        found = [_placed(tools, gathered.target, redacted, places) for redacted in unit.redacted_matches]
        result = UnitResult(gathered.target, [finding for finding in found if finding is not None])
        if unit.record is not None:
            result.findings = unit.record.findings + result.findings
            permanent = all(finding is not None and not finding.unreachable for finding in found)
            result.record = placed_record(unit.record, result, gathered.plan.reach, all_placed=permanent)
        results.append(result)
    plan = gathered.plan
    history = _of_walks(tools, gathered.target, walks)
    history.totals.suppressed = tools.detector.suppressed - before
    results.append(history)
    missing = missing_in([*plan.losses, *history.losses])
    if plan.histories:
        history.record = tools.records(plan.target).walk(plan, history, missing)
    if gathered.complete and missing is not None and (plan.reached or missing):
        return results + ending(plan, tools.records(plan.target).covered(plan, missing))
    return results + ending(plan)


def _places(tools: Tools, gathered: Gathered, walks: list[WalkResult]) -> dict[str, list[BlobPlace]]:
    """Places of every blob with a match, by its id, earliest first; where no ref leads to it, the unreachable ones."""
    places: dict[str, list[BlobPlace]] = {}
    for walk in walks:
        for place in walk.places:
            places.setdefault(place.blob.hex(), []).append(place)
    for found in places.values():
        found.sort(key=lambda place: place.order)
    objects = [redacted.object_id for unit in gathered.units for redacted in unit.redacted_matches]
    rest = frozenset(bytes.fromhex(name) for name in objects if name not in places)
    if rest and not tools.config.reachable_only:
        for place in tools.history(gathered.target).places_beyond(rest):
            places.setdefault(place.blob.hex(), []).append(place)
    tools.detector.suppressed["unreachable"] += sum(name not in places for name in objects)
    return places


def _placed(tools: Tools, target: int, redacted: RedactedMatch, places: dict[str, list[BlobPlace]]) -> Finding | None:
    for place in places.get(redacted.object_id, ()):
        finding = tools.maker.finding(redacted, place.place, tools.name(target), tools.item(target))
        if finding is not None:
            return finding
    return None


def _of_walks(tools: Tools, target: int, walks: list[WalkResult]) -> UnitResult:
    """What rules without a regex say of paths, and what the walks missed."""
    result = UnitResult(target, _by_path(tools, target, walks))
    # A missing object is met by every walk whose commits change it.
    result.losses = sorted({(x.kind, x.where): x for w in walks for x in w.losses}.values(), key=lambda x: x.where)
    return result


def _by_path(tools: Tools, target: int, walks: list[WalkResult]) -> list[Finding]:
    first: dict[tuple[bytes, bytes], BlobPlace] = {}
    for place in sorted((p for walk in walks for p in walk.path_only), key=lambda place: place.order):
        first.setdefault((place.blob, place.place.path), place)
    found: list[Finding] = []
    for place in first.values():
        found.extend(tools.path_findings(target, place.place.path, place.blob.hex(), place.place))
    return found
