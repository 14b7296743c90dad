"""Android's compiled code (`classes.dex`): its table of strings, which holds every literal of an app."""

from __future__ import annotations

import struct

from gossip.engine.decode.documents.parts import Output

_STRING_TABLE = 56
"""Offset in the header of the number of strings, which the offset of their table follows."""


def extract_dex(data: bytes, out: Output, _name: str) -> None:
    """Add a part with a line per string."""
    count, table = struct.unpack_from("<II", data, _STRING_TABLE)
    offsets = data[table : table + 4 * count]
    if len(offsets) < 4 * count:
        out.damaged("the table of strings is cut short")
    lines, end = [], 0
    # In ascending order, so that offsets which overlap cannot make any byte be read twice.
    for (offset,) in sorted(struct.iter_unpack("<I", offsets[: len(offsets) // 4 * 4])):
        if offset < end:
            continue
        start = offset + 1  # the length comes first, in seven bits a byte
        while start <= len(data) and data[start - 1] & 0x80:
            start += 1
        end = data.find(b"\0", start)
        if end < 0:
            out.damaged("a string is cut short")
            break
        lines.append(data[start:end] + b"\n")
    out.add(b"".join(lines), "strings")
