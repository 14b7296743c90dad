"""A rule with keywords needs one of them near the match, whatever its case."""

from __future__ import annotations

from gossip.engine.limits import EVIDENCE_RADIUS_BYTES, KEYWORD_RADIUS_BYTES
from gossip.engine.rules.model import Rule


def keyword_near(
    data: bytes, start: int, end: int, keywords: tuple[bytes, ...], radius: int = KEYWORD_RADIUS_BYTES
) -> bool:
    """Whether one of the lower-case `keywords` stands within `radius` bytes of data[start:end]."""
    match = data[start:end].lower()
    if any(keyword in match for keyword in keywords):
        return True
    near = data[max(0, start - radius) : end + radius].lower()
    return any(keyword in near for keyword in keywords)


def keyword_evidence(data: bytes, start: int, end: int, keywords: tuple[bytes, ...]) -> bool:
    """Whether one stands so near that it speaks for the match."""
    return keyword_near(data, start, end, keywords, EVIDENCE_RADIUS_BYTES)


def keyword_text(rule: Rule, data: bytes, full: tuple[int, int]) -> str:
    """How far away the nearest keyword is."""
    low = max(0, full[0] - KEYWORD_RADIUS_BYTES)
    near = data[low : full[1] + KEYWORD_RADIUS_BYTES].lower()
    best: tuple[int, str] | None = None
    for keyword in rule.keywords:
        wanted = keyword.lower().encode()
        at = near.find(wanted)
        while at >= 0:
            start, end = low + at, low + at + len(wanted)
            distance = max(0, full[0] - end, start - full[1])
            best = min(best or (distance, keyword), (distance, keyword))
            at = near.find(wanted, at + 1)
    if best is None:
        return f"none within {KEYWORD_RADIUS_BYTES} bytes"
    return f"{best[1]!r} in the match" if best[0] == 0 else f"{best[1]!r} {best[0]} bytes away"
