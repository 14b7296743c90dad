"""Which secrets are asked about, and by whose check: one candidate a secret, for all its findings and places."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.report.listing import commit_time
from gossip.engine.live.form import check_of
from gossip.schemas.finding import LEVELS, Level, level_of
from gossip.schemas.live import SecretPlace

if TYPE_CHECKING:
    from gossip.engine.live.model import Check
    from gossip.engine.rules.model import RuleSet
    from gossip.schemas.finding import Finding

NO_CHECK, BELOW_LEVEL, NOT_VALID = "no-check", "below-level", "invalid-or-expired"
"""Why a secret is left out."""
_DAY_CHARS = 10


class RuleCheck(NamedTuple):
    """A rule that has a check."""

    rule_id: str
    check: Check
    built_in: bool
    """The check is that of the built-in rule, unchanged: its hosts need nobody's word."""


@dataclass(frozen=True, eq=False)
class Candidate:
    """One secret, and who asks about it."""

    secret_hash: str
    by: RuleCheck
    places: tuple[SecretPlace, ...]
    rivalled: bool
    """A rule with another check is as sure of it."""

    @property
    def check(self) -> Check:
        """How it is asked about."""
        return self.by.check


def checks_by_rule(rules: RuleSet, built_in: RuleSet) -> dict[str, RuleCheck]:
    """The rules that have a check, by every id that their findings may have."""
    own = {rule.id: rule.live for rule in built_in.rules}
    return {
        name: RuleCheck(rule.id, check_of(rule.live), own.get(rule.id) == rule.live)
        for rule in rules.rules
        if rule.live
        for name in (*rule.formerly, rule.id)
    }


def place_of(finding: Finding) -> SecretPlace:
    """The place of a finding of the scan under way."""
    return SecretPlace(**{name: getattr(finding, name) for name in SecretPlace._fields if name in finding._fields})


def candidates_of(
    places: Iterable[SecretPlace], checks: Mapping[str, RuleCheck], level: Level, now: datetime
) -> tuple[list[Candidate], Counter[str]]:
    """The candidates about some places, and how many of their secrets are left out, by cause."""
    by_secret: defaultdict[str, list[SecretPlace]] = defaultdict(list)
    for place in places:
        by_secret[place.secret_hash].append(place)
    candidates, left_out = [], Counter[str]()
    for secret_hash, all_places in by_secret.items():
        checked = [place for place in all_places if place.rule_id in checks]
        sound = [place for place in checked if place.validation != "invalid" and not _has_expired(place, now)]
        surest = max((place.confidence for place in sound), default=0)
        if not sound or LEVELS.index(level_of(surest)) > LEVELS.index(level):
            left_out[BELOW_LEVEL if sound else NOT_VALID if checked else NO_CHECK] += 1
            continue
        # The wrong provider must not get it: only the surest rule asks.
        first, *others = sorted({checks[place.rule_id].rule_id for place in sound if place.confidence == surest})
        by = checks[first]
        own = tuple(place for place in sound if checks[place.rule_id].check.digest == by.check.digest)
        rivalled = any(checks[other].check.digest != by.check.digest for other in others)
        candidates.append(Candidate(secret_hash, by, own, rivalled))
    return candidates, left_out


def _has_expired(place: SecretPlace, now: datetime) -> bool:
    """Whether the secret itself says that its time is over. A day without a time may end late, and in any zone."""
    text = dict(place.facts).get("expires", "")
    end = commit_time(text)
    return end is not None and now - end > timedelta(days=2 if len(text) == _DAY_CHARS else 0)
