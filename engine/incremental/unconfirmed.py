"""Finds the documents whose findings a change of rules retracts unless they are scanned again."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from gossip.engine.incremental.policies import Standing
from gossip.schemas.finding import LOCATION
from gossip.schemas.tables import KIND_ABSENT, KIND_FOUND, KIND_PRESENT

UNCONFIRMED_COLUMNS = ("seq", "ordinal", "kind", "occurrence_id", "policy_hash", "rule_fingerprint", "path", "facts")


def unconfirmed(rows: Iterable[tuple[Any, ...]], stands: Standing) -> dict[str, str]:
    """Return the paths of the occurrences that are neither valid nor absent, each with the location of one.

    `rows` has the UNCONFIRMED_COLUMNS of a target's occurrences and events.
    """
    places, valid, absent = dict[str, tuple[str, str]](), set[str](), dict[str, bool]()
    for _, _, kind, occurrence, policy, rule, path, facts in sorted(rows, key=lambda row: row[:2]):
        if kind in (KIND_PRESENT, KIND_ABSENT):
            absent[occurrence] = kind == KIND_ABSENT
        elif kind == KIND_FOUND and stands.holds(policy, rule):
            valid.add(occurrence)
        elif kind == KIND_FOUND:
            places[occurrence] = path, dict(text.partition("=")[::2] for text in facts or ()).get(LOCATION, "")
    return dict(place for occurrence, place in places.items() if occurrence not in valid and not absent.get(occurrence))
