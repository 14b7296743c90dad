"""Retracts findings in targets of which a scan reads only a part: the chosen tags, or the issues and the recent logs.

A complete scan of such a target says nothing about its other content. So a retraction lists the occurrences that it
keeps, and a later scan that reads some of them writes the retraction again with a shorter list.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from gossip.engine.incremental.policies import Standing
from gossip.schemas.ledger import Event
from gossip.schemas.tables import KIND_FOUND, KIND_RESTORED, KIND_RETRACTED
from gossip.schemas.units import HOST_DOWNLOAD, HOST_TEXTS, IMAGE_BLOB

PARTIAL_UNITS = frozenset({IMAGE_BLOB, HOST_TEXTS, HOST_DOWNLOAD})
"""The unit kinds of images and of a repository's other content. Their heads have the method `covers`."""
PARTIAL_COLUMNS = (
    "seq", "ordinal", "kind", "policy_hash", "rule_fingerprint", "rule_id", "occurrence_id", "unit_id", "tags",
)  # fmt: skip

Outdated = dict[tuple[str, str], dict[str, tuple[str, str]]]
"""The rule id and the unit of occurrences, by policy and rule fingerprint, and then by occurrence id."""


def outdated_occurrences(rows: Iterable[tuple[Any, ...]], stands: Standing) -> Outdated:
    """Return the occurrences of earlier rules or options that are not retracted yet. `rows` has PARTIAL_COLUMNS."""
    found: Outdated = defaultdict(dict)
    left: Outdated = defaultdict(dict)
    for _, _, kind, policy, fingerprint, rule, occurrence, unit, kept in sorted(rows, key=lambda row: row[:2]):
        key = policy, fingerprint
        if kind == KIND_FOUND:
            found[key][occurrence] = left[key][occurrence] = rule, unit
        elif kind == KIND_RESTORED:
            left[key] = dict(found[key])
        elif kind == KIND_RETRACTED:
            left[key] = {name: found[key][name] for name in kept or ()}
    return {key: occurrences for key, occurrences in left.items() if occurrences and not stands.holds(*key)}


def retractions(outdated: Outdated, rescanned: Callable[[str, str], bool]) -> Iterator[tuple[str, Event]]:
    """Yield events with their policies. They retract the occurrences for whose id and unit `rescanned` is true."""
    for (policy, fingerprint), occurrences in sorted(outdated.items()):
        kept = tuple(sorted(name for name, (_, unit) in occurrences.items() if not rescanned(name, unit)))
        if len(kept) < len(occurrences):
            rule, _ = min(occurrences.values())
            yield policy, Event("retracted", rule_id=rule, rule_fingerprint=fingerprint, tags=kept)
