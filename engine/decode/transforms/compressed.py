"""Packed files inside another encoding: gzip as Helm stores releases, and archives and documents in `data:` URLs."""

from __future__ import annotations

import zlib
from binascii import hexlify
from collections.abc import Iterator
from typing import NamedTuple

from gossip.engine.decode.transforms.base import run_start
from gossip.engine.limits import DECODE_REACH_BYTES
from gossip.schemas import lazy

_GZIP = b"\x1f\x8b\x08"
_KINDS = {
    _GZIP: "gzip",
    **{b"\x78" + bytes((level,)): "zlib" for level in b"\x01\x5e\x9c\xda"},
    b"PK\x03\x04": "zip",
    b"\xfd7zXZ\x00": "xz",
    **{b"BZh%d1AY&SY" % level: "bzip2" for level in range(1, 10)},
    b"\x28\xb5\x2f\xfd": "zstd",
    b"7z\xbc\xaf\x27\x1c": "7z",
    b"Rar!\x1a\x07": "rar",
    b"%PDF-": "pdf",
    b"SQLite format 3\0": "sqlite",
    b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1": "ole",
}
_MAGICS = tuple(_KINDS)
BASE64_FORMS = (
    (rb"UEsDB[A-D]", 6),
    (rb"[/_]Td6WFoA", 8),
    (rb"Qlpo[MNO][DTjz]FBWSZTW", 13),
    (rb"KLUv[/_][Q-Za-f]", 6),
    (rb"N3q8rycc", 8),
    (rb"UmFyIRoH", 8),
    (rb"JVBERi0[xy]", 8),
    (rb"U1FMaXRlIGZvcm1hdCAz", 20),
    (rb"0M8R4KGx", 8),
    (rb"VUVzREJ", 7),  # zip, encoded twice
)
"""Expressions for the beginnings of these files in base64, with their lengths. Those of gzip and zlib are Base64's."""

HEX_FORMS = tuple(
    (b"".join(b"[%c%c]" % (digit, digit - 32) if digit > ord("9") else b"%c" % digit for digit in digits), len(digits))
    for digits in (hexlify(magic[:8]) for magic, kind in _KINDS.items() if kind not in ("gzip", "zlib", "zip"))
)
"""The same in hex. The magic numbers of gzip and zip are too short to be used alone, so Hex has their expressions."""

_STARTS = (
    rb"H4sI|SDRzS|g0c0|INHNJ|eJ[w-z]|eN[op]|1[fF]8[bB]08|504[bB]0304",
    *(start for start, _ in BASE64_FORMS + HEX_FORMS),
)
_ENCODED_START = lazy.regex(b"|".join(_STARTS))
"""The start of a packed file in base64 or hex. That of gzip is also known in all alignments of a second base64."""
_ENCODED = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/-_ \t\r\n\\%"
"""The bytes of base64 and hex, and of the line breaks and escapes in them."""
_NOT_TEXT = bytes({*range(32)} - {*b"\t\n\r\x1b"})
_HEAD_BYTES = 256
_WINDOW_AUTO = 32 + zlib.MAX_WBITS
_STEP_BYTES = 4096


class Inflated(NamedTuple):
    """The output of gzip or zlib data."""

    data: bytes
    cut: bool
    """Whether there is more output than the limit allows."""
    complete: bool
    """Whether the end of the stream was reached. False if it is truncated or damaged."""


def packed_kind(data: bytes) -> str | None:
    """Return the kind of compressed file, archive or binary document that `data` is, or None."""
    if data.startswith(_MAGICS):
        return next(kind for magic, kind in _KINDS.items() if data.startswith(magic))
    return "tar" if data.startswith(b"ustar", 257) else None


def is_read_whole(head: bytes) -> bool:
    """Whether a long encoded run that decodes to `head` is decoded to its end.

    A packed file cannot be read from the middle, and text may contain one. Anything else, such as an image, is decoded
    only around hits.
    """
    start = head[:_HEAD_BYTES]
    return packed_kind(head) is not None or len(start.translate(None, _NOT_TEXT)) == len(start)


def ends_in_packed(data: bytes) -> bool:
    """Whether `data` ends in a long run of base64 or hex that may be a packed file."""
    start = run_start(data, len(data), _ENCODED, len(data))
    return len(data) - start >= DECODE_REACH_BYTES and _ENCODED_START.search(data, start) is not None


def inflate(data: bytes, limit: int) -> Inflated:
    """Decompress gzip or zlib data, up to `limit` bytes. A damaged stream gives the output before the damage."""
    inflated, damage = _inflate(data, limit, len(data))
    # zlib discards the output of the call that fails, so that step is repeated byte by byte.
    return inflated if damage is None else _inflate(data, limit, damage)[0]


def _inflate(data: bytes, limit: int, careful_from: int) -> tuple[Inflated, int | None]:
    """Return the output, and the offset of the step that failed, if one did."""
    parts: list[bytes] = []
    stream, size, damage = zlib.decompressobj(_WINDOW_AUTO), 0, None
    for start, end in _steps(len(data), careful_from):
        at = start
        try:
            while at < end and size <= limit and (not stream.eof or data.startswith(_GZIP, at)):
                if stream.eof:  # a gzip file may have several members
                    stream = zlib.decompressobj(_WINDOW_AUTO)
                parts.append(stream.decompress(data[at:end], limit + 1 - size))
                size += len(parts[-1])
                at = end - len(stream.unused_data)
        except zlib.error:
            damage = start
        if damage is not None or at < end or size > limit:
            break
    return Inflated(b"".join(parts)[:limit], size > limit, stream.eof), damage


def _steps(size: int, careful_from: int) -> Iterator[tuple[int, int]]:
    yield from ((at, min(at + _STEP_BYTES, careful_from)) for at in range(0, careful_from, _STEP_BYTES))
    yield from ((at, at + 1) for at in range(careful_from, min(size, careful_from + _STEP_BYTES)))
