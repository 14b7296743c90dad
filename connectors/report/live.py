"""Order and wording of verification results, shared by all output formats."""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING, Final

from gossip.schemas.live import RANKS, REASONS

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gossip.schemas.finding import Finding
    from gossip.schemas.live import Liveness

MEANINGS: Final = MappingProxyType(
    {
        "live": "the provider accepts it",
        "limited": "the provider accepts it, but not for what was asked",
        "revoked": "the provider refuses it",
    }
)
"""Meaning of each verdict. The meaning of `unclear` depends on its reason."""


def rank_of(finding: Finding) -> int:
    """Return the sort rank of the finding's verdict, from RANKS."""
    return RANKS[finding.liveness.live if finding.liveness else ""]


def live_first(findings: Iterable[Finding]) -> list[Finding]:
    """Sort findings stably, with live secrets first and revoked ones last."""
    return sorted(findings, key=rank_of)


def verdict_told(live: str, reason: str) -> str:
    """Return a verdict with its meaning. The result contains no untrusted text.

    >>> verdict_told("live", ""), verdict_told("unclear", "timeout")
    ('live: the provider accepts it', 'unclear: no whole answer came in time')
    """
    meaning = MEANINGS.get(live) or REASONS.get(reason, reason)
    return f"{live}: {meaning}" if meaning else live


def with_verdict(finding: Finding, message: str) -> str:
    """Prefix a message about a finding with a sentence that gives its verdict, if it has one."""
    if finding.liveness is None:
        return message
    text = verdict_told(finding.liveness.live, finding.liveness.live_reason)
    return f"{text[0].upper()}{text[1:]}. {message}"


def time_told(text: str) -> str:
    """Format an ISO 8601 UTC time for display, to the second."""
    return text[:19].replace("T", " ") + " UTC"


def told(liveness: Liveness | None) -> Iterator[tuple[str, str]]:
    """Yield (label, text) for each detail of a verification. Facts are untrusted: pass them through `visible`."""
    if liveness is None:
        return
    yield "verdict", verdict_told(liveness.live, liveness.live_reason)
    yield "asked", time_told(liveness.live_at)
    if liveness.live_facts:
        yield "facts", "; ".join(f"{name}={value}" for name, value in liveness.live_facts)
    if liveness.live_reason and liveness.live != "unclear":
        yield "later", verdict_told("unclear", liveness.live_reason)
