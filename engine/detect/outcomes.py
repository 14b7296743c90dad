"""A cache of the outcomes of windows and decoded texts, keyed by content: versions of a file share most of them.

An outcome depends only on the bytes that were read, so those form the key: for a window, the surrounding lines as far
as any gate reads; for a decoded text, its bytes or those that it was made from. Offsets are stored relative to those
bytes. Line numbers depend on the whole document and are computed again.
"""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from blake3 import blake3

from gossip.engine.limits import KEYWORD_RADIUS_BYTES, LINE_CONTEXT_BYTES, OUTCOMES_HELD_MAX
from gossip.engine.matching import Pattern
from gossip.engine.structure.readers import READERS

if TYPE_CHECKING:
    from collections import Counter
    from collections.abc import Mapping

    from gossip.engine.detect.buffer import Buffer
    from gossip.engine.detect.judge import Judged
    from gossip.engine.rules.model import RuleSet

_BESIDE_BYTES = KEYWORD_RADIUS_BYTES + 4
"""Bytes read on each side regardless of line breaks: for keywords, the window, and look-around assertions."""
_ALLOW_MARK = Pattern(rb"(?i):allow|:ignore|pragma:")
"""Every allow comment contains a match of this pattern."""

Headings = list[tuple[int, tuple[int, int]]]
"""The rule and the span of each match of a walking rule whose structure is still to be read. If only an excerpt shows a
match (see `Buffer.excerpt`), its span refers to the text that the excerpt is from, which holds the whole structure.
"""


class Kept(NamedTuple):
    """A match that passed every gate. Spans are byte offsets in the document, or in text decoded from it."""

    rule: int
    span: tuple[int, int]
    full: tuple[int, int]
    judged: Judged
    secret: bytes
    steps: tuple[str, ...] = ()
    escaped: bool = False
    inner: tuple[tuple[int, int], ...] = ()
    """See `Match.inner`."""

    def moved(self, by: int) -> Kept:
        """Return this match with its spans shifted."""
        if not by:
            return self
        (start, end), (first, last) = self.span, self.full
        span, full = (start + by, end + by), (first + by, last + by)
        return Kept(self.rule, span, full, self.judged, self.secret, self.steps, self.escaped, self.inner)


@dataclass(slots=True, repr=False, eq=False)
class Outcome:
    """The complete result of scanning one window or decoded text."""

    kept: list[Kept]
    suppressed: dict[str, int]
    """Rejected candidates by gate."""
    items: int = 0
    """The number of decoded buffers that were deducted from the budget. `size` is their total in bytes."""
    size: int = 0
    dropped: dict[str, int] = field(default_factory=dict)
    headings: Headings = field(default_factory=list)

    @property
    def quiet(self) -> bool:
        """Whether no candidate got past the scorer, so that no gate has read the surrounding text."""
        return not self.kept and len(self.suppressed) == ("scorer" in self.suppressed)

    def found(self, at: int) -> list[Kept]:
        """Return the matches, shifted for an occurrence of the cached bytes at offset `at`."""
        return [one.moved(at) for one in self.kept] if self.kept else self.kept


def moved_headings(headings: Headings, by: int) -> Headings:
    """Return headings with their spans shifted."""
    return [(rule, (start + by, end + by)) for rule, (start, end) in headings]


def more(counts: Mapping[str, int], before: Mapping[str, int]) -> dict[str, int]:
    """Return the increase of each count. The result is a plain dictionary, because a Counter is slower."""
    if counts == before:
        return {}
    return {name: count - before.get(name, 0) for name, count in counts.items() if count != before.get(name, 0)}


def add_counts(counts: Counter[str], grown: Mapping[str, int]) -> None:
    """Add the counts in `grown` to `counts`."""
    for name, count in grown.items():
        counts[name] += count


class Outcomes:
    """A bounded cache of outcomes, which evicts the least recently used first."""

    def __init__(self, rule_set: RuleSet) -> None:
        self._known: OrderedDict[bytes | None, Outcome] = OrderedDict()
        self._held = 0
        self._rules = rule_set.rules

    def find(self, key: bytes | None) -> Outcome | None:
        """Return the outcome cached under a key, or None."""
        outcome = self._known.get(key)
        if outcome is not None:
            self._known.move_to_end(key)
        return outcome

    def keep(self, key: bytes | None, outcome: Outcome) -> None:
        """Cache an outcome, unless the key is None or already present."""
        if key is None or key in self._known:
            return
        self._known[key] = outcome
        self._held += 1 + len(outcome.kept) + len(outcome.headings)
        while self._held > OUTCOMES_HELD_MAX:
            oldest = self._known.popitem(last=False)[1]
            self._held -= 1 + len(oldest.kept) + len(oldest.headings)

    def glance_key(self, rule: int, data: bytes, low: int, high: int) -> bytes | None:
        """Return a narrow key for a scored rule's window, valid only for quiet outcomes that needed just glances."""
        span = READERS[self._rules[rule].reader].glanced(data, low, high) if self._rules[rule].scorer else None
        return span and _key(b"glance", rule, data, (low, high), span)

    def window_key(self, rule: int, data: bytes, low: int, high: int) -> bytes | None:
        """Return the key of a rule's window, or None if the rule's reader sees more than the lines of the match. The
        key covers the window, the rest of its lines and the line before them, as far as gates read.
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
    # The outcome also depends on whether these bytes are at the start or the end of the document.
    head = b"%s %d %d %d %d %d " % (kind, rule, low - first, high - first, not first, last == len(data))
    return blake3(head + data[first:last]).digest()


def matches_key(rule: int, data: bytes, window: tuple[int, int]) -> bytes:
    """The key of a rule's matches in a window, before any gate. Assertions read the bytes beside it."""
    return _key(b"matches", rule, data, window, (max(0, window[0] - 4), min(len(data), window[1] + 4)))


def stored_key(transform: int, data: bytes, span: tuple[int, int]) -> bytes:
    """The key of a window that a transform rewrites. The byte before it shows whether its first line is cut off."""
    low, high = span
    return _key(b"stored", transform, data, span, (max(0, low - 1), high))


def text_key(child: Buffer, depth: int) -> bytes:
    """The key of a text decoded from a document."""
    head = b"%s %d %d " % (child.steps[0].encode(), child.escaped, depth)
    if child.undecorated and child.parent is not None:
        # Which matches count depends on where the decoration stood, and on whether the text is cut off.
        (low, high), stored = child.span, child.parent.data
        head += b"%d %d %d " % (len(child.data), not low, high == len(stored))
        return blake3(head + child.data + stored[max(0, low - 1) : high]).digest()
    return blake3(head + child.data).digest()


def holds_at(outcome: Outcome, data: bytes, span: tuple[int, int]) -> bool:
    """Whether the outcome of a decoded span depends only on its bytes. An allow comment beside it could change that."""
    low, high = span
    around = slice(max(0, low - LINE_CONTEXT_BYTES - 4), high + LINE_CONTEXT_BYTES + 4)
    return outcome.quiet or not _ALLOW_MARK.holds(data[around])
