"""Removes duplicate matches of a structured document, which is scanned both as raw bytes and as extracted text."""

from __future__ import annotations

import re
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from itertools import islice

from gossip.engine.decode.documents import EXTRACTORS
from gossip.engine.detect.match import Match
from gossip.schemas import lazy
from gossip.schemas.finding import LOCATION

_PUNCTUATION = lazy.regex(rb'[\s",\\]+')
"""The characters that JSON puts between and inside the pieces of a text."""
_ESCAPE = lazy.regex(rb"&#?\w{1,8};|\\u([0-9A-Fa-f]{4})|(?:=|\\')([0-9A-Fa-f]{2})")
"""A character as XML, JSON, quoted-printable or RTF writes it."""
_INTERRUPTION = lazy.regex(rb'[<{}\\"]|=\Z')
"""The beginning of a tag, of an RTF group or control word, or of a soft line break; the end of a JSON string."""
_RTF_MARKUP = lazy.regex(rb"[{}]+(?:\\[a-z]+-?[0-9]*[{}]*)+|(?:\\[a-z]+-?[0-9]*)+[{}]+(?:\\[a-z]+-?[0-9]*[{}]*)*")
"""The braces and control words that RTF has between a name and its value."""
_PIECE_BYTES_MIN, _COMPARED_MAX = 3, 16
_BLOCK_BYTES = 8
"""The body of a key is indexed in blocks of this length. A piece of it must hold at least two."""
_COMPRESSED = frozenset({"gzip", "zlib"})
_LOCATIONS_MAX = 5
"""Most locations that one finding lists."""


def without_repeats(matches: Iterable[Match], generic: frozenset[int]) -> list[Match]:
    """Return the matches of one document, in their order, without duplicates.

    A raw match and an extracted match are one leak if their secrets differ only in punctuation, or if the extracted one
    lies inside the raw one. A specific rule's match is preferred to a generic one. Of two generic matches, the raw one
    is kept if the secrets are equal, and otherwise the extracted one, which was properly decoded. A match that is kept
    takes over the locations of its duplicates. A generic raw match is also dropped if it is an extracted secret that
    is still escaped, or a piece of one that markup has split, or nothing but markup. So is a generic extracted match
    that is a piece of a key's body.
    """
    found = [match for match in matches if not (match.rule in generic and _RTF_MARKUP.fullmatch(match.secret))]
    read = sorted(filter(_is_extracted, found), key=lambda match: match.start)
    if not read:
        return found
    dropped = _duplicates([match for match in found if not _is_extracted(match)], read, generic)
    dropped.update(map(id, _pieces_of_keys(read, generic)))
    locations = _Locations(read)
    seen: set[tuple[int, bytes, int]] = set()
    kept = []
    for match in found:
        # The text of a PDF's table is read twice, as lines and as cells, and each has its own generic rule.
        place = (-1 if match.rule in generic else match.rule, match.secret, match.start)
        if id(match) not in dropped and not (_is_extracted(match) and place in seen):
            seen.add(place)
            kept.append(locations.added_to(match))
    return kept


def is_extracted(steps: tuple[str, ...]) -> bool:
    """Whether a decode path leads into text that was extracted from a document. An encoding may come before that."""
    return any(step in EXTRACTORS for step in steps[:2])


def _is_extracted(match: Match) -> bool:
    return is_extracted(match.decode_path)


def _duplicates(raw: list[Match], read: list[Match], generic: frozenset[int]) -> set[int]:
    """Return the ids of the matches to drop. `read` holds the extracted matches in order of position."""
    dropped: set[int] = set()
    # Matches with the same rule and secret fare alike, so a token with thousands of places is compared only once.
    extracted: dict[bytes, list[list[Match]]] = {}
    for group in _grouped(read):
        extracted.setdefault(_bare(group[0].secret), []).append(group)
    for group in _grouped(raw):
        for others in extracted.get(_bare(group[0].secret), ()):
            worse = _worse(group[0], others[0], generic)
            if worse is not None:
                dropped.update(map(id, group if worse is group[0] else others))
    starts = [match.start for match in read]
    for plain in raw:
        for match in _inside(plain, read, starts):
            if (worse := _worse(plain, match, generic)) is not None:
                dropped.add(id(worse))
    dropped.update(map(id, _garbled([match for match in raw if match.rule in generic], read)))
    # A value that both readings report under a generic rule has a place of its own, even if it is in a URL too.
    agreed = {match.secret for match in read if match.rule in generic}
    return dropped.difference(id(match) for match in raw if match.secret in agreed)


