"""Extraction of everything in one stored document that can be scanned as text.

Every file goes through the same recognition, whether it is the document itself, a member of an archive or embedded in
another document: archives and binary formats first, then the text encoding, then text formats. Structured documents
yield their extracted text as well as their raw bytes. Readers only return what they covered and why they stopped; this
module turns the rest into gaps, and names what is left out.
"""

from __future__ import annotations

import os
from collections import Counter, deque
from collections.abc import Callable, Iterable, Iterator
from io import BytesIO
from typing import BinaryIO, NamedTuple

from gossip.engine.decode.archives.kinds import ZIP_TAIL_BYTES, archive_kind, ends_like_zip, may_precede_zip
from gossip.engine.decode.binary import description, is_binary
from gossip.engine.decode.chunks import gather, peek
from gossip.engine.decode.documents import Extracted, Part, extract
from gossip.engine.decode.documents.limits import (
    EMBEDDED_BYTES_FLOOR,
    EMBEDDED_DEPTH_MAX,
    EMBEDDED_RATIO_MAX,
    INPUT_BYTES_MAX,
    OUTPUT_BYTES_MAX,
    WORKBOOK_BYTES_MAX,
    WORKBOOK_MEMBERS_MAX,
    input_bytes_max,
)
from gossip.engine.decode.documents.recognise import binary_kind, text_kind
from gossip.engine.decode.encodings import Converter, text_reader, wide_strings
from gossip.engine.decode.extracted import Original, gaps_of, in_utf8, without_encoded
from gossip.engine.decode.items import Container, Content, Gap, Left, Text
from gossip.engine.decode.plain import Policy, has_format, needs_no_conversion
from gossip.engine.structure.entry import Span
from gossip.schemas.summary import MEDIA

__all__ = ["Content", "Gap", "Left", "Policy", "Text", "contents", "is_binary", "member_contents"]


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
    return _Reader(policy, clock).file(_File(name), chunks, seekable)


def member_contents(
    name: str, chunks: Iterable[bytes], policy: Policy, clock: Callable[[], float], held_bytes_max: int
) -> Iterator[Content]:
    """Like `contents`, for a member that counts as a document of its own. The limit is for zips and binary programs."""
    return _Reader(policy, clock, held_bytes_max).file(_File(name, (name,)), chunks)


def _needs_conversion(data: bytes) -> bool:
    """Whether `data` is text with wide characters or stray NULs, at its start or later."""
    return text_reader(data) is not None or not (needs_no_conversion(data) or is_binary(data))


def _is_of_workbook(name: str) -> bool:
    if "xl" not in name[:3].lower():  # spares other archives the loading of the reader
        return False
    from gossip.engine.decode.documents.workbook import is_workbook_member

    return is_workbook_member(name)


class _File(NamedTuple):
    """The name and position of a file within the stored document."""

    name: str
    container: Container = ()
    depth: int = 0
    """The number of documents and programs around it. The archive readers limit the nesting of archives."""


