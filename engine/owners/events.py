"""Decides which paths give a finding its owners, and which `owned` events bring the lake up to date."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from gossip.schemas.ledger import Event
from gossip.schemas.protocols import Head, Seen
from gossip.schemas.tables import KIND_ABSENT, KIND_OWNED, KIND_PRESENT

OWNED_COLUMNS = ("kind", "seq", "ordinal", "finding_id", "tags")


def paths_by_finding(head: Head, seen: Iterable[Seen], events: Iterable[Event]) -> dict[str, set[str]]:
    """Return the current paths of each finding, or all its former ones if it has none.

    `events` are those of this scan. Retracted occurrences count only if the finding has no others.
    """
    presence = (event for event in events if event.kind in (KIND_PRESENT, KIND_ABSENT))
    changes = {event.occurrence_id: (event.kind == KIND_PRESENT, event.path) for event in presence}
    paths_of = getattr(getattr(head, "current_files", None), "paths_of", None)
    ranked: dict[str, dict[tuple[bool, bool], set[str]]] = {}
    for one in seen:
        present, path = changes.get(one.occurrence_id, (one.present, one.value_path))
        # A blob keeps the path at which it was first found, although it may have been moved or copied since.
        current = paths_of(one.object_id) if present and paths_of and one.object_id and one.end > one.start else ()
        paths = ranked.setdefault(one.finding_id, {}).setdefault((one.retracted, not present), set())
        paths.update(current or [path or one.path])
    return {finding: paths[min(paths)] for finding, paths in ranked.items()}


def owned_events(owners: Mapping[str, tuple[str, ...]], rows: Iterable[tuple[Any, ...]]) -> list[Event]:
    """Return an event for each finding whose `owners` are not the stored ones. `rows` have the OWNED_COLUMNS."""
    earlier = sorted((row for row in rows if row[0] == KIND_OWNED), key=lambda row: row[1:3])
    stored = {finding: tuple(names or ()) for *_, finding, names in earlier}
    return [
        Event("owned", finding_id=finding, tags=owners.get(finding, ()))
        for finding in sorted({*owners, *stored})
        if owners.get(finding, ()) != stored.get(finding, ())
    ]
