"""The source code of VBA macros, which is compressed as [MS-OVBA] 2.4.1 specifies."""

from __future__ import annotations

import re

from gossip.engine.decode.documents.codepages import WESTERN
from gossip.engine.decode.documents.compound import Storage
from gossip.engine.decode.documents.limits import OUTPUT_BYTES_MAX
from gossip.engine.decode.documents.parts import Output

_SOURCE = re.compile(rb"\x01.[\xb0-\xbf]\0Attribut", re.DOTALL)
"""The source follows the compiled code of a module, and always begins with `Attribute VB_Name`."""

_CHUNK_BYTES = 4096


def read_vba(storage: Storage, out: Output, _place: str) -> None:
    """Add the source of each module."""
    for name, spelling in storage.unread().items():
        if name in {"_vba_project", "dir"} or name.startswith("__srp_"):
            storage.take(name)  # the index of the project, and caches that repeat the source
        elif source := _SOURCE.search(data := storage.peek(name)):
            storage.take(name)
            out.add(_decompressed(data, source.start() + 1).decode(WESTERN, "replace"), f"macro {spelling}")


def _decompressed(data: bytes, at: int) -> bytes:
    text = bytearray()
    while at + 2 < len(data) and len(text) <= OUTPUT_BYTES_MAX:
        header = int.from_bytes(data[at : at + 2], "little")
        if header & 0x7000 != 0x3000:
            break
        chunk = data[at + 2 : at + 3 + (header & 0xFFF)]
        text += _chunk(chunk) if header & 0x8000 else chunk
        at += 2 + len(chunk)
    return bytes(text)


def _chunk(data: bytes) -> bytearray:
    text, at = bytearray(), 0
    while at < len(data) and len(text) < _CHUNK_BYTES:
        flags = data[at]
        at += 1
        for bit in range(8):
            if not flags >> bit & 1:
                text += data[at : at + 1]
                at += 1
            elif at + 2 <= len(data) and len(text) < _CHUNK_BYTES:
                token = data[at] | data[at + 1] << 8
                at += 2
                length_bits = 16 - max((len(text) - 1).bit_length(), 4)
                distance, length = (token >> length_bits) + 1, (token & ((1 << length_bits) - 1)) + 3
                source = text[-distance:][:length]
                text += (source * (length // distance + 1))[:length]
    return text
