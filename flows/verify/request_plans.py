"""From what the places of a secret have given to the requests that may be made, or to the reason for none."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from gossip.engine.live.exchange import Request, Unasked
from gossip.engine.live.requests import request_of
from gossip.engine.live.routes import Refused, Route, Routes

if TYPE_CHECKING:
    from gossip.engine.identity import TenantKey
    from gossip.engine.live.model import Check
    from gossip.engine.rereading import Reading
    from gossip.flows.verify.candidates import Candidate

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
