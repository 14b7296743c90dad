"""The two object id formats: SHA-1, and SHA-256, which new repositories use from Git 3.0 on.

An id shows its format by its length, so only readers of files that embed ids need to be given the format.
"""

from __future__ import annotations

from hashlib import sha1, sha256
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any


class ObjectFormat(NamedTuple):
    """One kind of object ids."""

    name: str
    """The value of the setting `extensions.objectFormat`."""
    number: int
    """The hash version in multi-pack indexes and commit graphs."""
    size: int
    """Bytes of an id."""
    new: Callable[..., Any]
    """A hash of `hashlib`."""

    def digest(self, data: bytes | memoryview) -> bytes:
        """The hash of some bytes."""
        found: bytes = self.new(data, usedforsecurity=False).digest()
        return found

    @property
    def empty_tree(self) -> bytes:
        """The id of the empty tree, which Git knows even if it is not stored (its odb/source-inmemory.c)."""
        return self.digest(b"tree 0\0")


SHA1 = ObjectFormat("sha1", 1, 20, sha1)
SHA256 = ObjectFormat("sha256", 2, 32, sha256)
FORMATS = {SHA1.size: SHA1, SHA256.size: SHA256}
"""The formats, by the size of an id."""
_DIGITS = {2 * size for size in FORMATS}


def is_hex_id(text: str) -> bool:
    """Whether a text is an id."""
    return len(text) in _DIGITS and not text.strip("0123456789abcdef")


def offset_number(data: bytes, at: int) -> tuple[int, int]:
    """The varint at `at`, in the encoding of pack offsets, and the position after it."""
    value = data[at] & 0x7F
    while data[at] & 0x80:
        if value >> 56:
            raise ValueError(value)
        at += 1
        value = (value + 1) << 7 | data[at] & 0x7F
    return value, at + 1
