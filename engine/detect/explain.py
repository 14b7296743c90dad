"""Explanations of why a candidate is or is not a finding: each gate that it reached, and what the gate measured.

Nothing here holds bytes of a secret: values are numbers, names of gates, and redacted previews.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.detect.gates.candidate import Candidate
from gossip.engine.detect.gates.table import Gate, gates_of
from gossip.engine.detect.judge import Witness
from gossip.engine.placement import lowered, lowering
from gossip.engine.redact import preview
from gossip.engine.scorer.reasons import Reasons, reasons

if TYPE_CHECKING:
    from gossip.engine.detect.detector import Detector


class Measurement(NamedTuple):
    """The result of one gate for one candidate."""

    name: str
    passed: bool
    measured: str
    """The measured and the required value. Never includes a byte of the secret."""


@dataclass(slots=True)
class Explanation:
    """A match of a rule's pattern, accepted or rejected. Offsets and lines refer to the scanned text."""

    rule: str
    start: int
    end: int
    line: int
    column: int
    end_line: int
    preview: str
    decode_path: tuple[str, ...]
    gates: list[Measurement] = field(default_factory=list)
    rejected_by: str = ""
    """The name of the rejecting gate, as the summary counts it. Empty for a finding."""
    confidence: int = 0
    scored: Reasons | None = None
    key: tuple[int, int, int] = (0, 0, 0)
    """The rule number and span, which identify the candidate among the detector's matches."""
    pending: tuple[int, ...] = ()
    lowered: str = ""
    """The reason why the file has lowered the confidence, if it has."""


class Explainer:
    """Records every candidate of a detector. Texts must be passed whole: see `explain`."""

    def __init__(
        self,
        build: Callable[[Witness], Detector],
        describe: Callable[[Gate, Candidate, Gate | None], str] | None = None,
    ) -> None:
        """`build` creates the detector, given the witness callback to install. `describe` replaces `Gate.measured`,
        and also gets the gate that rejected the candidate, if any.
        """
        self._describe = describe
        self.detector = build(self._see)
        self._rules = self.detector.rule_set.rules
        self._seen: list[Explanation] = []

    def explain(self, text: bytes, path: bytes | None, container: tuple[str, ...] = ()) -> list[Explanation]:
        """Return the candidates of one text, in order of position. The text must fit into one segment. `path` is its
        location, and `container` its path inside the archive there.
        """
        self._seen = []
        found = self.detector.scan((text,)).matches
        alive = {(match.rule, match.start, match.end) for match in found}
        alive |= {(part.rule, part.start, part.end) for match in found for part in match.parts}
        bare = {(match.rule, match.start, match.end) for match in found if match.expression}
        for candidate in self._seen:
            if not candidate.rejected_by and candidate.key not in alive:
                self._reject(candidate, *self._afterwards(candidate.key[0]))
            elif not candidate.rejected_by and path is not None and self._misplaced(candidate, path, container):
                self._reject(candidate, "path", "the rule asks for other paths, or an allowlist names this one")
            elif not candidate.rejected_by and path is not None:
                self._lower(candidate, path.decode(errors="replace"), container, expression=candidate.key in bare)
        return sorted(self._seen, key=lambda c: (c.start, c.end, c.rule))

    def _lower(self, candidate: Explanation, path: str, container: tuple[str, ...], *, expression: bool) -> None:
        candidate.lowered = lowering(self._rules[candidate.key[0]], path, container, expression=expression)
        if candidate.lowered:
            candidate.confidence = lowered(candidate.confidence)

    def _misplaced(self, candidate: Explanation, path: bytes, container: tuple[str, ...]) -> bool:
        return self.detector.place_rejects(candidate.key[0], candidate.pending, path, "", container)

    def _afterwards(self, rule: int) -> tuple[str, str]:
        if self._rules[rule].components:
            return "component-missing", "no match of the rules that it needs beside it"
        return "shadowed", "another rule's finding has the same bytes, and more to say about them"

    def _reject(self, candidate: Explanation, gate: str, why: str) -> None:
        candidate.rejected_by = gate
        candidate.gates.append(Measurement(gate, passed=False, measured=why))

    def _see(self, one: Candidate, rejecting: Gate | None) -> None:
        """Record the explanation of one candidate after it has been judged."""
        rule, buffer, span = one.rule, one.buffer, one.span
        start, end = buffer.outer(*span)
        root = buffer
        while root.parent is not None:
            root = root.parent
        before = root.data[:start]
        line = before.count(b"\n") + 1
        candidate = Explanation(
            rule=rule.id,
            start=start,
            end=end,
            line=line,
            column=start - (before.rfind(b"\n") + 1) + 1,
            end_line=line + root.data[start:end].count(b"\n"),
            preview=preview(one.secret, rule),
            decode_path=buffer.steps,
            rejected_by=rejecting.name if rejecting else "",
            confidence=0 if rejecting else one.confidence,
            key=(one.number, start, end),
            pending=one.pending,
        )
        if one.entry is not None:
            candidate.scored = reasons(one.instruments.scorer, one.entry)
        for gate in gates_of(rule):
            passed = gate is not rejecting
            text = self._describe(gate, one, rejecting) if self._describe else gate.measured(one)
            candidate.gates.append(Measurement(gate.name, passed, text))
            if not passed:
                break
        self._seen.append(candidate)
