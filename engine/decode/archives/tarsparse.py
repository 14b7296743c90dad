"""Sparse members of a tar: GNU's old form, and PAX 0.0, 0.1 and 1.0."""

from __future__ import annotations

from collections.abc import Iterator

from gossip.engine.decode.archives.budget import Fault, Layer
from gossip.engine.decode.archives.source import Source
from gossip.engine.decode.archives.tarheader import BLOCK, Header, number

HOLE_BYTES_MAX = 64 * 1024
"""The most zeros yielded for a hole in a sparse member. A hole holds no secret and no line break."""

SPANS_MAX = 65_536
"""A sparse map with more spans is ignored, and the stored content is yielded without its holes."""

Spans = list[tuple[int, int]]
Sparse = tuple[int, int, int, Spans]
"""A sparse map: the bytes of the map that the member's size does not include; the bytes of stored content (0 for the
remainder of the member's size); the size with holes; and the (offset, length) spans of content.
"""


def segments(
    source: Source, layer: Layer, header: Header, pax: dict[bytes, bytes], records: list[tuple[bytes, bytes]]
) -> Sparse | None:
    """Read a sparse map (old GNU, or PAX 0.0, 0.1 or 1.0). Returns None for an ordinary member. Raises Fault."""
    try:
        if header.type == b"S":
            return _old(source, layer, header)
        if pax.get(b"GNU.sparse.major") == b"1":
            total = int(pax.get(b"GNU.sparse.realsize", b"0"))
            return 0, 0, total, _map_in_content(source, layer)
        total = int(pax.get(b"GNU.sparse.size", b"0"))
        if b"GNU.sparse.map" in pax:
            return 0, 0, total, _pairs([int(item) for item in pax[b"GNU.sparse.map"].split(b",", 2 * SPANS_MAX)])
        if records:
            return 0, 0, total, _pairs([int(value) for _, value in records])
    except ValueError as error:
        raise Fault("damaged", "map of a sparse member") from error
    return None


def _pairs(numbers: list[int]) -> Spans:
    if any(value < 0 for value in numbers):
        raise ValueError
    return list(zip(numbers[::2], numbers[1::2], strict=False))


def _entries(data: bytes, count: int) -> Iterator[tuple[int, int]]:
    for index in range(count):
        offset = number(data[index * 24 : index * 24 + 12])
        length = number(data[index * 24 + 12 : index * 24 + 24])
        if offset is None or length is None:
            raise ValueError
        if length:
            yield offset, length


def _old(source: Source, layer: Layer, header: Header) -> Sparse:
    spans = list(_entries(header.block[386:482], 4))
    more = header.block[482]
    extra = 0
    while more:
        layer.metadata(BLOCK)
        block = source.needed(BLOCK, "a map of a sparse member")
        extra += BLOCK
        spans.extend(_entries(block, 21))
        more = block[504]
    return extra, header.size, number(header.block[483:495]) or 0, spans


def _map_in_content(source: Source, layer: Layer) -> Spans:
    """Read a PAX 1.0 map: one decimal number per line, starting with the count of spans, padded to a whole block."""
    numbers: list[int] = []
    text = b""
    wanted = None
    while wanted is None or len(numbers) < wanted:
        layer.metadata(BLOCK)
        text += source.needed(BLOCK, "a map of a sparse member")
        *lines, text = text.split(b"\n")
        values = [int(line) for line in lines if line.strip(b"\0")]
        if wanted is None and values:
            wanted = 2 * values.pop(0)
        numbers.extend(values)
        if len(text) > BLOCK or len(numbers) > 2 * SPANS_MAX:
            raise ValueError
    return _pairs(numbers[:wanted])


def content(source: Source, spans: Spans, total: int, stored: int) -> Iterator[bytes]:
    """Yield the stored content with its holes as zeros. Raises Fault if the source ends early."""
    at = 0
    for offset, stated in spans:
        length = min(stated, stored)
        if offset > at:
            yield b"\0" * min(offset - at, HOLE_BYTES_MAX)
        stored -= length
        yield from source.take(length, "a sparse member")
        at = offset + length
    if stored > 0:
        yield from source.take(stored, "a sparse member")
    elif total > at:
        yield b"\0" * min(total - at, HOLE_BYTES_MAX)