def _garbled(raw: list[Match], read: list[Match]) -> Iterator[Match]:
    """Yield the raw matches that are the beginning or the end of an extracted secret from the same bytes."""
    spans: dict[bytes, tuple[int, int]] = {}
    for match in read if raw else ():
        start, end = spans.get(match.secret, (match.start, match.end))
        spans[match.secret] = (start, max(end, match.end))
    forwards, backwards = sorted(spans), sorted(secret[::-1] for secret in spans)
    for match in raw:
        if match.secret in spans:
            continue
        cut = _INTERRUPTION.split(match.secret, 1)[0]
        pieces = {match.secret, _ESCAPE.sub(_unescaped, match.secret), _ESCAPE.sub(_unescaped, cut)}
        whole = [secret for piece in pieces for secret in _beginning_with(piece, forwards)]
        whole += [secret[::-1] for secret in _beginning_with(match.secret[::-1], backwards)]
        if any(spans[secret][0] <= match.start < spans[secret][1] for secret in whole):
            yield match


def _pieces_of_keys(read: list[Match], generic: frozenset[int]) -> Iterator[Match]:
    """Yield the generic matches that are a part of the body of an armoured key at the same position.

    All texts of a PDF have one position, and one of them holds the lines of a key joined together.
    """
    keys = [match for match in read if match.rule not in generic and match.secret.startswith(b"-----BEGIN ")]
    starts = {key.start for key in keys}
    bodies = {_bare(key.secret.split(b"-----")[2]) for key in keys if key.secret.count(b"-----") > 2}
    blocks = {block for body in bodies for block in _blocks(body)}
    for match in read if blocks else ():
        may_be_piece = match.rule in generic and len(match.secret) >= 3 * _BLOCK_BYTES and match.start in starts
        if may_be_piece and any(blocks.issuperset(_blocks(match.secret[shift:])) for shift in range(_BLOCK_BYTES)):
            yield match


def _blocks(text: bytes) -> Iterator[bytes]:
    return (text[at : at + _BLOCK_BYTES] for at in range(0, len(text) - _BLOCK_BYTES + 1, _BLOCK_BYTES))


def _beginning_with(piece: bytes, ordered: list[bytes]) -> list[bytes]:
    """Return the first of the sorted secrets that begin with `piece`, unless it is too short to tell."""
    at = bisect_left(ordered, piece)
    return [one for one in ordered[at : at + _COMPARED_MAX] if len(piece) >= _PIECE_BYTES_MIN and one.startswith(piece)]


def _unescaped(escape: re.Match[bytes]) -> bytes:
    import html

    if escape[2]:
        return bytes([int(escape[2], 16)])
    return (chr(int(escape[1], 16)) if escape[1] else html.unescape(escape[0].decode())).encode("utf-8", "replace")


def _grouped(matches: Iterable[Match]) -> Iterable[list[Match]]:
    groups: dict[tuple[int, bytes], list[Match]] = {}
    for match in matches:
        groups.setdefault((match.rule, match.secret), []).append(match)
    return groups.values()


def _inside(plain: Match, read: list[Match], starts: list[int]) -> Iterator[Match]:
    """Yield the extracted matches that lie inside a raw one.

    All secrets in a compressed span have the whole span as their place, so there the values must overlap too.
    """
    for index in range(bisect_left(starts, plain.full_start), bisect_left(starts, plain.full_end)):
        match = read[index]
        if match.end <= plain.full_end and (_COMPRESSED.isdisjoint(plain.decode_path) or _overlap(plain, match)):
            yield match


def _overlap(one: Match, other: Match) -> bool:
    return one.secret in other.secret or other.secret in one.secret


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


class _Locations:
    """The locations of extracted matches, by secret and position. They are given in order of position."""

    def __init__(self, read: Iterable[Match]) -> None:
        self._by_place: dict[tuple[bytes, int], dict[str, None]] = {}
        self._by_secret: dict[bytes, dict[str, None]] = {}
        self._matches: dict[bytes, list[Match]] = {}
        for match in read:
            self._matches.setdefault(match.secret, []).append(match)
            location = dict(match.facts).get(LOCATION, "")
            self._by_place.setdefault((match.secret, match.start), {})[location] = None
            self._by_secret.setdefault(match.secret, {})[location] = None

    def added_to(self, match: Match) -> Match:
        """Return the match with all locations at its position. In a binary document, all pages have one position."""
        same = self._matches.get(match.secret, [])
        at = bisect_right(same, match.start, key=lambda other: other.start) - 1
        if at >= 0 and (match.start == same[at].start or match.start < same[at].end):
            locations = self._by_place[match.secret, same[at].start]
        else:
            locations = self._by_secret.get(match.secret, {})
            if len(locations) != 1:
                return match
        named = list(islice(filter(None, locations), _LOCATIONS_MAX))
        more = len(locations) - ("" in locations) - len(named)
        return located(match, "; ".join(named) + (f" and {more:,} more" if more else "")) if named else match


def located(match: Match, location: str) -> Match:
    """Return the match with `location` as its place in the document."""
    others = tuple(fact for fact in match.facts if fact[0] != LOCATION)
    return match._replace(facts=(*others, (LOCATION, location)) if location else others)
