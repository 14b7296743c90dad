"""Lets the members of a family of forks scan their common blobs once. Units keep their ids and ledger rows."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from typing import TypeVar, cast

from gossip.operators.content import scan_unit
from gossip.operators.worker import Worker
from gossip.schemas.errors import GossipError
from gossip.schemas.forks import FamilySource, Reduced, ScannedBlobs
from gossip.schemas.results import UnitResult
from gossip.schemas.units import ScanUnit

X = TypeVar("X")


def reduced_plan(worker: Worker, plan: Iterator[X], kinds: tuple[str, ...]) -> Iterator[X | ScanUnit]:
    """Yield a plan whose units of these kinds lack the blobs in which a relative has found nothing."""
    blobs = None
    for item in plan:
        if isinstance(item, ScanUnit) and item.kind in kinds:
            blobs = blobs or _blobs(worker, item.target)
            yield blobs.reduced(item)
        else:
            yield item


def scan_for_family(worker: Worker, unit: ScanUnit) -> UnitResult:
    """Scan a unit of blobs, and record the result for the target's relatives."""
    payload, skipped = unit.payload if isinstance(unit.payload, Reduced) else (unit.payload, ())
    unit = replace(unit, payload=payload)
    result = scan_unit(worker.tools, unit)
    with suppress(GossipError, OSError):  # a source that cannot be opened is a loss in the result
        _blobs(worker, unit.target).add(unit, result)
    for one in skipped:
        result.totals.skip(*one)
    return result


def _blobs(worker: Worker, target: int) -> ScannedBlobs:
    # A rescan names its rules by their positions, and the policy does not depend on their order.
    policy, rules = worker.scope.partition(" ")[0], worker.tools.detector.rule_set.rules
    scope = " ".join((policy, *(rule.id for rule in rules)))
    return cast("FamilySource", worker.tools.source(target)).scanned_blobs(scope)
