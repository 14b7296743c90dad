"""Reader for tar archives (V7, ustar, GNU and PAX), which continues after damage and expands sparse members.

tarfile is not used: its stream mode stops at the first bad header, or takes it for the end, and keeps every header that
it has seen.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from gossip.engine.decode.archives.budget import Fault, Layer
from gossip.engine.decode.archives.model import Entry, Trouble, display
from gossip.engine.decode.archives.source import Source
from gossip.engine.decode.archives.tarheader import BLOCK, ZEROS, Header, number, parse

_NO_CONTENT = frozenset(b"2 3 4 5 6 K V N D g".split())

_HOLE_BYTES_MAX = 64 * 1024
"""The most zeros yielded for a hole in a sparse member. A hole holds no secret and no line break."""

_SPANS_MAX = 65_536
"""A sparse map with more spans is ignored, and the stored content is yielded without its holes."""

_Spans = list[tuple[int, int]]
_SparseMap = tuple[int, int, int, _Spans]
"""A sparse map: the bytes of the map that the member's size does not include; the bytes of stored content (0 for the
remainder of the member's size); the size with holes; and the (offset, length) spans of content.
"""


@dataclass(slots=True)
class _Next:
    """The values that extension headers set for the member that follows them."""

    name: bytes | None = None
    pax: dict[bytes, bytes] = field(default_factory=dict)
    segments: list[tuple[bytes, bytes]] = field(default_factory=list)
    """PAX sparse records. They are a list because their keys repeat."""


def read_tar(source: Source, name: str, layer: Layer) -> Iterator[Entry | Trouble]:
    """Yield the files and hard links of a tar archive. The content of a damaged stretch is yielded as `<damaged>`."""
    coming = _Next()
    ended = False
    while block := source.exactly(BLOCK):
        if not block.strip(b"\0"):
            ended = True
            layer.budget.tick()
            continue
        header = parse(block)
        if header is None:
            source.unread(block)
            if ended:
                yield Trouble(None, "trailing-data", "something follows the end")
                yield Entry("<trailing>", source.rest())
            else:
                yield Trouble(None, "damaged", "a header is damaged")
                gap = _gap(source, layer)
                yield Entry("<damaged>", gap)
                layer.drain(gap)
            coming = _Next()
            continue
        layer.entry()
        kind = header.type
        if kind in {b"K", b"L", b"x", b"X"}:
            _extend(source, layer, header, coming)
            continue
        if kind == b"g":
            layer.metadata(header.size)
            source.skip(_padded(header.size))
            continue
        yield from _member(source, layer, header, coming)
        coming = _Next()


def _padded(size: int) -> int:
    return -(-size // BLOCK) * BLOCK


def _gap(source: Source, layer: Layer) -> Iterator[bytes]:
    """Yield the blocks up to the next valid header."""
    while block := source.exactly(BLOCK):
        layer.budget.tick()
        if block[257:262] == b"ustar" and parse(block) is not None:
            source.unread(block)
            return
        yield block


def _extend(source: Source, layer: Layer, header: Header, coming: _Next) -> None:
    """Read a long name or PAX records into `coming`."""
    layer.metadata(header.size)
    data = source.needed(_padded(header.size), "an extension header")[: header.size]
    if header.type == b"L":
        coming.name = data.split(b"\0", 1)[0]
        return
    if header.type == b"K":
        coming.pax.setdefault(b"linkpath", data.split(b"\0", 1)[0])
        return
    for key, value in _records(data):
        if key in {b"GNU.sparse.offset", b"GNU.sparse.numbytes"}:
            if len(coming.segments) < 2 * _SPANS_MAX:
                coming.segments.append((key, value))
        elif key in {b"size", b"path", b"linkpath"} or key.startswith(b"GNU.sparse."):
            coming.pax[key] = value


def _records(data: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Yield the PAX records (`length key=value\\n`) up to the first malformed one."""
    at = 0
    while at < len(data):
        space = data.find(b" ", at, at + 20)
        digits = data[at:space] if space > 0 else b""
        if not digits.isdigit():
            return
        end = at + int(digits)
        key, equals, value = data[space + 1 : end - 1].partition(b"=")
        if not equals or end <= space or end > len(data):
            return
        yield key, value
        at = end


