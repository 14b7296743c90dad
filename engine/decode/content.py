"""Extraction of everything in one stored document that can be scanned as text.

Archives are opened, UTF-16 and UTF-32 are converted, structured documents yield their extracted text as well as their
raw bytes, and binary content is left out. Whatever cannot be read is reported, and reading continues.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from io import BytesIO
from typing import BinaryIO, NamedTuple

from gossip.engine.decode.archives import archive_kind
from gossip.engine.decode.documents import Part, extract, extractor_for
from gossip.engine.decode.documents.limits import INPUT_BYTES_MAX
from gossip.engine.decode.segment import Segment, Spot
from gossip.engine.decode.transforms.utf import WideText, utf_encoding
from gossip.engine.limits import BINARY_SNIFF_BYTES

Span = tuple[int, int]
_SEARCHED_BYTES_MAX = 1 << 20
"""Most bytes of a part's stored span that are searched to locate one match."""


def is_binary(data: bytes) -> bool:
    """Whether content that begins with `data` is binary: a NUL within the first 8 KiB, as Git decides it."""
    return data.find(b"\0", 0, BINARY_SNIFF_BYTES) >= 0


@dataclass(frozen=True, slots=True)
class Policy:
    """The kinds of content that are scanned besides plain text."""

    archives: bool = True
    """Open archives and structured documents."""
    binary: bool = False
    """Scan binary content of no known format."""


class Text(NamedTuple):
    """Bytes to scan. `chunks` can be read once, and must be read before the next text is requested."""

    chunks: Iterable[bytes]
    container: tuple[str, ...] = ()
    steps: tuple[str, ...] = ()
    """The decode path so far: an encoding such as `utf-16le`, or the kind of a structured document."""
    origin: Callable[[int, int], Span] | None = None
    """Maps a half-open span of the text to the stored bytes; None if they are equal. Call it after reading `chunks`."""
    spot: Callable[[int, int], Spot] | None = None
    """Maps a half-open span of the stored bytes to its line and column; None if those in the text are to be used."""
    alone: bool = True
    """False if other texts come from the same bytes, and so may yield the same matches."""


class Gap(NamedTuple):
    """Content that should have been scanned and was not."""

    reason: str
    container: tuple[str, ...]
    detail: str


class Left(NamedTuple):
    """Content that the policy leaves out."""

    reason: str
    container: tuple[str, ...] = ()


Content = Text | Gap | Left


def contents(
    name: str,
    chunks: Iterable[bytes],
    policy: Policy,
    clock: Callable[[], float],
    seekable: Callable[[], BinaryIO] | None = None,
) -> Iterator[Content]:
    """Yield the contents of one document. `name` is empty if unknown; `seekable` reopens the content as a file.

    Each item must be consumed before the next one is requested.
    """
    head, whole = _peek(chunks)
    kind = archive_kind(name, head) if policy.archives else None
    if kind is None:
        yield from _leaf(name, head, whole, (), policy)
        return
    from gossip.engine.decode.archives import ArchiveLimits, ChunkStream, Member, expand

    stream: BinaryIO = ChunkStream(whole) if seekable is None else seekable()  # type: ignore[assignment]
    with stream:
        for item in expand(kind, name, stream, ArchiveLimits(), clock):
            if isinstance(item, Member):
                first, rest = _peek(item.chunks)
                yield from _leaf(item.path[-1] if item.path else name, first, rest, item.path, policy)
            else:
                yield Gap(f"archive-{item.reason}", item.path, item.detail)


def is_plain(name: str, data: bytes, policy: Policy) -> bool:
    """Whether `contents` would yield only `data`, unchanged. Also False if a quick check cannot tell."""
    if is_binary(data):  # also true of UTF-16 and UTF-32, which have NUL bytes
        return False
    if not policy.archives:
        return True
    return archive_kind(name, data) is None and extractor_for(name, data) is None


def _peek(chunks: Iterable[bytes]) -> tuple[bytes, Iterator[bytes]]:
    """Return enough leading bytes to recognise the format, and an iterator over the whole content."""
    rest = iter(chunks)
    head = next(rest, b"")
    while len(head) < BINARY_SNIFF_BYTES:
        more = next(rest, None)
        if more is None:
            return head, iter((head,))
        head += more
    return head, itertools.chain((head,), rest)


def _leaf(
    name: str, head: bytes, whole: Iterator[bytes], container: tuple[str, ...], policy: Policy
) -> Iterator[Content]:
    kind = extractor_for(name, head) if policy.archives else None
    if kind is not None:
        yield from _document(kind, name, head, whole, container, policy)
        return
    encoding = utf_encoding(head)
    if encoding is not None:
        text = WideText(encoding)
        yield Text(text.chunks(whole), container, (encoding,), text.origin)
    elif policy.binary or not is_binary(head):
        yield Text(whole, container)
    else:
        yield Left("binary", container)


def _document(
    kind: str, name: str, head: bytes, whole: Iterator[bytes], container: tuple[str, ...], policy: Policy
) -> Iterator[Content]:
    """Yield the raw bytes of a structured document, if they are text, and the text extracted from it."""
    held = BytesIO()
    for chunk in whole:
        held.write(chunk)
        if held.tell() > INPUT_BYTES_MAX:
            yield Gap("document-too-large", container, f"a {kind} document of more than {INPUT_BYTES_MAX} bytes")
            rest = itertools.chain((held.getvalue(),), whole)
            yield Left("binary", container) if is_binary(head) and not policy.binary else Text(rest, container)
            return
    data = held.getvalue()
    readable = policy.binary or not is_binary(head)
    if readable:
        yield Text((data,), container, alone=False)
    extracted = extract(kind, name, data)
    spot = Segment(data, 0, 0, 0, last=True).spot if readable else None
    for part in extracted.parts:
        if readable and part.text == data[part.start : part.end]:
            continue  # already scanned in the raw bytes
        origin = _found(part, data) if readable else _fixed(part)
        yield Text((part.text,), container, (extracted.kind,), origin, spot, alone=False)
    if extracted.problem:
        yield Gap("document-damaged", container, extracted.problem)
    if extracted.truncated:
        yield Gap("document-truncated", container, f"a {kind} document holds more text than is taken from one")


def _fixed(part: Part) -> Callable[[int, int], Span]:
    return lambda _start, _end: (part.start, part.end)


def _found(part: Part, data: bytes) -> Callable[[int, int], Span]:
    """Return an origin that finds a span's bytes verbatim in the document, or falls back to the whole part."""

    def origin(start: int, end: int) -> Span:
        at = data.find(part.text[start:end], part.start, min(part.end, part.start + _SEARCHED_BYTES_MAX))
        return (part.start, part.end) if at < 0 else (at, at + end - start)

    return origin
