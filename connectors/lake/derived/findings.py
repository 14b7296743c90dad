"""Computes the rows of `findings` or `secrets` that new events affect, by running the view on those secrets' events."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

import pyarrow as pa
import pyarrow.compute as pc

from gossip.connectors.lake.connection import view_rows
from gossip.connectors.lake.derived.selection import among, distinct, narrowed
from gossip.schemas.tables import FORMER_ID, KIND_FOUND, LIVENESS, OCCURRENCES, TARGET_CHANGES, TRIAGE

if TYPE_CHECKING:
    from gossip.connectors.lake.derived.changes import Changes

PORTION_ROWS = 200_000
"""Targets are computed in portions of about this many events, which bounds the memory of a rebuild."""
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


def changed_rows(view: str, changes: Changes, stored: Any | None, *, expired: bool) -> Iterator[Any]:
    """Yield `pyarrow.Table`s of the rows to write. `stored` is the dataset of the table, or None in a rebuild."""
    scope = _scope(changes, stored, expired=expired)
    if not (targets := scope.whole | scope.targets):
        return
    events = narrowed(changes.whole(OCCURRENCES), among("target_id", targets))
    portions = list(_portions(events, targets))
    for some in portions:
        own = narrowed(events, among("target_id", some)) if len(portions) > 1 else events
        rows = occurrence_rows(own, Scope(scope.whole & some, some - scope.whole, scope.names))
        if KIND_FOUND not in distinct(rows, "kind"):
            continue
        conditions = {
            TRIAGE: among("finding_id", distinct(rows, "finding_id") | distinct(rows, FORMER_ID)),
            LIVENESS: among("secret_hash", distinct(rows, "secret_hash")),
            TARGET_CHANGES: among("target_id", some),
        }
        others = {name: changes.whole(name).to_table(filter=condition) for name, condition in conditions.items()}
        yield view_rows(view, {OCCURRENCES: rows, **others})


def occurrence_rows(events: Any, scope: Scope) -> Any:
    """Return a `pyarrow.Table` of all rows in a dataset of `occurrences` that the secrets of a scope depend on."""
    condition = among("target_id", scope.whole)
    if scope.targets:
        inside = among("target_id", scope.targets)
        names = _related(events.to_table(_NAMES, inside & (pc.field("kind") == KIND_FOUND)), scope.names)
        condition |= inside & (among("finding_id", names) | pc.field("finding_id").is_null())
        events = narrowed(events, condition)
    return events.to_table(filter=condition)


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
