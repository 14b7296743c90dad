"""Header fields and member decompression, shared by the two zip readers."""

from __future__ import annotations

import lzma
import struct
import zlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from gossip.engine.decode.archives import codecs
from gossip.engine.decode.archives.budget import Budget, Fault
from gossip.engine.decode.archives.codecs import unzstd
from gossip.engine.decode.archives.source import Source

LOCAL = b"PK\x03\x04"
CENTRAL = b"PK\x01\x02"
END = b"PK\x05\x06"
END_BYTES = 22
DESCRIPTOR = b"PK\x07\x08"
LOCAL_FIELDS = struct.Struct("<4sHHHHHIIIHH")
CENTRAL_FIELDS = struct.Struct("<4sHHHHHHIIIHHHHHII")
FULL = 0xFFFFFFFF


@dataclass(slots=True)
class ZipMember:
    """A member as described by its local or central header."""

    name: bytes
    flags: int
    method: int
    crc: int
    packed: int
    size: int
    offset: int = 0
    attributes: int = 0
    system: int = 0
    comment: bytes = b""

    @property
    def encrypted(self) -> bool:
        """Whether the member is encrypted, by the traditional, strong or AES method."""
        return bool(self.flags & 0x41) or self.method == 99

    @property
    def described(self) -> bool:
        """Whether the sizes and checksum follow the content, in a data descriptor."""
        return bool(self.flags & 8)

    @property
    def folder(self) -> bool:
        """Whether the member is a directory."""
        return self.name.endswith(b"/") and self.size == 0

    @property
    def link(self) -> bool:
        """Whether the member is a Unix symbolic link, device or pipe."""
        kind = self.attributes >> 28
        return self.system == 3 and kind not in {0, 4, 8}


def archive_comment(record: bytes) -> bytes:
    """Return the comment after an end record, with anything appended to it, or nothing for `git archive`'s commit."""
    comment = record[END_BYTES:].rstrip(b"\0")
    return b"" if len(comment) in {40, 64} and not comment.strip(b"0123456789abcdef") else comment


def zip64(member: ZipMember, extra: bytes, *, central: bool) -> None:
    """Update `member` with the 64-bit values of the extra field. Malformed data is ignored."""
    at = 0
    while at + 4 <= len(extra):
        kind, length = struct.unpack_from("<HH", extra, at)
        if kind == 1:
            data = extra[at + 4 : at + 4 + length]
            wide = [int.from_bytes(data[i : i + 8], "little") for i in range(0, len(data) - 7, 8)]
            if member.size == FULL and wide:
                member.size = wide.pop(0)
            if member.packed == FULL and wide:
                member.packed = wide.pop(0)
            if central and member.offset == FULL and wide:
                member.offset = wide.pop(0)
            return
        at += 4 + length


def local_member(header: bytes, name: bytes, extra: bytes) -> ZipMember:
    """The member of a local header."""
    _, _, flags, method, _, _, crc, packed, size, _, _ = LOCAL_FIELDS.unpack(header)
    member = ZipMember(name, flags, method, crc, packed, size)
    zip64(member, extra, central=False)
    return member


def plausible(head: bytes) -> bool:
    """Whether the first 10 bytes of a local header name a real version and method. True if there are fewer bytes."""
    if len(head) < 10:
        return True
    version, method = head[4], int.from_bytes(head[8:10], "little")
    return version <= 99 and (method <= 20 or 90 <= method <= 200)


def refusal(member: ZipMember) -> tuple[str, str] | None:
    """Return (reason, detail) if the content of a member cannot be read, else None."""
    if member.encrypted:
        return "encrypted", "needs a password"
    if member.method not in {0, 8, 12, 14, 93, 95}:
        return "unsupported", f"compression method {member.method}"
    return None


def unpack(member: ZipMember, read: Callable[[int], bytes], budget: Budget, rest: list[bytes]) -> Iterator[bytes]:
    """Yield the content of a member, given `read` for its packed bytes. Input after its end is appended to `rest`.

    Raises Fault on damage. The caller verifies the checksum, with `Check`.
    """
    method = member.method
    size = member.size if not member.described or member.size else None
    budget.windows += 1
    try:
        if method == 93:
            yield from unzstd(budget, Source(lambda: read(codecs.INPUT_BYTES), budget))
            return
        decoder: codecs.Decoder
        if method == 0:
            while data := read(codecs.OUTPUT_BYTES):
                yield data
            return
        if method == 8:
            decoder, size = codecs.Inflate(), None
        elif method == 12:
            decoder, size = codecs.bunzip2(budget), None
        elif method == 95:
            decoder, size = lzma.LZMADecompressor(lzma.FORMAT_XZ, memlimit=budget.window()), None
        else:
            head = _exactly(read, 4)
            properties = _exactly(read, int.from_bytes(head[2:4], "little") & 0xFF)
            decoder = codecs.raw_lzma(budget, lzma.FILTER_LZMA1, properties, FULL if size is None else size)
            if member.flags & 2:
                size = None
        yield from codecs.run(decoder, read, size)
        rest.append(decoder.unused_data)
    finally:
        budget.windows -= 1


def _exactly(read: Callable[[int], bytes], count: int) -> bytes:
    data = b""
    while len(data) < count:
        more = read(count - len(data))
        if not more:
            raise Fault("damaged", "ends early")
        data += more
    return data


class Check:
    """The running checksum and size of streamed content."""

    def __init__(self) -> None:
        self.crc = 0
        self.size = 0

    def follow(self, chunks: Iterator[bytes]) -> Iterator[bytes]:
        """Yield `chunks` unchanged, updating the checksum and size."""
        for chunk in chunks:
            self.crc = zlib.crc32(chunk, self.crc)
            self.size += len(chunk)
            yield chunk

    def verify(self, crc: int, size: int) -> None:
        """Raise Fault unless the content had this checksum and size."""
        if self.size != size:
            raise Fault("damaged", "the size is not the stated one")
        if self.crc != crc:
            raise Fault("damaged", "checksum")
