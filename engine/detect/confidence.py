"""The confidence of a finding, from 0 to 10."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from gossip.engine.rules.model import Rule

CONFIDENCE_MAX = 10
_LOCKED_MAX = 3
"""A key protected by a passphrase is a low finding, because the file alone grants no access."""
_ENTROPY, _KEYWORD, _ASSIGNMENT, _VALID = 1, 2, 2, 5


class Evidence(NamedTuple):
    """The evidence that a match is a real secret."""

    entropy: bool = False
    """The entropy was measured and is high enough."""
    keyword: bool = False
    """A keyword of the rule is within 32 bytes."""
    assignment: bool = False
    """The window contains an assignment."""
    valid: bool = False
    """A validator confirmed the checksum or structure."""
    locked: bool = False
    """The secret is unusable without a separate passphrase."""


def confidence(rule: Rule, evidence: Evidence) -> int:
    """Return the rule's stated confidence, or else the sum of the evidence. Successful validation adds five."""
    base = rule.confidence
    if base is None:
        base = _ENTROPY * evidence.entropy + _KEYWORD * evidence.keyword + _ASSIGNMENT * evidence.assignment
    return min(_LOCKED_MAX if evidence.locked else CONFIDENCE_MAX, base + _VALID * evidence.valid)


def least_confidence(rule: Rule) -> int:
    """Return the confidence below which a match is dropped: the rule's minimum, or else one derived from its gates.

    A rule with keywords and entropy needs both as evidence; a rule that requires an assignment needs that.
    """
    if rule.min_confidence is not None:
        return rule.min_confidence
    if rule.confidence is not None:
        return 0
    if rule.keywords and rule.entropy is not None:
        return _ENTROPY + _KEYWORD
    return _ASSIGNMENT if rule.assignment else 0
