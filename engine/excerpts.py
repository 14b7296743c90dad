"""Finds the source lines of findings in a document that is read again.

The document is also scanned again, because its findings are not all of its secrets: a baseline, a threshold or the
choice of rules may have left out one that stands on the same line.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from itertools import accumulate
from typing import TYPE_CHECKING

from gossip.engine.decode.items import Container, Content, Text
from gossip.engine.identity import TenantKey, norm_hash
from gossip.engine.masking import MASK, REACH_BYTES, Span, mask_of, masked_line, with_encoded_text

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gossip.engine.detect.detector import Detector
    from gossip.schemas.excerpts import Excerpt
    from gossip.schemas.live import SecretPlace

READ_BYTES_MAX = 32 << 20
"""Most text that is read of one stored document. A finding beyond it is shown without its line."""


class Hashes:
    """Recognises secrets by their keyed hashes."""

    def __init__(self, key: TenantKey) -> None:
        self._key = key
        self._by_size: defaultdict[int, set[str]] = defaultdict(set)

    def of(self, secret: bytes) -> str:
        """Return the hash of a secret, as findings have it."""
        return self._key.secret_hash(norm_hash(secret)).hex()

    def add(self, secret_hash: str, size: int) -> None:
        """Remember a secret of `size` bytes."""
        self._by_size[size].add(secret_hash)

    def has(self, text: bytes) -> bool:
        """Whether a text is one of the secrets."""
        return len(text) in self._by_size and self.of(text) in self._by_size[len(text)]


class DocumentLines:
    """The texts of one stored document. Each member is scanned when its first line is wanted."""

    def __init__(self, contents: Iterable[Content], detectors: Sequence[Detector], hashes: Hashes) -> None:
        """Read the document. Raises the errors of its source."""
        self._detectors, self._hashes = detectors, hashes
        self._read: defaultdict[Container, list[tuple[Text, bytes]]] = defaultdict(list)
        self._scanned: dict[Container, list[_ScannedText]] = {}
        room = READ_BYTES_MAX
        for text in (one for one in contents if isinstance(one, Text)):
            data = bytearray()
            for chunk in text.chunks:
                data += chunk
                if len(data) > room:
                    # The last line may end in the middle of a secret, which no rule would then match.
                    self._read[text.container].append((text, bytes(data[: data.rfind(b"\n") + 1])))
                    return
            self._read[text.container].append((text, bytes(data)))
            room -= len(data)

    def line(self, place: SecretPlace) -> Excerpt | None:
        """Return the masked line of an occurrence, or None if the document no longer has it."""
        member = place.container_path
        if member not in self._scanned:
            self._scanned[member] = [_ScannedText(*one, self._detectors, self._hashes) for one in self._read[member]]
        return next(filter(None, (text.line(place) for text in self._scanned[member])), None)


class _ScannedText:
    """One text, and the spans of its matches."""

    def __init__(self, text: Text, data: bytes, detectors: Sequence[Detector], hashes: Hashes) -> None:
        self._data, self._hashes, self._origin = data, hashes, text.origin
        self._places: dict[tuple[str, int], tuple[Span, bool]] = {}
        """By hash and offset in the stored bytes: the span in this text, and whether the secret is encoded there."""
        spans = set()
        for detector in detectors:
            for match in detector.candidates((data,)).matches:
                span, secret_hash = (match.start, match.end), hashes.of(match.secret)
                stored = text.origin(*span) if text.origin else span
                encoded = bool(match.decode_path) and not match.escaped
                self._places.setdefault((secret_hash, stored[0]), (span, encoded))
                spans.add(with_encoded_text(data, span) if encoded else span)
                hashes.add(secret_hash, len(match.secret))
        self._spans = sorted(spans)
        self._reaches = list(accumulate((end for _, end in self._spans), max))

    def line(self, place: SecretPlace) -> Excerpt | None:
        found = self._places.get((place.secret_hash, place.start))
        # The place may come from a search for the value, or from a rule that is not at hand.
        own, encoded = found or ((self._offset(place.start), self._offset(place.end)), False)
        if found is None and self._hashes.of(self._data[own[0] : own[1]]) != place.secret_hash:
            return None
        first, last = (
            bisect_right(self._reaches, own[0] - REACH_BYTES),
            bisect_left(self._spans, (own[1] + REACH_BYTES,)),
        )
        mask = MASK if encoded else mask_of(place.preview)
        return masked_line(self._data, own, self._spans[first:last], self._hashes.has, mask)

    def _offset(self, stored: int) -> int:
        """Return the offset in this text that corresponds to one in the stored bytes."""
        if (origin := self._origin) is None:
            return stored
        return bisect_left(range(len(self._data)), stored, key=lambda at: origin(at, at + 1)[0])
