"""Tries every rule on one text, and reports where its regex matches and which gate rejects each match."""

from __future__ import annotations

from typing import NamedTuple

from gossip.engine.detect.buffer import Buffer
from gossip.engine.detect.detector import Detector
from gossip.engine.detect.gates.table import Gate
from gossip.engine.matching import Pattern

FOUND = "found"
"""The verdict on a match that is a finding. Any other verdict names a gate."""


class Trial(NamedTuple):
    """One match of a rule's regex. Holds no byte of the text."""

    rule: str
    line: int
    """The 1-based line; 0 for a match in decoded text or at an unknown position."""
    confidence: int | None
    verdict: str


def try_rules(detector: Detector, data: bytes, path: bytes = b"") -> list[Trial]:
    """Return every match of every rule in a text, in rule order, followed by the matches in decoded text."""
    rule_set, program = detector.rule_set, detector.program
    matches = detector.scan([data]).matches
    reported = {(m.rule, m.start, m.end): m for m in matches}
    buffer = Buffer(data)
    trials = []
    for number, (rule, plan) in enumerate(zip(rule_set.rules, program.plans, strict=True)):
        pattern, at = Pattern(plan.pattern.encode("ascii")) if plan.pattern else None, 0
        while pattern is not None:
            found = pattern.search(data, at, len(data))
            if found is None:
                break
            at = max(found.end(), at + 1)
            for one in detector.judge.candidates(number, found, buffer):
                line = data.count(b"\n", 0, one.full[0]) + 1
                judged = detector.judge.judge(one)
                if isinstance(judged, Gate):
                    trials.append(Trial(rule.id, line, None, judged.name))
                    continue
                match = reported.pop((number, judged.start, judged.end), None)
                verdict = FOUND
                if match is None:
                    verdict = "component" if rule.skip_report or rule.components else "shadowed"
                elif detector.place_rejects(number, match.pending, path, ""):
                    verdict = "path or allowlist"
                trials.append(Trial(rule.id, line, judged.confidence, verdict))
    trials += [Trial(rule_set.rules[m.rule].id, m.line, m.confidence, FOUND) for m in reported.values()]
    return trials
