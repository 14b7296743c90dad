"""What a change of rules means for earlier findings: those of some rules are retracted, or restored."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any

from gossip.engine.incremental.policies import Standing
from gossip.engine.incremental.records import Records
from gossip.schemas.ledger import KIND_CHANGE, KIND_RULES, Event, UnitRecord
from gossip.schemas.tables import KIND_FOUND, KIND_RESTORED, KIND_RETRACTED

Moment = tuple[int, int]
Events = list[tuple[str, Event]]
"""Each with the policy that it is about."""
RULE_COLUMNS = ("policy_hash", "rule_fingerprint", "rule_id", "kind", "seq", "ordinal")


def change_marks(
    records: Records, stands: Standing, rows: Iterable[tuple[Any, ...]]
) -> tuple[list[UnitRecord], list[UnitRecord]]:
    """The marks of a change of rules: (write first, write when the scan is complete).

    `rows`: RULE_COLUMNS of the target's occurrences and events.
    """
    opened = records.mark(KIND_RULES, stands.policy, stands.previous)

    def marks(events: Events, cause: str) -> Iterator[UnitRecord]:
        for policy in sorted({policy for policy, _ in events}):
            change = records.mark(KIND_CHANGE, policy, cause)
            change.events = [event for under, event in events if under == policy]
            yield change

    opening = [] if stands.opened else [replace(opened, version=stands.regimes[stands.policy].text())]
    now, later = rule_events(rows, stands)
    return [*opening, *marks(now, opened.unit_id)], [*marks(later, f"settled {opened.unit_id}")]


def rule_events(rows: Iterable[tuple[Any, ...]], stands: Standing) -> tuple[Events, Events]:
    """Events that retract or restore findings of other policies: (write now, write when the scan is complete)."""
    found: dict[tuple[str, str], tuple[str, Moment, Moment]] = {}
    """The rule, and when it found something first and last."""
    last_event: dict[tuple[str, str], tuple[Moment, bool]] = {}
    for policy, mark, rule, kind, *when in rows:
        moment = when[0], when[1]
        if kind == KIND_FOUND:
            _, first, last = found.get((policy, mark), (rule, moment, moment))
            found[policy, mark] = rule, min(first, moment), max(last, moment)
        elif kind in (KIND_RETRACTED, KIND_RESTORED):
            event_at = moment, kind == KIND_RETRACTED
            last_event[policy, mark] = max(last_event.get((policy, mark), event_at), event_at)
    now: Events = []
    later: Events = []
    for (policy, mark), (rule, first, last) in sorted(found.items()):
        moment, gone = last_event.get((policy, mark), (first, False))
        holds = stands.holds(policy, mark)
        # A retraction is about what had been found until then.
        if (gone and first < moment) if holds else (not gone or last > moment):
            event = Event("restored" if holds else "retracted", rule_id=rule, rule_fingerprint=mark)
            # What is looked for again holds until it was.
            at_once = holds or stands.settled or not stands.knows(mark)
            (now if at_once else later).append((policy, event))
    return now, later
