"""What a run of asking says in the end: a line or a record a secret, the totals, and what can be done.

What `--dry-run` says: whom a run would ask, and about how many secrets.
"""

from __future__ import annotations

import sys
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import UTC, datetime
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.report.display import counted, json_utf8, utf8, visible
from gossip.connectors.report.listing import ROWS_SHOWN, Row, listed
from gossip.connectors.report.places import file_of, from_here
from gossip.connectors.report.terminal import columns_of, use_color, wrapped
from gossip.flows.process.command_line import command
from gossip.flows.run.lake_names import lake_words
from gossip.flows.verify.candidates import BELOW_LEVEL, NO_CHECK, NOT_VALID
from gossip.schemas.finding import level_of
from gossip.schemas.live import LIVE_STATUSES, REASONS, UNSENT, WORKING

if TYPE_CHECKING:
    from gossip.connectors.report.base import Output
    from gossip.flows.verify.candidates import Candidate, RequestPlan
    from gossip.flows.verify.run import Outcome, Run

_NAMED_MAX = 3
_LEFT_OUT = MappingProxyType(
    {
        NO_CHECK: "whose rule has no check",
        BELOW_LEVEL: "less sure than --level",
        NOT_VALID: "invalid or expired on its face",
    }
)
_HELP = MappingProxyType(
    {
        "unreadable": "scan again what has changed",
        "incomplete": "for one whose server you know: `--finding {id} --endpoint {name}=URL`",
        "host not allowed": "`--host {host}` allows it",
        "effect not allowed": "`--effect {effects}` allows it",
        "private address": "`--host {host}` allows a private one, `--endpoint {name}=URL` any",
        "not reached": "run it again later",
        "offline": "if it takes a proxy, set https_proxy",
        "certificate": "`--ca FILE` names its authority",
        "other server": "`--endpoint {name}=URL` names the servers to ask",
    }
)
"""What can be done about a reason."""


def outcome_pieces(
    outcomes: Sequence[Outcome], left_out: Counter[str], fmt: str, out: Output, *, everything: bool
) -> Iterator[bytes]:
    """The secrets for standard output, those that work first."""
    ordered = sorted(outcomes, key=_urgency)
    if fmt == "jsonl":
        yield from (json_utf8(record) + b"\n" for record in (*map(_record, ordered), _summary(outcomes, left_out)))
    elif ordered:
        shown = ordered if everything or not out.is_terminal else ordered[:ROWS_SHOWN]
        color = use_color(is_terminal=out.is_terminal)
        yield utf8(listed([_row(one) for one in shown], out.columns, color=color, now=datetime.now(UTC)))
        more = f"and {len(ordered) - len(shown):,} more; --all shows them\n" if len(shown) < len(ordered) else ""
        yield utf8(more + ("\n" if out.is_terminal else ""))


def _urgency(outcome: Outcome) -> tuple[object, ...]:
    place = outcome.candidate.places[0]
    return LIVE_STATUSES.index(outcome.liveness.live), place.target, place.path, place.line, place.secret_hash


def _record(outcome: Outcome) -> dict[str, object]:
    candidate, place, revoking = outcome.candidate, outcome.candidate.places[0], outcome.candidate.check.revoking
    return {
        "type": "verdict",
        "secret_hash": candidate.secret_hash,
        "rule_id": candidate.by.rule_id,
        "preview": place.preview,
        **outcome.liveness.to_record(),
        "endpoint": outcome.endpoint,
        "asked": outcome.asked,
        "finding_ids": sorted({one.finding_id for one in candidate.places}),
        "target": place.target,
        "path": place.path,
        "line": place.line,
        "revoke": None if revoking is None else revoking._asdict(),
    }


