"""The 512-byte header of a tar entry."""

from __future__ import annotations

from dataclasses import dataclass

BLOCK = 512
ZEROS = b"\0" * BLOCK


@dataclass(slots=True, repr=False, eq=False)
class Header:
    """The header fields that the reader needs."""

    name: bytes
    size: int
    """Stored bytes after the header."""
    type: bytes
    gnu: bool
    block: bytes


def checksum_holds(block: bytes) -> bool:
    """Whether a block has a valid tar header checksum, computed over either signed or unsigned bytes."""
    if len(block) < BLOCK:
        return False
    stored = _octal(block[148:156])
    if stored is None or stored == 0:
        return False
    total = sum(block) - sum(block[148:156]) + 256
    if stored == total:
        return True
    negative = sum(1 for byte in block if byte > 127) - sum(1 for byte in block[148:156] if byte > 127)
    return stored == total - 256 * negative


def parse(block: bytes) -> Header | None:
    """Parse a 512-byte block as a header. Returns None if it is not one."""
    if not checksum_holds(block):
        return None
    size = number(block[124:136])
    if size is None:
        return None
    name = block[:100].split(b"\0", 1)[0]
    gnu = block[257:265] == b"ustar  \0"
    if block[257:263] == b"ustar\0" and block[345]:
        name = block[345:500].split(b"\0", 1)[0] + b"/" + name
    return Header(name, size, block[156:157], gnu, block)


def number(field: bytes) -> int | None:
    """Parse an octal or binary numeric field. Returns None if it is malformed or negative."""
    if field[0] == 0x80:
        return int.from_bytes(field[1:], "big")
    if field[0] & 0x80:
        return None
    return _octal(field)


def _octal(field: bytes) -> int | None:
    text = field.split(b"\0", 1)[0].strip()
    if not text:
        return 0
    try:
        value = int(text, 8)
    except ValueError:
        return None
    return value if value >= 0 else None
