"""Recognition of loose Git objects, which have no magic number."""

from __future__ import annotations

import zlib

from gossip.schemas import lazy

_ZLIB_HEADERS = (b"\x78\x01", b"\x78\x5e", b"\x78\x9c", b"\x78\xda")
_HEADER = lazy.regex(rb"(?:blob|tree|commit|tag) [0-9]{1,19}\0")
_HEADER_BYTES_MAX = 27
_PACKED_BYTES_MAX = 512
"""Enough for the code tables of a deflate block and the header after them."""


def is_loose_object(head: bytes) -> bool:
    """Whether content that begins with `head` is zlib data that begins with the type and size of a Git object."""
    if not head.startswith(_ZLIB_HEADERS):
        return False
    try:
        return _HEADER.match(zlib.decompressobj().decompress(head[:_PACKED_BYTES_MAX], _HEADER_BYTES_MAX)) is not None
    except zlib.error:
        return False