def _summary(outcomes: Sequence[Outcome], left_out: Counter[str]) -> dict[str, object]:
    verdicts = Counter(one.liveness.live for one in outcomes)
    return {
        "type": "summary",
        "status": "incomplete" if any(one.said.failed for one in outcomes) else "complete",
        "secrets": len(outcomes),
        "asked": sum(one.asked for one in outcomes),
        **{status: verdicts[status] for status in LIVE_STATUSES},
        "reasons": dict(sorted(Counter(one.said.reason for one in outcomes if one.said.reason).items())),
        "left_out": dict(sorted(left_out.items())),
    }


def _row(outcome: Outcome) -> Row:
    place = outcome.candidate.places[0]
    return Row(
        level=level_of(place.confidence),
        rule=outcome.candidate.by.rule_id,
        preview=place.preview,
        file=from_here(file_of(place.target, place.path, place.container_path)),
        line=place.line,
        author="",
        since=None,
        presence="",
        finding_id=place.finding_id,
        live=outcome.liveness.live,
    )


def summary_lines(
    outcomes: Sequence[Outcome], left_out: Mapping[str, int], rests: Mapping[str, datetime]
) -> Iterator[str]:
    """Totals, and each reason with what it means and what can be done."""
    verdicts = Counter(one.liveness.live for one in outcomes)
    counts = ", ".join(f"{verdicts[status]:,} {status}" for status in LIVE_STATUSES if verdicts[status])
    asked = sum(one.asked for one in outcomes)
    earlier = sum(not one.asked and one.said.reason not in UNSENT for one in outcomes)
    yield f"Providers on {counted(len(outcomes), 'secret')}: {counts}" if outcomes else "No secret to ask about"
    if earlier:
        yield f"{asked:,} asked about now, {earlier:,} known from before; --again asks anew"
    yield from reason_lines([(one.candidate, one.said.reason, one.endpoint) for one in outcomes if one.said.reason])
    yield from rest_lines(rests)
    yield from left_out_lines(left_out)


def reason_lines(unclear: Sequence[tuple[Candidate, str, str]]) -> Iterator[str]:
    """A line for each reason of some (candidate, reason, endpoint)."""
    by_reason: defaultdict[str, list[tuple[Candidate, str]]] = defaultdict(list)
    for candidate, reason, endpoint in unclear:
        by_reason[reason].append((candidate, endpoint))
    for reason in (reason for reason in REASONS if reason in by_reason):
        hosts = Counter(endpoint for _, endpoint in by_reason[reason])
        named = sorted(hosts, key=lambda host: (-hosts[host], host))
        where = ", ".join(named[:_NAMED_MAX]) + (f" and {len(named) - _NAMED_MAX:,} more" if named[_NAMED_MAX:] else "")
        said = "; ".join(filter(None, (REASONS[reason], _help(reason, by_reason[reason], named[0]))))
        yield visible(f"- {hosts.total():,} {reason} ({where}): {said}")


def _help(reason: str, unclear: Sequence[tuple[Candidate, str]], host: str) -> str:
    """What can be done about a reason, for the secrets of one host."""
    candidate = next(candidate for candidate, endpoint in unclear if endpoint == host)
    check, text = candidate.check, _HELP.get(reason, "")
    lacks_no_host = reason == "incomplete" and not any(one.use == "host" for one in check.companions)
    if lacks_no_host or ("{name}" in text and not check.endpoint):
        return ""
    effects = ",".join(sorted({one.check.effect for one, _ in unclear}))
    return text.format(host=host, name=check.endpoint, effects=effects, id=candidate.places[0].finding_id[:12])


def rest_lines(rests: Mapping[str, datetime]) -> Iterator[str]:
    """Which endpoints are left alone, and until when."""
    for name, until in sorted(rests.items()):
        yield f"{visible(name)} is left alone until {until.astimezone(UTC):%Y-%m-%d %H:%M} UTC, unless with --again"


def for_people(lines: Iterable[str]) -> str:
    """Lines for stderr: on a terminal broken between words, but for commands, which are indented."""
    columns = columns_of(sys.stderr)
    broken = (line if line.startswith(" ") else wrapped(line, columns, 2 * line.startswith("- ")) for line in lines)
    return "".join(f"{line}\n" for line in broken)