def _member(source: Source, layer: Layer, header: Header, coming: _Next) -> Iterator[Entry]:
    """Yield the entry of a header, if it has content or is a hard link, then skip to the end of its stored data."""
    pax = coming.pax
    size = header.size
    if (stated := pax.get(b"size", b"")).isdigit() and len(stated) < 20:
        size = int(stated)
    name = pax.get(b"GNU.sparse.name") or pax.get(b"path") or coming.name or header.name
    folder = header.type in {b"\0", b"0"} and size == 0 and name.endswith(b"/")
    start = source.position
    if header.type == b"1" and (size == 0 or _header_follows(source)):
        if link := pax.get(b"linkpath") or header.block[157:257].split(b"\0", 1)[0]:
            most = layer.limits.name_bytes_max
            yield Entry(display(name, most), iter(()), link=display(link, most))
        return
    extra = 0
    if header.type in _NO_CONTENT or folder:
        if header.type in {b"2", b"3", b"4", b"5", b"6", b"V"} and _header_follows(source):
            return
    else:
        label = display(name, layer.limits.name_bytes_max)
        try:
            sparse = _sparse_map(source, layer, header, pax, coming.segments)
        except Fault:
            layer.budget.tick()
            sparse = None
        if sparse is None:
            # An unusable map was read in part. The blocks of a GNU map do not count towards the member's size.
            extra = source.position - start if header.type == b"S" else 0
            chunks = source.take(size + extra - (source.position - start), "a member")
        else:
            extra, stored, total, spans = sparse
            chunks = _sparse_content(source, spans, total, stored or size - (source.position - start))
        yield Entry(label, chunks, size=size)
    done = source.position - start
    source.skip(max(_padded(size) + extra - done, 0))


def _header_follows(source: Source) -> bool:
    """Whether the next block is a header or zeros, in which case the entry has no content, whatever its size field."""
    block = source.peek(BLOCK)
    return block in {ZEROS, b""} or parse(block) is not None


def _sparse_map(
    source: Source, layer: Layer, header: Header, pax: dict[bytes, bytes], records: list[tuple[bytes, bytes]]
) -> _SparseMap | None:
    """Read a sparse map (old GNU, or PAX 0.0, 0.1 or 1.0). Returns None for an ordinary member. Raises Fault."""
    try:
        if header.type == b"S":
            return _gnu_map(source, layer, header)
        if pax.get(b"GNU.sparse.major") == b"1":
            total = int(pax.get(b"GNU.sparse.realsize", b"0"))
            return 0, 0, total, _map_in_content(source, layer)
        total = int(pax.get(b"GNU.sparse.size", b"0"))
        if b"GNU.sparse.map" in pax:
            return 0, 0, total, _spans([int(item) for item in pax[b"GNU.sparse.map"].split(b",", 2 * _SPANS_MAX)])
        if records:
            return 0, 0, total, _spans([int(value) for _, value in records])
    except ValueError as error:
        raise Fault("damaged", "map of a sparse member") from error
    return None


def _spans(numbers: list[int]) -> _Spans:
    if any(value < 0 for value in numbers):
        raise ValueError
    return list(zip(numbers[::2], numbers[1::2], strict=False))


def _gnu_spans(data: bytes, count: int) -> Iterator[tuple[int, int]]:
    for index in range(count):
        offset = number(data[index * 24 : index * 24 + 12])
        length = number(data[index * 24 + 12 : index * 24 + 24])
        if offset is None or length is None:
            raise ValueError
        if length:
            yield offset, length


def _gnu_map(source: Source, layer: Layer, header: Header) -> _SparseMap:
    spans = list(_gnu_spans(header.block[386:482], 4))
    more = header.block[482]
    extra = 0
    while more:
        layer.metadata(BLOCK)
        block = source.needed(BLOCK, "a map of a sparse member")
        extra += BLOCK
        spans.extend(_gnu_spans(block, 21))
        more = block[504]
    return extra, header.size, number(header.block[483:495]) or 0, spans


def _map_in_content(source: Source, layer: Layer) -> _Spans:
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
        if len(text) > BLOCK or len(numbers) > 2 * _SPANS_MAX:
            raise ValueError
    return _spans(numbers[:wanted])


def _sparse_content(source: Source, spans: _Spans, total: int, stored: int) -> Iterator[bytes]:
    """Yield the stored content with its holes as zeros. Raises Fault if the source ends early."""
    at = 0
    for offset, stated in spans:
        length = min(stated, stored)
        if offset > at:
            yield b"\0" * min(offset - at, _HOLE_BYTES_MAX)
        stored -= length
        yield from source.take(length, "a sparse member")
        at = offset + length
    if stored > 0:
        yield from source.take(stored, "a sparse member")
    elif total > at:
        yield b"\0" * min(total - at, _HOLE_BYTES_MAX)