class _Reader:
    """Reads one stored document, and bounds what the files embedded in it may expand to."""

    def __init__(self, policy: Policy, clock: Callable[[], float], held_bytes_max: int = 0) -> None:
        self._held_bytes_max = held_bytes_max
        self._policy = policy
        self._clock = clock
        self._room = EMBEDDED_BYTES_FLOOR

    def file(
        self, file: _File, chunks: Iterable[bytes], seekable: Callable[[], BinaryIO] | None = None
    ) -> Iterator[Content]:
        """Yield the contents of a file that may be an archive."""
        head, whole = peek(chunks)
        kind = archive_kind(file.name, head) if self._policy.archives else None
        if kind is not None:
            return self._archive(kind, file, whole, seekable)
        return self._unpacked(file, head, whole, seekable)

    def _unpacked(
        self, file: _File, head: bytes, whole: Iterator[bytes], seekable: Callable[[], BinaryIO] | None = None
    ) -> Iterator[Content]:
        """Yield the contents of a file that does not begin like an archive. A program may still end in a zip."""
        if not (self._policy.archives and may_precede_zip(head)):
            yield from self._leaf(file, head, whole)
            return
        # A large script is nearly always the launcher of the zip behind it, and a large program hardly ever.
        limit = INPUT_BYTES_MAX if head.startswith(b"#!") else self._held_bytes_max or INPUT_BYTES_MAX
        data = gather(whole, limit) if seekable is None else whole
        if isinstance(data, bytes):
            whole, seekable = iter((data,)), lambda: BytesIO(data)
        elif seekable is None:
            yield from self._large_program(file, head, data, limit)
            return
        if file.depth < EMBEDDED_DEPTH_MAX and ends_like_zip(_tail(seekable)):
            yield from self._archive("zip-behind", file._replace(depth=file.depth + 1), whole, seekable)
        else:
            yield from self._leaf(file, head, whole)

    def _large_program(self, file: _File, head: bytes, whole: Iterator[bytes], limit: int) -> Iterator[Content]:
        """Yield the contents of a streamed program that is too large to hold, and a gap if it ends in a zip."""
        tail = bytearray()

        def watched() -> Iterator[bytes]:
            for chunk in whole:
                tail.extend(chunk[-ZIP_TAIL_BYTES:])
                del tail[:-ZIP_TAIL_BYTES]
                yield chunk

        chunks = watched()
        yield from self._leaf(file, head, chunks)
        deque(chunks, 0)
        if ends_like_zip(bytes(tail)):
            detail = f"a zip behind a program of more than {limit} bytes is read only from a file"
            yield Gap("archive-too-large", file.container, detail)

    def _archive(
        self, kind: str, file: _File, whole: Iterator[bytes], seekable: Callable[[], BinaryIO] | None
    ) -> Iterator[Content]:
        from gossip.engine.decode.archives import ArchiveLimits, ChunkStream, Member, expand

        workbooks: dict[Container, dict[str, bytes]] = {}
        stream: BinaryIO = ChunkStream(whole) if seekable is None else seekable()  # type: ignore[assignment]
        held = self._held_bytes_max if kind == "zip" else 0  # unlike a 7z, a larger zip can be read forward
        limits = ArchiveLimits(held_bytes_max=held) if held else ArchiveLimits()
        with stream:
            for item in expand(kind, file.name, stream, limits, self._clock):
                container = (*file.container, *item.path)
                yield from self._workbooks(workbooks, file, container)
                if not isinstance(item, Member):
                    yield Gap(f"archive-{item.reason}", container, item.detail)
                    continue
                charged = bool(file.depth) and kind != "zip-behind"
                chunks = self._charged(item.chunks) if charged else item.chunks
                if item.path:
                    yield from self._member(_File(item.path[-1], container, file.depth), chunks, workbooks)
                else:
                    yield from self._leaf(file, *peek(chunks))
                if charged:
                    deque(chunks, 0)
                    if self._room < 0:
                        yield _too_much(file)
                        break
        yield from self._workbooks(workbooks, file, None)

    def _member(
        self, file: _File, chunks: Iterator[bytes], workbooks: dict[Container, dict[str, bytes]]
    ) -> Iterator[Content]:
        """Yield the contents of an archive's member, or hold it in `workbooks` until the others that it needs came."""
        if _is_of_workbook(file.name):
            members = workbooks.setdefault(file.container[:-1], {})
            room = WORKBOOK_BYTES_MAX - sum(map(len, members.values())) if len(members) < WORKBOOK_MEMBERS_MAX else -1
            data = chunks if file.name in members else gather(chunks, room)
            if isinstance(data, bytes):
                members[file.name] = data
                return
            if file.name in members:
                yield Gap("document-damaged", file.container, "the workbook has two members of this name")
            else:
                yield Gap("document-too-large", file.container, "the workbook is too large to be read as tables")
            chunks = data
        yield from self._unpacked(file, *peek(chunks))

    def _workbooks(
        self, workbooks: dict[Container, dict[str, bytes]], root: _File, reached: Container | None
    ) -> Iterator[Content]:
        """Yield the contents of the workbooks whose zip has ended, now that the member at `reached` has come."""
        for container in [one for one in workbooks if reached is None or reached[: len(one)] != one]:
            from gossip.engine.decode.documents.workbook import extract_workbook

            members = workbooks.pop(container)
            texts = list(extract_workbook(members))
            whole = not any(extracted.problem or extracted.truncated for _, extracted in texts)
            for name, data in members.items():
                # Shared strings are reported in the cells that show them.
                if not is_binary(data) and not (whole and "sharedstrings" in name.lower()):
                    yield Text((data,), (*container, name), alone=False)
            for name, extracted in texts:
                file, data = _File(name, (*container, name), root.depth), members.get(name, b"")
                original = Original(Text((), file.container), None if is_binary(data) else data)
                yield from self._parts(extracted, file, original)

    def _charged(self, chunks: Iterable[bytes]) -> Iterator[bytes]:
        """Yield chunks for as long as embedded files may expand."""
        for chunk in chunks:
            self._room -= len(chunk)
            yield chunk
            if self._room < 0:
                return

    def _leaf(self, file: _File, head: bytes, whole: Iterator[bytes]) -> Iterator[Content]:
        """Yield the contents of a file that is no archive."""
        opens = self._policy.archives
        kind = binary_kind(file.name, head) if opens else None
        if kind is not None:
            readable = self._policy.binary or not is_binary(head)
            yield from self._document(kind, file, Text(whole, file.container), readable=readable)
            return
        converter = text_reader(head, scan_binary=self._policy.binary)
        if converter is None and is_binary(head):
            if self._policy.binary:
                yield from _binary(file, whole)
            else:
                yield Left("binary", file.container, description(head))
            return
        # Text that begins in 8 bits may go on in UTF-16, so all of it passes through a converter.
        converter = converter or Converter()
        steps = () if needs_no_conversion(head) else (converter.name,)
        head, whole = peek(converter.chunks(whole))
        raw = Text(whole, file.container, steps, converter.origin, steps_at=converter.steps)
        kind = text_kind(file.name, head) if opens else None
        if converter.binary:
            yield Left("binary", file.container)
        elif kind is None:
            yield raw
        else:
            yield from self._document(kind, file, raw, readable=True)

    def _document(self, kind: str, file: _File, raw: Text, *, readable: bool) -> Iterator[Content]:
        """Yield the raw bytes of a structured document, if they are to be scanned, and what is extracted from it."""
        limit = input_bytes_max(kind)
        data = gather(iter(raw.chunks), limit)
        if not isinstance(data, bytes):
            yield Gap("document-too-large", file.container, f"a {kind} document of more than {limit} bytes")
            yield raw._replace(chunks=data) if readable else Left("binary", file.container)
            return
        if not file.depth:
            self._room += EMBEDDED_RATIO_MAX * len(data)
        extracted = extract(kind, file.name, in_utf8(data) if raw.steps else data)
        if readable:
            files = [part for part in extracted.parts if part.file and has_format(part.file, part.text)]
            yield raw._replace(chunks=(without_encoded(data, files),), alone=False)
        yield from self._parts(extracted, file, Original(raw, data if readable else None))

    def _parts(self, extracted: Extracted, file: _File, original: Original) -> Iterator[Content]:
        names = Counter[str]()
        for part in extracted.parts:
            if file.depth:
                self._room -= len(part.text)
            if self._room < 0:
                yield _too_much(file)
                break
            if part.file and (has_format(part.file, part.text) or _needs_conversion(part.text)):
                # Findings are told apart by their container, so files of one name are numbered.
                names[part.file] += 1
                name = part.file if names[part.file] == 1 else f"{part.file}~{names[part.file]}"
                yield from self._embedded(part, name, file, original.span(part))
            elif part.file and is_binary(part.text) and description(part.text) == MEDIA and not self._policy.binary:
                yield Left("binary", (*file.container, part.file), MEDIA)
            elif not original.holds(part):
                yield original.text_of(part, extracted.kind)
        yield from gaps_of(extracted, file.container)

    def _embedded(self, part: Part, name: str, file: _File, span: Span) -> Iterator[Content]:
        """Yield the contents of an embedded file that has a format or an encoding of its own."""
        inner = _File(part.file, (*file.container, name), file.depth + 1)
        if inner.depth > EMBEDDED_DEPTH_MAX:
            yield Gap("document-too-deep", inner.container, f"more than {EMBEDDED_DEPTH_MAX} documents in one another")
            return
        for item in self.file(inner, (part.text,), lambda: BytesIO(part.text)):
            if isinstance(item, Text):
                around = ((file.container, span), *item.embedded)
                yield item._replace(alone=False, embedded=around, locate=_after(part.label, item.locate))
            else:
                yield item


