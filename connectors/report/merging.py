"""Chooses the rule, the level and the place under which a secret with several occurrences is shown."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.connectors.report.today import UNCOMMITTED, commit_time
from gossip.schemas.finding import EXPIRES, has_format
from gossip.schemas.live import RANKS
from gossip.schemas.roles import ROLE_RANKS

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import datetime

    from gossip.schemas.finding import Finding

_OF_THE_SECRET = (
    "finding_id", "rule_id", "rule_fingerprint", "description", "tags", "validation", "confidence", "level", "liveness",
)  # fmt: skip


def merged(occurrences: Sequence[Finding]) -> Finding:
    """Return the occurrence with the most specific rule, with the highest level and the most urgent verdict of all."""
    best = min(
        occurrences, key=lambda one: (not has_format(one.tags), "generic" in one.tags, -one.confidence, _age(one))
    )
    surest = max(occurrences, key=lambda one: one.confidence)
    verdicts = (one.liveness for one in occurrences if one.liveness)
    verdict = min(verdicts, key=lambda said: RANKS[said.live], default=None)
    return best._replace(confidence=surest.confidence, level=surest.level, liveness=verdict)


def shown_at(secret: Finding, place: Finding) -> Finding:
    """Return an occurrence with the rule, the level, the verdict and the expiry of its `merged` secret."""
    facts = dict(place.facts) | {name: text for name, text in secret.facts if name == EXPIRES}
    return place._replace(facts=tuple(facts.items()), **{name: getattr(secret, name) for name in _OF_THE_SECRET})


def best_place(occurrences: Sequence[Finding], current: Sequence[Finding] = ()) -> Finding:
    """Return the place with the best role: one of the `current` places if there are any, and else the earliest."""
    if current:
        return min(current, key=lambda one: ROLE_RANKS[one.role])
    return min(occurrences, key=lambda one: (one.unreachable, ROLE_RANKS[one.role], _age(one)))


def _age(finding: Finding) -> tuple[datetime, tuple[object, ...]]:
    return commit_time(finding.date) or UNCOMMITTED, finding.sort_key()
