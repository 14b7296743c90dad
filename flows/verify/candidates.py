"""Which secrets are asked about, and by whose check: one candidate a secret, for all its findings and places.

From what the places of a secret have given to the requests that may be made, or to the reason for none.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.report.listing import commit_time
from gossip.engine.live.form import check_of
from gossip.engine.live.model import Request, Unasked
from gossip.engine.live.requests import request_of
from gossip.engine.live.routes import Refused, Route, Routes
from gossip.schemas.finding import LEVELS, Level, level_of
from gossip.schemas.live import SecretPlace

if TYPE_CHECKING:
    from gossip.engine.identity import TenantKey
    from gossip.engine.live.model import Check
    from gossip.engine.rereading import Reading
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


SETS_MAX = 3
"""Of values near one secret, where its places disagree."""


@dataclass(frozen=True, slots=True, repr=False)
class Attempt:
    """One set of values, with the secret, and the servers that are asked in turn."""

    values: Mapping[str, str]
    routes: tuple[Route, ...]
    doubt: str
    """Why it may work although all of them refuse it, as a reason of `unclear`."""


@dataclass(frozen=True, slots=True)
class RequestPlan:
    """A candidate that is ready to be asked, if it has attempts."""

    candidate: Candidate
    attempts: tuple[Attempt, ...] = ()
    held_back: str = ""
    """Why not all, or none, of its sets of values are tried: a reason of `unclear`."""
    endpoint: str = ""
    """The first host that is asked, or would have been."""
    with_key: str = ""
    """Keyed hash of what is sent, by whichever names: the same for both halves of a pair."""


def request_for(check: Check, values: Mapping[str, str], route: Route) -> Request:
    """The request to one server, signed now. Raises Unasked."""
    return request_of(check, values, route.server.name, datetime.now(UTC), route.server.prefix)


def unasked(candidate: Candidate, reason: str, routes: Routes) -> RequestPlan:
    """The request plan of a candidate for which nothing is sent."""
    named = [server.name for server in routes.own(candidate.check)]
    named += [candidate.check.fixed_host, candidate.check.endpoint, candidate.by.rule_id]
    return RequestPlan(candidate, (), reason, next(filter(None, named)))


def request_plan_of(
    candidate: Candidate, readings: Sequence[Reading], routes: Routes, key: TenantKey, homes: Collection[str]
) -> RequestPlan:
    """What can be asked with some readings. `homes`: the servers of the secret's repositories."""
    sets, held_back = _sets_of(readings)
    check, attempts, refused = candidate.check, [], ""
    # Where one place is sure of its values, those that another one only has nearby say nothing.
    doubt = "" if any(reading.sure and not reading.lacking for reading in readings) else "other values"
    for values in sets:
        try:
            found = routes.of(check, values, built_in=candidate.by.built_in)
            request_for(check, values, found[0])
        except Unasked as err:
            held_back, refused = err.reason, err.host if isinstance(err, Refused) else ""
        else:
            proves = routes.proves_revoked(check, found, homes)
            attempts.append(Attempt(values, found, doubt if proves else "other server"))
    if not attempts:
        return RequestPlan(candidate, (), held_back, refused) if refused else unasked(candidate, held_back, routes)
    return RequestPlan(
        candidate, tuple(attempts), held_back, attempts[0].routes[0].server.name, _with_key(attempts, key)
    )


def _sets_of(readings: Sequence[Reading]) -> tuple[list[dict[str, str]], str]:
    """The different sets of values that are tried, sure ones first; and why there are none, or these are not all."""
    whole = sorted((not one.sure, tuple(sorted(one.values.items()))) for one in readings if not one.lacking)
    sets = list(dict.fromkeys(pairs for _, pairs in whole))
    lacking = {one.lacking for one in readings}
    if len(sets) > SETS_MAX or "ambiguous" in lacking:
        return [dict(pairs) for pairs in sets[:SETS_MAX]], "ambiguous"
    return [dict(pairs) for pairs in sets], "" if sets else min(lacking, default="unreadable")


def _with_key(attempts: Sequence[Attempt], key: TenantKey) -> str:
    texts = (text for one in attempts for text in (*sorted(filter(None, one.values.values())), one.doubt))
    return key.check_key(text.encode("utf-8", "surrogateescape") for text in texts).hex()
