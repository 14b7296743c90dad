"""The ordered table of gates. Scans, `gossip explain` and the list in `docs/rules/reference.md` all use it."""

from __future__ import annotations

import json
from collections.abc import Callable
from math import log2
from typing import NamedTuple

from gossip.engine.detect.confidence import Evidence, confidence, least_confidence
from gossip.engine.detect.gates.allowlist import Parts
from gossip.engine.detect.gates.candidate import Candidate
from gossip.engine.detect.gates.context import (
    allowed_anywhere,
    assignment_shape,
    context_holds,
    keyword_evidence,
    keyword_near,
    keyword_text,
    line_around,
    listed_as_other,
    lower_percent,
    too_much_prose,
)
from gossip.engine.detect.gates.safelist import documented, is_uuid, placeholder
from gossip.engine.entropy import min_entropy_bits, shannon_bits
from gossip.engine.limits import KEYWORD_RADIUS_BYTES, WINDOW_RADIUS_BYTES
from gossip.engine.rules.model import GENERIC_TAG, EntropyGate, Rule

_DIGIT_PENALTY = 1.2


def entropy_verdict(secret: bytes, threshold: float | None, gate: EntropyGate) -> bool | None:
    """Whether the secret is random enough. None if it is too short to measure or the rule has no threshold."""
    if (threshold is None and gate.min_entropy is None) or len(secret) < gate.min_length:
        return None
    judged = secret[: gate.max_length]
    bits = shannon_bits(judged)
    if gate.digit_penalty and len(judged) > 1 and judged.isdigit():
        bits -= _DIGIT_PENALTY / log2(len(judged))
    if threshold is not None and bits < threshold:
        return False
    return gate.min_entropy is None or min_entropy_bits(judged) >= gate.min_entropy


def entropy_text(rule: Rule, secret: bytes) -> str:
    """Describe the entropy of a secret and the rule's thresholds."""
    gate = rule.entropy_gate
    if len(secret) < gate.min_length:
        return f"not measured: {len(secret)} bytes, of at least {gate.min_length}"
    judged = secret[: gate.max_length]
    parts = []
    if rule.entropy is not None:
        parts.append(f"{shannon_bits(judged):.2f} bits a byte, at least {rule.entropy:g}")
    if gate.min_entropy is not None:
        parts.append(f"min-entropy {min_entropy_bits(judged):.2f}, at least {gate.min_entropy:g}")
    return "; ".join(parts) + ("; digits count for less" if gate.digit_penalty and judged.isdigit() else "")


class Gate(NamedTuple):
    """One check that may reject a candidate."""

    name: str
    """The name under which the summary counts its rejections."""
    rejects: str
    """Markdown for the manual, which completes "rejects a match if ..."."""
    passes: Callable[[Candidate], bool]
    measured: Callable[[Candidate], str]
    """Describes the measured and the required value. Never includes a byte of the secret."""
    applies: Callable[[Rule], object] = lambda _rule: True
    """Whether the gate applies to a rule. Called once per rule, so that a rule pays only for its own gates."""


def _scored(one: Candidate) -> bool:
    assert one.entry is not None, "else the gate does not apply"
    one.confidence = one.instruments.scorer.confidence(one.entry)
    return one.confidence > 0


def _score_text(one: Candidate) -> str:
    from gossip.engine.scorer.reasons import reasons

    assert one.entry is not None, "else the gate does not apply"
    score = reasons(one.instruments.scorer, one.entry)
    early = "; dropped before all was weighed" if not one.confidence and score.total >= score.needed else ""
    return f"{score.total} of at least {score.needed}{early}"


def _confirming(one: Candidate) -> int:
    around = one.window
    return sum(literal.encode() in around for literal in one.rule.confirm_any)


def _prose_text(one: Candidate) -> str:
    assert one.rule.char_class is not None, "else the gate does not apply"
    return f"{int(lower_percent(one.window))} % lower-case letters, at most {one.rule.char_class.max_lower_pct} %"


def _entropy(one: Candidate) -> bool | None:
    return entropy_verdict(one.secret, one.rule.entropy, one.rule.entropy_gate)


def _on_no_allowlist(one: Candidate) -> bool:
    first, last = line_around(one.buffer.data, *one.span)
    parts = Parts(one.secret, one.match, one.buffer.data[first:last], one.rule.id, max(0, one.full[0] - first))
    pending = one.instruments.allowlists.judge(one.number, parts)
    one.pending = pending or ()
    return pending is not None


def _validated(one: Candidate) -> bool:
    verdict = one.instruments.validator(one.rule.validator)(one.secret)
    one.validation, one.facts, one.locked = verdict.status, verdict.facts, verdict.locked
    return verdict.status != "invalid"


def _validation_text(one: Candidate) -> str:
    spec = json.loads(one.rule.validator)
    kind = spec["kind"] if isinstance(spec, dict) else spec
    if one.validation == "invalid":
        return f"{kind}: checksum or structure is wrong"
    facts = ", ".join(f"{name} {value}" for name, value in one.facts)
    return f"{kind}: {one.validation}" + (f" ({facts})" if facts else "")


def _confident(one: Candidate) -> bool:
    rule = one.rule
    if rule.scorer:
        return True
    earned = rule.confidence is None  # else the rule states its confidence, and only proof changes it
    evidence = Evidence(
        entropy=earned and _entropy(one) is True,
        keyword=earned and keyword_evidence(one.buffer.data, *one.full, rule.lowered_keywords),
        assignment=earned and assignment_shape(one.window),
        valid=one.validation == "valid",
        locked=one.locked,
    )
    one.confidence = confidence(rule, evidence)
    return one.confidence >= least_confidence(rule)


