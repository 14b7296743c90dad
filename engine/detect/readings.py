"""One leak, one finding: what a structured document says both in its bytes and in what an extractor read from them."""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Iterable, Iterator

from gossip.engine.decode.documents import EXTRACTORS
from gossip.engine.detect.match import Match

_PUNCTUATION = re.compile(rb'[\s",\\]+')
"""What JSON puts between the pieces of a text, and into them."""


def without_repeats(matches: Iterable[Match], generic: frozenset[int]) -> list[Match]:
    """The matches of one document, in their order, less those that repeat another one.

    A match in the bytes and one in an extracted text are one leak if their secrets are equal but for punctuation, or if
    the extracted one lies inside the other. Of two, a specific rule's stays; of two generic ones, that in the bytes if
    it has the same secret, else the extracted one: it was read as it is meant.
    """
    found = list(matches)
    read = [match for match in found if match.decode_path and match.decode_path[0] in EXTRACTORS]
    if not read:
        return found
    read.sort(key=lambda match: match.start)
    extracted = set(map(id, read))
    starts = [match.start for match in read]
    by_secret: dict[bytes, list[Match]] = {}
    for match in read:
        by_secret.setdefault(_bare(match.secret), []).append(match)

    def counterparts(plain: Match) -> Iterator[Match]:
        yield from by_secret.get(_bare(plain.secret), ())
        for match in read[bisect_left(starts, plain.full_start) : bisect_left(starts, plain.full_end)]:
            if match.end <= plain.full_end:
                yield match

    fallen = {
        id(worse)
        for plain in found
        if id(plain) not in extracted
        for match in counterparts(plain)
        if (worse := _worse(plain, match, generic)) is not None
    }
    seen: set[tuple[int, bytes, int]] = set()
    kept = []
    for match in found:
        if id(match) in fallen:
            continue
        if id(match) in extracted:
            place = (match.rule, match.secret, match.start)
            if place in seen:
                continue
            seen.add(place)
        kept.append(match)
    return kept


def _worse(plain: Match, extracted: Match, generic: frozenset[int]) -> Match | None:
    """Which of two matches for one leak falls; None: both say something."""
    equal = plain.secret == extracted.secret
    if extracted.rule in generic and (equal or plain.rule not in generic):
        return extracted
    if plain.rule in generic:
        return plain
    return extracted if equal and plain.rule == extracted.rule else None


def _bare(secret: bytes) -> bytes:
    return _PUNCTUATION.sub(b"", secret)
