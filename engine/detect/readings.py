"""Removes duplicate matches of a structured document, which is scanned both as raw bytes and as extracted text."""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Iterable, Iterator

from gossip.engine.decode.documents import EXTRACTORS
from gossip.engine.detect.match import Match

_PUNCTUATION = re.compile(rb'[\s",\\]+')
"""The characters that JSON puts between and inside the pieces of a text."""


def without_repeats(matches: Iterable[Match], generic: frozenset[int]) -> list[Match]:
    """Return the matches of one document, in their order, without duplicates.

    A raw match and an extracted match are one leak if their secrets differ only in punctuation, or if the extracted one
    lies inside the raw one. A specific rule's match is preferred to a generic one. Of two generic matches, the raw one
    is kept if the secrets are equal, and otherwise the extracted one, which was properly decoded.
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

    dropped = {
        id(worse)
        for plain in found
        if id(plain) not in extracted
        for match in counterparts(plain)
        if (worse := _worse(plain, match, generic)) is not None
    }
    seen: set[tuple[int, bytes, int]] = set()
    kept = []
    for match in found:
        if id(match) in dropped:
            continue
        if id(match) in extracted:
            place = (match.rule, match.secret, match.start)
            if place in seen:
                continue
            seen.add(place)
        kept.append(match)
    return kept


def _worse(plain: Match, extracted: Match, generic: frozenset[int]) -> Match | None:
    """Return the match to drop of two for the same leak, or None to keep both."""
    equal = plain.secret == extracted.secret
    if extracted.rule in generic and (equal or plain.rule not in generic):
        return extracted
    if plain.rule in generic:
        return plain
    return extracted if equal and plain.rule == extracted.rule else None


def _bare(secret: bytes) -> bytes:
    return _PUNCTUATION.sub(b"", secret)
