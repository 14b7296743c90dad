"""The words in which `gossip explain` describes the result of each gate."""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING

from gossip.connectors.report.display import visible
from gossip.connectors.report.phrases import FORMS
from gossip.engine.detect.confidence import least_confidence
from gossip.engine.limits import WINDOW_RADIUS_BYTES
from gossip.engine.scorer.reasons import objection, points_by_topic

if TYPE_CHECKING:
    from gossip.engine.detect.gates.candidate import Candidate
    from gossip.engine.detect.gates.table import Gate

_NEAR = f"within {WINDOW_RADIUS_BYTES} bytes"
_RESULTS = MappingProxyType(
    {
        "heading": (
            "not listed among encrypted values, checksums or account names",
            "listed among encrypted values, checksums or account names",
        ),
        "must-contain": ("found {measured}", "did not find {measured}"),
        "confirm": (f"a string of the rule's confirmAny is {_NEAR}", f"no string of the rule's confirmAny is {_NEAR}"),
        "keyword": ("found {measured}", "the rule needs one of its keywords, and there is {measured}"),
        "assignment": (f"there is an assignment {_NEAR}", f"there is no assignment {_NEAR}"),
        "char-class": ("the text around it is not prose ({measured})", "the text around it is prose ({measured})"),
        "context": (
            "the line has the quotes, assignment and key name that the rule requires",
            "the line lacks the quotes, assignment or key name that the rule requires",
        ),
        "safelist": ("not a known example or dummy value", "a known example or dummy value"),
        "safelist-secret": ("not a placeholder", "a placeholder"),
        "uuid": ("not a UUID", "a UUID, which this rule does not report"),
        "allowlist": ("not on an allowlist", "on the rule's allowlist or a global one"),
        "inline-allow": ("no comment such as gossip:allow applies", "a comment such as gossip:allow applies"),
        "other-rule": ("no more specific rule rejects it", "{measured}"),
    }
)
"""By gate: what is true of a match that passes, and of one that is rejected."""
LATER_REJECTIONS = MappingProxyType(
    {
        "path": "the rule does not apply to this path, or the path is on an allowlist",
        "component-missing": "the rule needs another part of the credential nearby, and none was found",
        "shadowed": "another rule matches the same text and takes precedence",
    }
)
"""Why a match that has passed all gates is not reported."""


def gate_text(gate: Gate, one: Candidate, rejecting: Gate | None) -> str:
    """Describe the result of a gate in printable lines. JSON has `Gate.measured` instead, which must not change."""
    passed = gate is not rejecting
    match gate.name:
        case "scorer":
            return _score(one)
        case "validator":
            facts = ", ".join(f"{name} {value}" for name, value in one.facts)
            form = FORMS.get(one.validation, "an offline check cannot tell whether it is well-formed")
            text = f"{form} ({facts})" if facts and passed else form
        case "confidence":
            least = least_confidence(one.rule)
            text = f"{one.confidence} of 10" + (f"; the rule requires {least}" if least else "")
        case "entropy" if len(one.secret) < one.rule.entropy_gate.min_length:
            text = "too short to measure"
        case "entropy":
            text = gate.measured(one).replace("a byte", "per byte").replace(", at least", "; the rule requires")
        case name if name in _RESULTS:
            text = _RESULTS[name][not passed].format(measured=gate.measured(one))
        case _:
            text = gate.measured(one)
    return visible(text)


def _score(one: Candidate) -> str:
    assert one.entry is not None, "else the gate does not apply"
    if why := objection(one.entry):
        return why
    scorer = one.instruments.scorer
    topics = points_by_topic(scorer, one.entry)
    total, needed = sum(points for _, points in topics), scorer.steps[-1][0]
    if not one.confidence and total >= needed:
        return "the name and the form of the value are too unlike those of a secret"
    verdict = "looks like a secret" if one.confidence else "does not look like a secret"
    head = f"{verdict} (score {total}; a secret scores {needed} or more)"
    return "\n".join((head, *(f"{points:+18d}  {topic}" for topic, points in topics)))
