"""Collects the matches in all texts of one stored document, at their places in its bytes and without duplicates."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable
from typing import TYPE_CHECKING

from gossip.engine.detect.readings import is_extracted, located, without_repeats
from gossip.engine.redact import preview
from gossip.schemas.finding import LOCATION

if TYPE_CHECKING:
    from gossip.engine.decode.items import Container, Text
    from gossip.engine.detect.detector import Detector
    from gossip.engine.detect.match import Match
    from gossip.engine.structure.entry import Span


class DocumentMatches:
    """The matches of one document. `detector` has all rules."""

    def __init__(self, detector: Detector) -> None:
        self._detector = detector
        self._found: dict[Container, list[Match]] = {}
        self._embedded: dict[tuple[Container, bytes], set[Span]] = {}
        """For a document and a secret, the spans of its embedded files in which the secret was found."""

    def add(self, text: Text, matches: Iterable[Match]) -> None:
        """Add the matches of a text, after all of its chunks were read."""
        for match in matches:
            self._found.setdefault(text.container, []).append(_as_stored(match, text))
            for container, span in text.embedded:
                self._embedded.setdefault((container, match.secret), set()).add(span)

    def chosen(self) -> list[tuple[Match, Container]]:
        """Return each leak once, with its container. One in an attachment is not also reported in the mail's text."""
        embedded = {key: sorted(spans) for key, spans in self._embedded.items()}
        kept = [
            (match, container)
            for container, matches in self._found.items()
            for match in without_repeats(matches, self._detector.generic)
            if is_extracted(match.decode_path) or not _lies_in(match, embedded.get((container, match.secret), []))
        ]
        return self._masked(kept)

    def _masked(self, kept: list[tuple[Match, Container]]) -> list[tuple[Match, Container]]:
        """Replace secrets in locations by their previews. The name of a sheet or a column may be a secret itself."""
        locations = {location for match, _ in kept if (location := dict(match.facts).get(LOCATION))}
        if not locations:
            return kept
        named = self._detector.scan(["\n\n".join(sorted(locations)).encode()]).matches
        others = list({match.secret: match for match in named}.values())
        return [(self._without(match, others), container) for match, container in kept]

    def _without(self, match: Match, others: list[Match]) -> Match:
        location, rules = dict(match.facts).get(LOCATION, "").encode(), self._detector.rule_set.rules
        for one in (match, *others) if location else ():
            if one.secret and one.secret in location:
                location = location.replace(one.secret, preview(one.secret, rules[one.rule]).encode())
        return located(match, location.decode("utf-8", "replace"))


def _lies_in(match: Match, spans: list[Span]) -> bool:
    index = bisect_right(spans, match.start, key=lambda span: span[0]) - 1
    return index >= 0 and match.start < spans[index][1]


def _as_stored(match: Match, text: Text) -> Match:
    """Return a match with its offsets mapped back to the stored bytes, and with its location."""
    placed = match if text.locate is None else located(match, text.locate(match.start))
    if steps := text.steps if text.steps_at is None else text.steps_at(match.start):
        placed = placed._replace(decode_path=(*steps, *match.decode_path))
    if text.origin is not None:
        start, end = text.origin(match.start, match.end)
        full = (start, end) if is_extracted(text.steps) else text.origin(match.full_start, match.full_end)
        placed = placed._replace(start=start, end=end, full_start=full[0], full_end=full[1])
    return placed if text.spot is None else placed._replace(**text.spot(match.start, match.end)._asdict())
