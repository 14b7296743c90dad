"""Conversion to UTF-8 of stored text that has NUL bytes: UTF-16, UTF-32, mixtures with 8-bit text, and stray NULs."""

from __future__ import annotations

import itertools
import re
from collections import Counter
from collections.abc import Iterable, Iterator

from gossip.engine.decode.offsets import NARROW, Offsets
from gossip.engine.decode.stretches import AHEAD_BYTES, BEHIND_BYTES, MARKS, NULS, PIECE_BYTES, Splitter, oddities
from gossip.engine.limits import BINARY_SNIFF_BYTES
from gossip.schemas import lazy

_MARKS = tuple(MARKS)
_BYTES_PER_ODDITY = 200
"""Text has at most one control character in this many bytes. Random bytes have one in twelve."""
_BYTES_PER_NUL = 4
"""The least average length of the records that single NULs separate."""
_HOLES_MAX = 4
"""Most runs of several NULs at the start of a text. Binary formats pad many fields with them."""
_EAST_ASIAN = lazy.regex("[\u2010-\u2026\u3000-\u30ff\u4e00-\u9fff\uac00-\ud7a3\uff01-\uff5e\t\n\r -~]+")
"""Chinese, Japanese and Korean text. Half of all pairs of bytes are such characters, so a long run is no accident."""
_EAST_ASIAN_BYTES_MIN, _EAST_ASIAN_KINDS_MIN = 128, 4
_STRING_BYTES_MAX = 64 * 1024
"""A longer string of a binary file is passed on in parts."""
_CHAR = rb"[\t\n\r -~\xc0-\xfc]"
_STRING = lazy.regex(rb"\0(?<=%s\0)(?:%s\0){5,%d}(%s)?" % (_CHAR, _CHAR, _STRING_BYTES_MAX // 2, _CHAR))
"""A UTF-16 string from the NUL after its first character on, because a search for a literal is much faster."""


class Converter:
    """Converts one content to UTF-8 chunk by chunk, and maps offsets back to the stored bytes.

    8-bit text is passed on as it is. Malformed wide text becomes U+FFFD, and byte order marks are dropped. A run of
    NULs is dropped at the start of a line, and elsewhere becomes `separator`.
    """

    def __init__(self, name: str = NARROW, separator: bytes = b" ", first: str = NARROW) -> None:
        """`first` is the encoding at the start, if that is known although the content has no mark."""
        self.name = name
        """The element of the decode path for the content as a whole."""
        self.binary = False
        """Whether the content proved to be binary after a start of NULs, and was left out. Read it after `chunks`."""
        self._separator = separator
        self._first = first
        self._offsets = Offsets()

    def chunks(self, stored: Iterable[bytes]) -> Iterator[bytes]:
        """Yield the text as UTF-8."""
        return self._converted(stored, 0)

    def origin(self, start: int, end: int) -> tuple[int, int]:
        """Map a half-open span of the text to the stored bytes."""
        return self._offsets.origin(start, end)

    def steps(self, offset: int) -> tuple[str, ...]:
        """Return the decode path of the text at `offset`, which is empty where it is stored as 8-bit text."""
        encoding = self._offsets.encoding(offset)
        return () if encoding == NARROW else (encoding,)

    def _converted(self, stored: Iterable[bytes], base: int) -> Iterator[bytes]:
        splitter, separated = Splitter(self._first), True
        data, at = b"", 0
        for chunk, last in _with_last(stored):
            cut = max(0, at - BEHIND_BYTES)
            data, base, at = data[cut:] + chunk, base + cut, at - cut
            texts = []
            while at < len(data) - (0 if last else AHEAD_BYTES):
                start, at, encoding = splitter.next(data, at, last=last)
                if encoding == NULS:
                    text, encoding = b"" if separated else self._separator, NARROW
                    separated = True
                else:
                    text = data[start:at] if encoding == NARROW else data[start:at].decode(encoding, "replace").encode()
                    separated = text.endswith(b"\n") if text else separated
                if text:
                    self._offsets.add(text, base + start, base + at, encoding)
                    texts.append(text)
            if texts:
                yield b"".join(texts)


class _AfterHole(Converter):
    """Content that begins with many NULs: a log that was truncated while it was written, or else a disk image."""

    def chunks(self, stored: Iterable[bytes]) -> Iterator[bytes]:
        """Yield the text that follows the NULs, or nothing if binary content follows."""
        rest, head, size = iter(stored), b"", 0
        for chunk in rest:
            size += len(chunk)
            head = head + chunk if head else chunk.lstrip(b"\0")
            if len(head) >= BINARY_SNIFF_BYTES:
                break
        self.binary = not head or _survey(head[:BINARY_SNIFF_BYTES]) is None
        if not self.binary:
            yield from self._converted(itertools.chain((head,), rest), size - len(head))


class _WideStrings(Converter):
    """The UTF-16 strings of a binary file, one on each line. Only ASCII and Latin-1 letters are recognised."""

    def chunks(self, stored: Iterable[bytes]) -> Iterator[bytes]:
        """Yield the strings as UTF-8: once for each chunk that is taken, possibly nothing, and once at the end."""
        data, base, at = b"", 0, 0
        for chunk, last in itertools.chain(zip(stored, itertools.repeat(False)), ((b"", True),)):
            cut = max(0, at - BEHIND_BYTES)
            data, base, at = data[cut:] + chunk, base + cut, at - cut
            limit = len(data) - (0 if last else _STRING_BYTES_MAX + 4)
            texts: list[bytes] = []
            while (found := _STRING.search(data, at)) and found.start() < limit:
                texts.extend(self._string(data, base, found))
                at = found.end()
            at = max(at, limit)
            yield b"".join(texts)

    def _string(self, data: bytes, base: int, found: re.Match[bytes]) -> Iterator[bytes]:
        start, end, encoding = found.start() - 1, found.end(), "utf-16le"
        continued = end - start > _STRING_BYTES_MAX
        if found[1]:
            # With a NUL before it and a letter after it, a string can have either byte order. Most are aligned.
            if data[start - 1 : start] == b"\0" and (base + start) % 2 and not continued:
                start, encoding = start - 1, "utf-16be"
            else:
                end -= 1
        if data[start + (encoding == "utf-16be")] == (end - start) // 2 - 1:
            start += 2  # Android's resources store the length before the string
        for at in range(start, end, PIECE_BYTES):
            stop = min(end, at + PIECE_BYTES)
            text = data[at:stop].decode(encoding).encode() + (b"\n" if stop == end and not continued else b"")
            self._offsets.add(text, base + at, base + stop, encoding)
            yield text


def text_reader(head: bytes, *, scan_binary: bool = False) -> Converter | None:
    """Return a converter for content that begins with `head`, or None if it begins as 8-bit text or is binary.

    `head` is at least the first 8 KiB, or the whole content. If it has only NULs, the converter decides by what follows
    them; with `scan_binary`, such content counts as binary, so that none of it is left out.
    """
    if head.find(0, 0, BINARY_SNIFF_BYTES) < 0 and not head.startswith(_MARKS):
        return None
    sample = head[:BINARY_SNIFF_BYTES]
    if len(sample) == BINARY_SNIFF_BYTES and len(sample.lstrip(b"\0")) < BINARY_SNIFF_BYTES // 2:
        return None if scan_binary else _AfterHole()
    return _survey(sample) or _east_asian(sample)


def wide_strings() -> Converter:
    """Return a converter that yields the UTF-16 strings of a binary file, in both alignments and byte orders."""
    return _WideStrings("utf-16le")


def _survey(sample: bytes) -> Converter | None:
    """Return a converter for content that begins with `sample`, or None if that is not text."""
    if sample.startswith(b"ustar", 257):  # a tar archive of text files has nothing but text and NULs
        return None
    splitter, sizes = Splitter(), Counter[str]()
    at = odd = holes = nuls = 0
    while at < len(sample):
        start, at, encoding = splitter.next(sample, at, last=True)
        if encoding == NULS:
            nuls += 1
            holes += 1 < at - start < PIECE_BYTES
        elif at > start:
            sizes[encoding] += at - start
            odd += oddities(sample[start:at], encoding)
        if holes > _HOLES_MAX or odd > len(sample) // _BYTES_PER_ODDITY + 2:
            return None
    size = sizes.total()
    wide = [encoding for encoding, _ in sizes.most_common() if encoding != NARROW]
    if not size or odd > size // _BYTES_PER_ODDITY + 2 * bool(wide) or nuls * _BYTES_PER_NUL > size:
        return None
    # Where NULs end the records, as in the output of `find -print0` or `env -0`, each record becomes a line.
    return Converter(wide[0] if wide else NARROW, b"\n" if nuls > sample.count(b"\n") else b" ")


def _east_asian(sample: bytes) -> Converter | None:
    """Return a converter if the sample is UTF-16 with too little ASCII to be recognised by that."""
    for encoding in ("utf-16le", "utf-16be") if len(sample) > _EAST_ASIAN_BYTES_MIN else ():
        start = sample[:_EAST_ASIAN_BYTES_MIN].decode(encoding, "replace")
        # Padding may be in the same range, but it repeats a few values.
        is_text = not start.isascii() and len(set(start)) > _EAST_ASIAN_KINDS_MIN and _EAST_ASIAN.fullmatch(start)
        if is_text and oddities(sample, encoding) <= 1:  # the last character may be cut
            return Converter(encoding, first=encoding)
    return None


def _with_last(chunks: Iterable[bytes]) -> Iterator[tuple[bytes, bool]]:
    """Yield each chunk, and whether it is the last one."""
    rest = iter(chunks)
    chunk = next(rest, b"")
    for following in rest:
        yield chunk, False
        chunk = following
    yield chunk, True