def left_out_lines(left_out: Mapping[str, int]) -> Iterator[str]:
    """How many secrets no provider is asked about, and why."""
    causes = [f"{left_out[cause]:,} {words}" for cause, words in _LEFT_OUT.items() if left_out.get(cause)]
    if causes:
        yield f"Not asked about: {', '.join(causes)}"


def next_step(outcomes: Sequence[Outcome], state: str) -> Iterator[str]:
    """The command that says how to revoke the first secret that works."""
    first = min(outcomes, key=_urgency, default=None)
    if first is not None and first.liveness.live in WORKING:
        yield "Next: revoke what works. This says how, for the first:"
        yield f"  {command('findings', 'show', first.candidate.places[0].finding_id[:12], *lake_words(state))}"


class _Way(NamedTuple):
    """What some secrets have in common."""

    endpoint: str
    hosts: tuple[str, ...]
    """In the order in which they are asked; none where only a document on a server would tell."""
    effect: str
    control: bool


def _way(run: Run, request_plan: RequestPlan) -> _Way | None:
    """None for a secret that is not sent."""
    check = request_plan.candidate.check
    hosts = [route.server.name for attempt in request_plan.attempts for route in attempt.routes]
    if request_plan.endpoint in run.rests:
        return None
    if not hosts:
        unread = any(map(run.verifier.reader.targets.is_elsewhere, request_plan.candidate.places))
        if not unread or request_plan.held_back not in {"unreadable", "incomplete"}:
            return None
        own = [server.name for server in run.verifier.routes.own(check)]
        hosts = own or ([check.fixed_host, *check.regions] if check.fixed_host else [])
    name = check.endpoint or request_plan.candidate.by.rule_id
    return _Way(name, tuple(dict.fromkeys(hosts)), check.effect, check.needs_control)


def plan_pieces(run: Run, fmt: str, columns: int | None) -> Iterator[bytes]:
    """For standard output: a line for the secrets that go one way."""
    ways = Counter(way for request_plan in run.request_plans if (way := _way(run, request_plan)) is not None)
    detour = run.verifier.routes.detour
    if ways and fmt == "table":
        yield b"secrets  host\n"
    for way, count in sorted(ways.items(), key=lambda pair: (-pair[1], pair[0])):
        if fmt == "jsonl":
            record = {"type": "endpoint", **way._asdict(), "secrets": count, "instead": detour and detour.name}
            yield json_utf8(record) + b"\n"
            continue
        first, *others = way.hosts or ("a host near the secret",)
        notes = [
            f"endpoint {way.endpoint}" if way.endpoint != first else "",
            f"if refused: {', '.join(others)}" if others else "",
            f"effect: {way.effect}" if way.effect != "none" else "",
            "a made-up secret first" if way.control else "",
        ]
        line = f"{first} ({'; '.join(filter(None, notes))})" if any(notes) else first
        yield utf8(f"{count:>7,}  {wrapped(visible(line), columns, 11, 9)}\n")


def plan_lines(run: Run, left_out: Mapping[str, int]) -> Iterator[str]:
    """For people: the totals, and what would not be asked."""
    unsent = [request_plan for request_plan in run.request_plans if _way(run, request_plan) is None]
    detour = run.verifier.routes.detour
    whom = f"{visible(detour.name)}, in the place of these hosts," if detour else "these hosts"
    sent = len(run.request_plans) - len(unsent)
    would = f"{whom} would get {counted(sent, 'secret')}" if sent else "nobody would be asked either"
    yield f"Nothing was sent; without --dry-run {would}"
    if run.outcomes:
        yield f"The last answer still holds for {counted(len(run.outcomes), 'secret')}; --again asks anew"
    if unsent:
        yield f"{counted(len(unsent), 'secret')} would stay unclear:"
    yield from reason_lines(
        [(one.candidate, "not reached" if one.attempts else one.held_back, one.endpoint) for one in unsent]
    )
    yield from rest_lines(run.rests)
    yield from left_out_lines(left_out)
