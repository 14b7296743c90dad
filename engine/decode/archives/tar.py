"""Reader for tar archives (V7, ustar, GNU and PAX), which continues after damage and expands sparse members.

tarfile is not used: its stream mode stops at the first bad header, or takes it for the end, and keeps every header that
it has seen.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from gossip.engine.decode.archives import tarsparse
from gossip.engine.decode.archives.budget import Fault, Layer
from gossip.engine.decode.archives.model import Entry, Trouble, display
from gossip.engine.decode.archives.source import Source
from gossip.engine.decode.archives.tarheader import BLOCK, ZEROS, Header, parse

_NO_CONTENT = frozenset(b"2 3 4 5 6 K V N D g".split())


@dataclass(slots=True)
class _Next:
    """The values that extension headers set for the member that follows them."""

    name: bytes | None = None
    pax: dict[bytes, bytes] = field(default_factory=dict)
    segments: list[tuple[bytes, bytes]] = field(default_factory=list)
    """PAX sparse records. They are a list because their keys repeat."""


def read_tar(source: Source, name: str, layer: Layer) -> Iterator[Entry | Trouble]:
    """Yield the regular files of a tar archive. The content of a damaged stretch is yielded as `<damaged>`."""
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
        if kind in {b"L", b"x", b"X"}:
            _extend(source, layer, header, coming)
            continue
        if kind in {b"K", b"g"}:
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
    for key, value in _records(data):
        if key in {b"GNU.sparse.offset", b"GNU.sparse.numbytes"}:
            if len(coming.segments) < 2 * tarsparse.SPANS_MAX:
                coming.segments.append((key, value))
        elif key in {b"size", b"path"} or key.startswith(b"GNU.sparse."):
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
    """Yield the entry of a header, if it has content, then skip to the end of its stored data."""
    pax = coming.pax
    size = header.size
    if (stated := pax.get(b"size", b"")).isdigit() and len(stated) < 20:
        size = int(stated)
    name = pax.get(b"GNU.sparse.name") or pax.get(b"path") or coming.name or header.name
    folder = header.type in {b"\0", b"0"} and size == 0 and name.endswith(b"/")
    start = source.position
    if header.type == b"1" and (size == 0 or _header_follows(source)):
        return
    extra = 0
    if header.type in _NO_CONTENT or folder:
        if header.type in {b"2", b"3", b"4", b"5", b"6", b"V"} and _header_follows(source):
            return
    else:
        label = display(name, layer.limits.name_bytes_max)
        try:
            sparse = tarsparse.segments(source, layer, header, pax, coming.segments)
        except Fault:
            layer.budget.tick()
            sparse = None
        if sparse is None:
            chunks = source.take(size, "a member")
        else:
            extra, stored, total, spans = sparse
            chunks = tarsparse.content(source, spans, total, stored or size - (source.position - start))
        yield Entry(label, chunks)
    done = source.position - start
    source.skip(max(_padded(size) + extra - done, 0))


def _header_follows(source: Source) -> bool:
    """Whether the next block is a header or zeros, in which case the entry has no content, whatever its size field."""
    block = source.peek(BLOCK)
    return block in {ZEROS, b""} or parse(block) is not None
