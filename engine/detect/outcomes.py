"""What windows and decoded texts held, remembered by their content: versions of a file have most of them in common.

An outcome is a function of the bytes that were looked at, so those are the key: of a window the lines around it as far
as any gate looks, of a decoded text its bytes. Offsets are kept relative to what was looked at; line numbers depend on
the whole document and are counted anew.
"""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from blake3 import blake3

from gossip.engine.limits import KEYWORD_RADIUS_BYTES, LINE_CONTEXT_BYTES, OUTCOMES_HELD_MAX
from gossip.engine.rules.patterns import Pattern
from gossip.engine.structure.readers import READERS

if TYPE_CHECKING:
    from collections import Counter
    from collections.abc import Mapping

    from gossip.engine.detect.buffer import Buffer
    from gossip.engine.detect.judge import Judged
    from gossip.engine.rules.model import RuleSet

_BESIDE_BYTES = KEYWORD_RADIUS_BYTES + 4
"""Looked at on each side whatever the lines: keywords, the window, the byte that a look-around asks for."""
_ALLOW_MARK = Pattern(rb"(?i):allow|:ignore|pragma:")
"""In every allow comment."""


class Kept(NamedTuple):
    """A match that every gate let pass. Spans are bytes of the document, or of the text decoded from it."""

    rule: int
    span: tuple[int, int]
    full: tuple[int, int]
    judged: Judged
    secret: bytes
    steps: tuple[str, ...] = ()
    escaped: bool = False

    def moved(self, by: int) -> Kept:
        """The same match elsewhere."""
        if not by:
            return self
        (start, end), (first, last) = self.span, self.full
        span, full = (start + by, end + by), (first + by, last + by)
        return Kept(self.rule, span, full, self.judged, self.secret, self.steps, self.escaped)


@dataclass(slots=True)
class Outcome:
    """Everything that looking at some bytes led to."""

    kept: list[Kept]
    suppressed: dict[str, int]
    """Rejected candidates by gate."""
    items: int = 0
    """Taken from the budget: decoded buffers; so `size`, their bytes."""
    size: int = 0
    dropped: dict[str, int] = field(default_factory=dict)

    @property
    def quiet(self) -> bool:
        """Whether no candidate got past the scorer, so that no gate has looked at what is around it."""
        return not self.kept and self.suppressed.keys() <= {"scorer"}

    def found(self, at: int) -> list[Kept]:
        """The matches, where these bytes begin at `at`."""
        return [one.moved(at) for one in self.kept] if self.kept else self.kept


def more(counts: Mapping[str, int], before: Mapping[str, int]) -> dict[str, int]:
    """By how much each count grew. A plain dictionary: a Counter takes longer."""
    if counts == before:
        return {}
    return {name: count - before.get(name, 0) for name, count in counts.items() if count != before.get(name, 0)}


def add_counts(counts: Counter[str], grown: Mapping[str, int]) -> None:
    """Add some counts to others."""
    for name, count in grown.items():
        counts[name] += count


class Outcomes:
    """Outcomes by key, the oldest leave first."""

    def __init__(self, rule_set: RuleSet) -> None:
        self._known: OrderedDict[bytes | None, Outcome] = OrderedDict()
        self._held = 0
        self._rules = rule_set.rules

    def find(self, key: bytes | None) -> Outcome | None:
        """What is known under a key."""
        return self._known.get(key)

    def keep(self, key: bytes | None, outcome: Outcome) -> None:
        """Remember an outcome, if there is none under this key."""
        if key is None or key in self._known:
            return
        self._known[key] = outcome
        self._held += 1 + len(outcome.kept)
        while self._held > OUTCOMES_HELD_MAX:
            oldest = self._known.popitem(last=False)[1]
            self._held -= 1 + len(oldest.kept)

    def glance_key(self, rule: int, data: bytes, low: int, high: int) -> bytes | None:
        """The key of a scored rule's window for an outcome that is quiet, and for which glances were enough."""
        span = READERS[self._rules[rule].reader].glanced(data, low, high) if self._rules[rule].scorer else None
        return span and _key(b"glance", rule, data, (low, high), span)

    def window_key(self, rule: int, data: bytes, low: int, high: int) -> bytes | None:
        """The key of a rule's window of a document: the window, and around it the rest of its lines and the line before
        them, as far as gates look. None where its reader sees more.
        """
        reader, context = READERS[self._rules[rule].reader], self._rules[rule].context
        if not reader.lined:
            return None
        reach = max(LINE_CONTEXT_BYTES, context.lookbehind if context else 0) + 4
        floor, ceiling = max(0, low - reach), min(len(data), high + reader.ahead + reach)
        line = data.rfind(b"\n", floor, low)
        before = data.rfind(b"\n", floor, line) if line > floor else line
        first = floor if before < 0 else min(before, max(floor, low - _BESIDE_BYTES))
        after = data.find(b"\n", high, ceiling)
        last = ceiling if after < 0 else max(after + 1, min(ceiling, high + _BESIDE_BYTES))
        return _key(b"window", rule, data, (low, high), (first, last))


def _key(kind: bytes, rule: int, data: bytes, window: tuple[int, int], seen: tuple[int, int]) -> bytes:
    (low, high), (first, last) = window, seen
    # Whether the document begins and ends there is a part of what was looked at.
    head = b"%s %d %d %d %d %d " % (kind, rule, low - first, high - first, not first, last == len(data))
    return blake3(head + data[first:last]).digest()


def text_key(child: Buffer, depth: int) -> bytes:
    """The key of a text decoded from a document."""
    head = b"%s %d %d " % (child.steps[0].encode(), child.escaped, depth)
    return blake3(head + child.data).digest()


def holds_for(outcome: Outcome, child: Buffer) -> bool:
    """Whether the outcome of a decoded text is that of its bytes alone: next to an allow comment, more may count."""
    assert child.parent is not None
    low, high = child.span
    around = slice(max(0, low - LINE_CONTEXT_BYTES - 4), high + LINE_CONTEXT_BYTES + 4)
    return outcome.quiet or not _ALLOW_MARK.holds(child.parent.data[around])
