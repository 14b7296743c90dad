"""What `--dry-run` says: whom a run would ask, and about how many secrets."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.report.display import counted, json_utf8, utf8, visible
from gossip.connectors.report.terminal import wrapped
from gossip.flows.verify.text import left_out_lines, reason_lines, rest_lines

if TYPE_CHECKING:
    from gossip.flows.verify.request_plans import RequestPlan
    from gossip.flows.verify.run import Run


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