def _confidence_text(one: Candidate) -> str:
    least = least_confidence(one.rule)
    got = one.confidence if one.rule.scorer or one.confidence >= least else f"less than {least}"
    return f"{got} of 10, at least {least}"


GATES = (
    # First, because it rejects nearly all candidates and caches its results.
    Gate(
        "scorer",
        "the [model](generic.md#the-scorer) takes the value for no secret",
        applies=lambda rule: rule.scorer,
        passes=_scored,
        measured=_score_text,
    ),
    Gate(
        "heading",
        "a scored value stands under a heading such as `encryptedData` or among checksums, or is the name of the "
        "account beside it",
        applies=lambda rule: rule.scorer,
        passes=lambda one: one.entry is None or not listed_as_other(one.buffer.data, *one.span, one.entry.name),
        measured=lambda _one: "the lines around it must not list something else",
    ),
    Gate(
        "must-contain",
        f"the literal of `mustContain` is not within {WINDOW_RADIUS_BYTES} bytes",
        applies=lambda rule: rule.must_contain,
        passes=lambda one: one.rule.must_contain.encode() in one.window,
        measured=lambda one: f"{one.rule.must_contain!r} within {WINDOW_RADIUS_BYTES} bytes",
    ),
    Gate(
        "confirm",
        f"no literal of `confirmAny` is within {WINDOW_RADIUS_BYTES} bytes",
        applies=lambda rule: rule.confirm_any,
        passes=lambda one: _confirming(one) > 0,
        measured=lambda one: f"{_confirming(one)} of {len(one.rule.confirm_any)} literals near",
    ),
    Gate(
        "keyword",
        f"none of the `keywords` is within {KEYWORD_RADIUS_BYTES} bytes",
        applies=lambda rule: rule.keywords,
        passes=lambda one: keyword_near(one.buffer.data, *one.full, one.rule.lowered_keywords),
        measured=lambda one: keyword_text(one.rule, one.buffer.data, one.full),
    ),
    Gate(
        "assignment",
        f"nothing is assigned within {WINDOW_RADIUS_BYTES} bytes",
        applies=lambda rule: rule.assignment,
        passes=lambda one: assignment_shape(one.window),
        measured=lambda _one: f"something must be assigned within {WINDOW_RADIUS_BYTES} bytes",
    ),
    Gate(
        "char-class",
        "the text around it has more lower-case letters than `charClass` allows",
        applies=lambda rule: rule.char_class,
        passes=lambda one: one.rule.char_class is None or not too_much_prose(one.window, one.rule.char_class),
        measured=_prose_text,
    ),
    Gate(
        "entropy",
        "the secret fails `entropy` or `entropyGate`",
        applies=lambda rule: rule.entropy is not None or rule.entropy_gate.min_entropy is not None,
        passes=lambda one: _entropy(one) is not False,
        measured=lambda one: entropy_text(one.rule, one.secret),
    ),
    Gate(
        "context",
        "its line lacks what `context` asks for",
        applies=lambda rule: rule.context,
        passes=lambda one: one.rule.context is None or context_holds(one.buffer.data, *one.span, one.rule.context),
        measured=lambda _one: "quotes, assignment and key names on the line as the rule asks",
    ),
    Gate(
        "safelist",
        "it is a documented example or noise; for every rule, but not in decoded text",
        passes=lambda one: bool(one.buffer.depth) or not documented(one.match),
        measured=lambda _one: "the match must not be documentation or noise",
    ),
    Gate(
        "safelist-secret",
        "the secret is a placeholder (`<your key>`, `${TOKEN}`, `changeme`, `xxxx`); for every rule",
        passes=lambda one: not placeholder(one.secret),
        measured=lambda _one: "the secret must not be a placeholder",
    ),
    Gate(
        "uuid",
        "the secret is a UUID, and the rule is not for UUIDs",
        applies=lambda rule: not rule.uuid,
        passes=lambda one: not is_uuid(one.secret),
        measured=lambda _one: "the secret must not be a UUID",
    ),
    Gate(
        "allowlist",
        "a filter, or the regexes and stopwords of a global allowlist or the rule's own, name it",
        passes=_on_no_allowlist,
        measured=lambda _one: "no allowlist of the rule, and no global one, may name it",
    ),
    Gate(
        "inline-allow",
        "an allow comment stands on a line of the secret, at most 2 KiB from it, or a next-line comment on the line "
        "before",
        passes=lambda one: not (one.instruments.allow_comments and allowed_anywhere(one.buffer, one.span)),
        measured=lambda _one: "no allow comment may be on its line",
    ),
    Gate(
        "validator",
        "the [validator](validators.md) proves the secret invalid",
        applies=lambda rule: rule.validator,
        passes=_validated,
        measured=_validation_text,
    ),
    Gate(
        "other-rule",
        "the rule is `generic`, and one that is not matches the secret by itself and rejects it by allowlist or "
        "validator",
        applies=lambda rule: GENERIC_TAG in rule.tags,
        passes=lambda one: not one.instruments.objection(one.secret),
        measured=lambda one: one.instruments.objection(one.secret) or "no rule for its form rejects it",
    ),
    Gate(
        "confidence",
        "it earns less than the rule's [minimum](#confidence); not for scored rules",
        passes=_confident,
        measured=_confidence_text,
    ),
)


def gates_of(rule: Rule) -> tuple[Gate, ...]:
    """Return the gates that apply to a rule, in order."""
    return tuple(gate for gate in GATES if gate.applies(rule))
