"""Recognition of archive formats by their first bytes."""

from __future__ import annotations

import re

from gossip.engine.decode.archives.githeader import is_loose_object
from gossip.schemas import lazy

SINGLE = frozenset({"gzip", "bzip2", "xz", "lzma", "zstd", "rpm"})
"""Kinds that hold a single stream. If the stream is a tar or cpio, the two count as one nesting level."""

_MAGICS: tuple[tuple[bytes, str], ...] = (
    (b"PK\x03\x04", "zip"),
    (b"PK\x05\x06", "zip"),
    (b"PK\x06\x06", "zip"),
    (b"PK\x07\x08", "zip"),
    (b"PK00PK\x03\x04", "zip"),
    (b"\x1f\x8b\x08", "gzip"),
    (b"\xfd7zXZ\x00", "xz"),
    (b"\x28\xb5\x2f\xfd", "zstd"),
    (b"7z\xbc\xaf\x27\x1c", "7z"),
    (b"!<arch>\n", "ar"),
    (b"\xed\xab\xee\xdb", "rpm"),
    (b"# v2 git bundle\n", "git-bundle"),
    (b"# v3 git bundle\n", "git-bundle"),
    (b"PACK\0\0\0\2", "git-pack"),
    (b"PACK\0\0\0\3", "git-pack"),
    # Recognised but not read, so that their content can be reported as lost.
    (b"Rar!\x1a\x07", "rar"),
    (b"MSCF\x00\x00\x00\x00", "cab"),
    (b"\x04\x22\x4d\x18", "lz4"),
    (b"LZIP\x01", "lzip"),
)
UNSUPPORTED = frozenset({"rar", "cab", "lz4", "lzip", "compress"})
_ANY_MAGIC = tuple(magic for magic, _ in _MAGICS)
_CPIO = lazy.regex(rb"07070(?:[12][0-9a-fA-F]{104}|7[0-7]{70})")
_BZIP2 = lazy.regex(rb"BZh[1-9](?:1AY&SY|\x17rE8P\x90)")
_SKIPPABLE = lazy.regex(rb"[\x50-\x5f]\x2a\x4d\x18")
_COMPRESS = lazy.regex(rb"\x1f\x9d[\x80\x89-\x90]")
_LZMA = lazy.regex(rb"[\x00-\xe0]\x00\x00..(?:\xff{8}|.{5}\x00\x00\x00)", re.DOTALL)
_OFFICE_BACKUP = lazy.regex(rb"(?s)PACK\0\0\0(?:\x02(?!.{5,9}\x78).{24}|\x03(?!.{5,9}\x78).{36})\x78[\x01\x9c\xda]")
"""LibreOffice's backups begin like a Git pack. Their zlib data follows a table, where a pack has it at once."""
_PATTERNS = {
    0x42: (_BZIP2, "bzip2"),
    0x30: (_CPIO, "cpio"),
    0x1F: (_COMPRESS, "compress"),
    **dict.fromkeys(range(0x50, 0x60), (_SKIPPABLE, "zstd")),
}
_OCTAL = frozenset(bytes((digit,)) for digit in b" 01234567")
ZIP_TAIL_BYTES = 22 + 0xFFFF
"""The end record of a zip with the longest comment."""


def archive_kind(name: str, head: bytes) -> str | None:
    """Return the kind of archive that a document is, given its name and first bytes, or None.

    `head` must hold at least 512 bytes, unless the document is shorter. The content decides. The name matters only for
    raw lzma, which has no magic number, if it was made with unusual settings.
    """
    if not head:
        return None
    first = head[0]
    if head.startswith(_ANY_MAGIC):
        for magic, kind in _MAGICS:
            if head.startswith(magic):
                return None if kind == "git-pack" and _OFFICE_BACKUP.match(head) else kind
    maybe_tar = head[257:262] == b"ustar" or (len(head) >= 512 and head[511] == 0 and head[124:125] in _OCTAL)
    if maybe_tar:
        from gossip.engine.decode.archives.tarheader import parse

        if parse(head[:512]) is not None:
            return "tar"
    if (first == 0x5D or name.endswith(".lzma")) and _LZMA.match(head):
        return "lzma"
    if first == 0x78 and is_loose_object(head):
        return "git-object"
    if (pattern := _PATTERNS.get(first)) is not None:
        return pattern[1] if pattern[0].match(head) else None
    return None


def may_precede_zip(head: bytes) -> bool:
    """Whether content begins like a program or script, to which a zip may be appended (kind `zip-behind`)."""
    return head.startswith((b"#!", b"MZ", b"\x7fELF", b"Cr24", b"\xcf\xfa\xed\xfe"))


def ends_like_zip(data: bytes) -> bool:
    """Whether the last ZIP_TAIL_BYTES of `data` hold the end record of a zip with at least one file."""
    at = data.rfind(b"PK\x05\x06\0\0\0\0", max(0, len(data) - ZIP_TAIL_BYTES))
    count = data[at + 8 : at + 10]
    return at >= 0 and count != b"\0\0" and count == data[at + 10 : at + 12]
