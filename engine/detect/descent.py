"""Finds the matches in all texts that are made from a document by decoding it or by removing its decoration."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.engine.decode.transforms import DECORATIONS, TRANSFORMS
from gossip.engine.decode.transforms.base import WindowTransform
from gossip.engine.detect.decoration import children
from gossip.engine.detect.nested import REFUSALS
from gossip.engine.detect.outcomes import Outcome, add_counts, holds_at, more, moved_headings, stored_key, text_key

if TYPE_CHECKING:
    from collections import Counter
    from collections.abc import Callable, Iterable, Iterator

    from gossip.engine.decode.transforms import Hit
    from gossip.engine.detect.buffer import Buffer
    from gossip.engine.detect.confirm import Confirmer, Windows
    from gossip.engine.detect.nested import Budget
    from gossip.engine.detect.outcomes import Headings, Kept, Outcomes
    from gossip.engine.structure.entry import Span

    Encoded = dict[int, list[Hit]]
    """The hits of each transform."""


class Descent:
    """The descent from one segment into its decoded texts. The spans of the matches refer to the segment.

    `read` runs the prefilter on a text, and `suppressed` is the confirmer's count of rejected candidates.
    """

    def __init__(
        self,
        root: Buffer,
        budget: Budget,
        confirmer: Confirmer,
        read: Callable[[bytes], tuple[Windows, Encoded]],
        suppressed: Counter[str],
    ) -> None:
        self.headings: Headings = []
        """The beginnings of structures that only excerpts have shown so far. The caller reads them in the segment."""
        self._root = root
        self._budget = budget
        self._confirmer = confirmer
        self._read = read
        self._suppressed = suppressed

    def matches(self, encoded: Encoded) -> Iterator[Kept]:
        """Yield the matches in everything that is decoded at these hits."""
        for child in children(self._root, encoded, self._budget):
            yield from self._inside(child, self._root, self.headings)

    def known_matches(self, encoded: Encoded, cache: Outcomes) -> Iterator[Kept]:
        """Like `matches`, but reuses the outcomes of identical bytes in earlier documents."""
        root, budget = self._root, self._budget
        if not budget.depth:  # nothing is decoded, and the refusal is counted once for all encodings
            yield from self.matches({number: hits for number, hits in encoded.items() if number not in DECORATIONS})
        for number in sorted(encoded if budget.depth else encoded.keys() & DECORATIONS):
            transform = TRANSFORMS[number]
            if isinstance(transform, WindowTransform):
                # Rewriting a window costs more than scanning the result, so the stored bytes are the key.
                for span in transform.windows(root.data, encoded[number]):
                    key = stored_key(number, root.data, span)
                    yield from self._outcome(cache, key, span, self._in_window(transform, span)).found(span[0])
                continue
            for child in children(root, {number: encoded[number]}, budget):
                key = text_key(child, budget.depth)
                for one in self._outcome(cache, key, child.span, self._inside(child, child, self.headings)).kept:
                    yield one._replace(span=child.outer(*one.span), full=child.outer(*one.full))

    def _inside(self, buffer: Buffer, top: Buffer, outer: Headings) -> Iterator[Kept]:
        """Yield the matches in a decoded buffer and, recursively, in everything decoded from it, as spans of `top`."""
        windows, encoded = self._read(buffer.data)
        headings, dropped = outer if buffer.excerpt else [], self._budget.dropped
        yield from self._confirmer.matches(buffer, windows, top, dropped, headings)
        for child in children(buffer, encoded, self._budget):
            yield from self._inside(child, top, headings)
        if headings and not buffer.excerpt:
            yield from self._confirmer.headed(buffer, headings, top, dropped)

    def _in_window(self, transform: WindowTransform, span: Span) -> Iterator[Kept]:
        """Yield the matches in the texts of one window, as spans of the window."""
        for child in map(self._root.child, transform.decode_window(self._root.data, *span)):
            if child.undecorated or self._budget.allows(len(child.data)):
                yield from (one.moved(-span[0]) for one in self._inside(child, self._root, self.headings))

    def _outcome(self, cache: Outcomes, key: bytes, span: Span, scan: Iterable[Kept]) -> Outcome:
        """Return the outcome of the stored bytes at `span`. The generator `scan` runs only if it is not cached."""
        budget, data, low = self._budget, self._root.data, span[0]
        outcome = cache.find(key)
        if outcome is not None and holds_at(outcome, data, span) and budget.take(outcome.items, outcome.size):
            add_counts(self._suppressed, outcome.suppressed)
            add_counts(budget.dropped, outcome.dropped)
            if outcome.headings:
                self.headings += moved_headings(outcome.headings, low)
            return outcome
        suppressed, dropped, (items, size) = dict(self._suppressed), dict(budget.dropped), budget.left
        earlier, kept = len(self.headings), list(scan)
        refused, headings = more(budget.dropped, dropped), moved_headings(self.headings[earlier:], -low)
        items, size = items - budget.left[0], size - budget.left[1]
        outcome = Outcome(kept, more(self._suppressed, suppressed), items, size, refused, headings)
        if not refused.keys() & REFUSALS and holds_at(outcome, data, span):
            cache.keep(key, outcome)
        return outcome
