"""Computes the rows of `findings` and `secrets` that new events affect, from the events of those secrets alone."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

import pyarrow as pa
import pyarrow.compute as pc

from gossip.connectors.lake.derived.computing import rows_of_views
from gossip.connectors.lake.derived.selection import among, distinct, narrowed
from gossip.schemas.tables import FORMER_ID, KIND_FOUND, LIVENESS, OCCURRENCES, TARGET_CHANGES, TRIAGE

if TYPE_CHECKING:
    from gossip.connectors.lake.derived.changes import Changes

PORTION_ROWS = 100_000
"""The views get about this many events at a time, since they need several times the memory of their input."""
_KEY = ["target_id", "secret_hash"]
_NAMES = ["finding_id", FORMER_ID, "secret_hash"]
_MANY_NEW_ROWS = 100_000
"""With more new occurrences than this, their targets are computed whole."""


@dataclass
class Scope:
    """The secrets to compute: all of the `whole` targets, and in other `targets` those that are named."""

    whole: set[str] = field(default_factory=set)
    targets: set[str] = field(default_factory=set)
    names: set[str] = field(default_factory=set)
    """Hashes of secrets and ids of findings."""

    def add(self, rows: Any, column: str = "secret_hash") -> None:
        """Include the secrets that a column of some rows names, in the targets of those rows."""
        self.targets |= distinct(rows, "target_id")
        self.names |= distinct(rows, column)


def changed_rows(
    views: Sequence[str], changes: Changes, stored: Any | None, *, expired: bool
) -> Iterator[dict[str, Any]]:
    """Yield `pyarrow.Table`s of rows to write, by view. `stored` is the dataset of one table, or None in a rebuild."""
    scope = _scope(changes, stored, expired=expired)
    if not (targets := scope.whole | scope.targets):
        return
    first_time = stored is not None and not scope.whole and _are_new(scope, changes.new(OCCURRENCES), stored)
    events = narrowed((changes.new if first_time else changes.whole)(OCCURRENCES), among("target_id", targets))
    portions = list(_portions(events, targets))
    for some in portions:
        own = narrowed(events, among("target_id", some)) if len(portions) > 1 else events
        for rows in _pieces(_occurrence_rows(own, Scope(scope.whole & some, some - scope.whole, scope.names))):
            conditions = {
                TRIAGE: among("finding_id", distinct(rows, "finding_id") | distinct(rows, FORMER_ID)),
                LIVENESS: among("secret_hash", distinct(rows, "secret_hash")),
                TARGET_CHANGES: among("target_id", some),
            }
            others = {name: changes.whole(name).to_table(filter=test) for name, test in conditions.items()}
            yield rows_of_views(views, {OCCURRENCES: rows, **others})


def _are_new(scope: Scope, new: Any, stored: Any) -> bool:
    """Whether all secrets of a scope were found for the first time, so that no earlier event concerns them."""
    found = new.to_table(_NAMES, pc.field("kind") == KIND_FOUND)
    if scope.names - distinct(found, "finding_id") or distinct(found, FORMER_ID):
        return False
    known = among("target_id", scope.targets) & among("secret_hash", distinct(found, "secret_hash"))
    return not stored.count_rows(known)


def _occurrence_rows(events: Any, scope: Scope) -> Any:
    """Return a `pyarrow.Table` of all rows in a dataset of `occurrences` that the secrets of a scope depend on."""
    condition = among("target_id", scope.whole)
    if scope.targets:
        inside = among("target_id", scope.targets)
        condition |= inside & _about(_related(events.to_table(_NAMES, inside), scope.names))
        events = narrowed(events, condition)
    return events.to_table(filter=condition)


def _about(names: set[str]) -> Any:
    """Return the condition that an event is about one of some findings, or about a whole target."""
    return among("finding_id", names) | pc.field("finding_id").is_null()


def _pieces(rows: Any) -> Iterator[Any]:
    """Split the events of a large target by secret. Yields nothing if they have no secret."""
    secrets = sorted(distinct(rows, "secret_hash"))
    if len(rows) <= PORTION_ROWS:
        yield from [rows] * bool(secrets)
        return
    done: set[str] = set()
    step = len(secrets) * PORTION_ROWS // len(rows) + 1
    for start in range(0, len(secrets), step):
        if names := _related(rows.select(_NAMES), set(secrets[start : start + step]) - done):
            done |= names
            yield rows.filter(_about(names))


def _related(found: Any, names: set[str]) -> set[str]:
    """Return the ids and hashes that are linked to some. A secret has several findings, and a finding earlier forms."""
    known: set[str] = set()
    while new := names - known:
        known |= new
        values = pa.array(new, pa.string())
        first, second, third = (pc.is_in(found[column], values) for column in _NAMES)
        rows = found.filter(pc.or_(pc.or_(first, second), third))
        names = {name for column in _NAMES for name in distinct(rows, column)}
    return known


def _scope(changes: Changes, stored: Any | None, *, expired: bool) -> Scope:
    scope, new = Scope(), changes.new(OCCURRENCES)
    if stored is None or new.count_rows() > _MANY_NEW_ROWS:
        scope.whole.update(_rows_by_target(new))
    else:
        rows = new.to_table(["target_id", "finding_id"])
        scope.add(rows, "finding_id")
        scope.whole |= distinct(rows.filter(rows["finding_id"].is_null()), "target_id")
    if stored is None:
        return scope
    if changes.has_new(TARGET_CHANGES):
        scope.whole.update(_rows_by_target(changes.new(TARGET_CHANGES)))
    if changes.has_new(LIVENESS):
        verified = distinct(changes.new(LIVENESS).to_table(["secret_hash"]), "secret_hash")
        scope.add(stored.to_table(_KEY, among("secret_hash", verified)))
    if changes.has_new(TRIAGE):
        decided = distinct(changes.new(TRIAGE).to_table(["finding_id"]), "finding_id")
        scope.add(stored.to_table(["target_id", "finding_id"], among("finding_id", decided)), "finding_id")
        if rest := decided - scope.names:  # earlier ids, or those of a secret's other findings
            scope.add(changes.whole(OCCURRENCES).to_table(_KEY, among("finding_id", rest) | among(FORMER_ID, rest)))
    if expired:
        scope.add(stored.to_table(_KEY, (pc.field("status") == "accepted") & (pc.field("until") <= datetime.now(UTC))))
    return scope


def _rows_by_target(dataset: Any) -> Counter[str]:
    counts: Counter[str] = Counter()
    for batch in dataset.to_batches(["target_id"]):
        counts.update({one["values"]: one["counts"] for one in pc.value_counts(batch["target_id"]).to_pylist()})
    return counts


def _portions(events: Any, targets: set[str]) -> Iterator[set[str]]:
    """Yield sets of targets in the order of their ids."""
    counts = _rows_by_target(events) if len(targets) > 1 else Counter()
    portion: set[str] = set()
    total = 0
    for target in sorted(targets):
        if portion and total + counts[target] > PORTION_ROWS:
            yield portion
            portion, total = set(), 0
        portion.add(target)
        total += counts[target]
    yield portion