def _binary(file: _File, whole: Iterator[bytes]) -> Iterator[Content]:
    """Yield the bytes of a binary file, and then its UTF-16 strings, which are collected while the bytes are read."""
    converter, strings = wide_strings(), BytesIO()
    taken: list[bytes] = []

    def feed() -> Iterator[bytes]:
        for chunk in whole:
            taken.append(chunk)
            yield chunk

    def watched() -> Iterator[bytes]:
        for text in converter.chunks(feed()):
            if strings.tell() <= OUTPUT_BYTES_MAX:
                strings.write(text)
            while taken:
                yield taken.pop(0)

    stored = watched()
    yield Text(stored, file.container)
    deque(stored, 0)
    if strings.tell():
        yield Text((strings.getvalue(),), file.container, (converter.name,), converter.origin, steps_at=converter.steps)
    if strings.tell() > OUTPUT_BYTES_MAX:
        yield Gap("document-truncated", file.container, f"more than {OUTPUT_BYTES_MAX} bytes of UTF-16 strings")


def _after(label: str, locate: Callable[[int], str] | None) -> Callable[[int], str] | None:
    """Return a locator that names the place of an embedded file before the place within it."""
    if not label:
        return locate
    return lambda offset: ", ".join(filter(None, (label, locate(offset) if locate else "")))


def _too_much(file: _File) -> Gap:
    detail = f"embedded files expand to more than {EMBEDDED_RATIO_MAX} times the size of their document"
    return Gap("document-truncated", file.container, detail)


def _tail(seekable: Callable[[], BinaryIO]) -> bytes:
    with seekable() as stream:
        stream.seek(max(0, stream.seek(0, os.SEEK_END) - ZIP_TAIL_BYTES))
        return stream.read()
