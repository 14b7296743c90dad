"""Decompressors that produce output in bounded pieces and recover as much as possible of a damaged stream."""

from __future__ import annotations

import bz2
import lzma
import sys
import zlib
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any, Protocol

from gossip.engine.decode.archives.budget import Budget, Fault
from gossip.engine.decode.archives.source import Source

INPUT_BYTES = 64 * 1024
OUTPUT_BYTES = 256 * 1024
FINE_OUTPUT_BYTES = 32 * 1024
"""Output per call for all decoders but Inflate. It is small because they lose the output of a call that fails."""

_ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"
_ZSTD_SKIPPABLE = b"\x2a\x4d\x18"


class Decoder(Protocol):
    """The interface of bz2.BZ2Decompressor and lzma.LZMADecompressor."""

    @property
    def eof(self) -> bool:
        """Whether the end of the stream was read."""

    @property
    def needs_input(self) -> bool:
        """Whether `decompress` needs more input before it can produce more output."""

    @property
    def unused_data(self) -> bytes:
        """The input that follows the end of the stream."""

    def decompress(self, data: bytes, /, max_length: int = -1) -> bytes:
        """Return at most `max_length` bytes of output. Unconsumed input is kept for the next call."""


class Inflate:
    """A deflate Decoder that returns all output up to the first damaged byte."""

    def __init__(self) -> None:
        self._zlib = zlib.decompressobj(-zlib.MAX_WBITS)
        self._error: zlib.error | None = None
        self.needs_input = True

    @property
    def eof(self) -> bool:
        """Whether the end of the stream was read."""
        return self._zlib.eof

    @property
    def unused_data(self) -> bytes:
        """The input that follows the end of the stream."""
        return self._zlib.unused_data

    def decompress(self, data: bytes, /, max_length: int = -1) -> bytes:
        """See Decoder. After damage it returns what it could salvage, and the next call raises zlib.error."""
        if self._error is not None:
            raise self._error
        data = self._zlib.unconsumed_tail + data
        before = self._zlib.copy()
        try:
            out = self._zlib.decompress(data, max_length)
        except zlib.error as error:
            self._error = error
            self.needs_input = False
            return _salvage(before, data)
        self.needs_input = len(out) < max_length and not self._zlib.unconsumed_tail
        return out


def _salvage(decoder: Any, data: bytes) -> bytes:
    """Return the output up to the damage, by feeding the input one byte at a time."""
    out = bytearray()
    with suppress(zlib.error):
        for index in range(len(data)):
            out += decoder.decompress(data[index : index + 1])
    return bytes(out)


def bounded_lzma(budget: Budget, form: int, filters: list[dict[str, Any]] | None = None) -> Decoder:
    """Return an lzma decoder limited to the budget's window. Raises Fault if a raw filter needs more."""
    if filters is not None:
        needed = max((item.get("dict_size", 0) for item in filters), default=0)
        if needed > budget.window():
            raise Fault("too-large", f"needs a window of {needed} bytes")
        return lzma.LZMADecompressor(form, filters=filters)
    return lzma.LZMADecompressor(form, memlimit=budget.window())


def raw_lzma(budget: Budget, filter_id: int, properties: bytes, output: int) -> Decoder:
    """Return a decoder for raw LZMA1 or LZMA2, given its encoded properties. Raises Fault.

    The window is capped at the output size: archives of small files often declare a larger one than they need.
    """
    try:
        if filter_id == lzma.FILTER_LZMA2:
            bits = properties[0]
            size = 0xFFFFFFFF if bits >= 40 else (2 | bits & 1) << (bits // 2 + 11)
            chosen: dict[str, Any] = {"id": filter_id, "dict_size": max(min(size, output), 4096)}
        else:
            rest, lc = divmod(properties[0], 9)
            pb, lp = divmod(rest, 5)
            size = max(min(int.from_bytes(properties[1:5], "little"), output), 4096)
            chosen = {"id": filter_id, "dict_size": size, "lc": lc, "lp": lp, "pb": pb}
        return bounded_lzma(budget, lzma.FORMAT_RAW, [chosen])
    except (IndexError, ValueError, lzma.LZMAError) as error:
        raise Fault("damaged", "lzma properties") from error


def bunzip2(budget: Budget) -> Decoder:
    """A bzip2 decoder."""
    return bz2.BZ2Decompressor()


def run(decoder: Decoder, read: Callable[[int], bytes], size: int | None = None) -> Iterator[bytes]:
    """Yield the output of `decoder`, fed by `read`, up to the end marker or, if `size` is given, that many bytes.

    Raises Fault if the input is damaged or truncated. Input after the end is left in `decoder.unused_data`.
    """
    coarse = isinstance(decoder, Inflate)
    limit = OUTPUT_BYTES if coarse else FINE_OUTPUT_BYTES
    left = size
    while not decoder.eof and left != 0:
        data = b""
        if decoder.needs_input:
            data = read(INPUT_BYTES)
            if not data:
                raise Fault("damaged", "ends early")
        try:
            out = decoder.decompress(data, limit if left is None else min(limit, left))
        except lzma.LZMAError as error:
            if "emory" in str(error):
                raise Fault("too-large", "needs too large a window") from error
            raise Fault("damaged", "compressed data") from error
        except (zlib.error, OSError, EOFError, ValueError, MemoryError) as error:
            raise Fault("damaged", "compressed data") from error
        if out:
            if left is not None:
                left -= len(out)
            yield out


def streams(
    budget: Budget, source: Source, make: Callable[[], Decoder], follows: Callable[[Source], bool]
) -> Iterator[bytes]:
    """Yield the output of concatenated streams, with a new decoder for each, for as long as `follows` is true."""
    while True:
        budget.tick()
        decoder = make()
        yield from run(decoder, source.some)
        source.unread(decoder.unused_data)
        if not follows(source):
            return


def unzstd(budget: Budget, source: Source) -> Iterator[bytes]:
    """Yield the output of consecutive Zstandard frames (RFC 8878, 3.1). Raises Fault on a damaged or truncated one."""
    if sys.version_info >= (3, 14):
        from compression.zstd import DecompressionParameter, ZstdDecompressor, ZstdError
    else:
        from backports.zstd import DecompressionParameter, ZstdDecompressor, ZstdError

    window: dict[int, int] = {DecompressionParameter.window_log_max: budget.window().bit_length() - 1}
    try:
        for out in streams(budget, source, lambda: ZstdDecompressor(options=window), _frame_follows):
            budget.tick()
            yield out
    except ZstdError as error:
        if "memory" in str(error):
            raise Fault("too-large", "needs too large a window") from error
        raise Fault("damaged", "compressed data") from error


def _frame_follows(source: Source) -> bool:
    head = source.peek(4)
    return head == _ZSTD_MAGIC or (head[1:] == _ZSTD_SKIPPABLE and 0x50 <= head[0] < 0x60)
