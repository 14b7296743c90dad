"""The compressed RTF body of an Outlook message ([MS-OXRTFCP]), as `.msg` files and `winmail.dat` store it."""

from __future__ import annotations

from gossip.engine.decode.documents.limits import OUTPUT_BYTES_MAX
from gossip.engine.decode.documents.parts import Output

_DICTIONARY = (
    rb"{\rtf1\ansi\mac\deff0\deftab720{\fonttbl;}{\f0\fnil \froman \fswiss \fmodern \fscript \fdecor MS Sans Serif"
    rb"SymbolArialTimes New RomanCourier{\colortbl\red0\green0\blue0"
    b"\r\n"
    rb"\par \pard\plain\f0\fs20\b\i\u\tab\tx"
)
_WINDOW_BYTES = 4096


def decompress_rtf(data: bytes, out: Output) -> bytes:
    """Return the whole body, whatever size its header declares. Reaching the size limit is recorded in `out`."""
    if data[8:12] != b"LZFu":
        return data[16:]
    text = bytearray(bytes(_WINDOW_BYTES) + _DICTIONARY)
    first = len(text)
    at, flags = 16, 1
    while at < len(data):
        if len(text) - first > OUTPUT_BYTES_MAX:
            out.cut()
            break
        if flags == 1:
            flags = data[at] | 0x100
            at += 1
        if flags & 1:
            offset, length = divmod(int.from_bytes(data[at : at + 2], "big"), 16)
            distance = (len(text) - offset) % _WINDOW_BYTES
            if distance == 0:
                break
            # A copy may overlap its own output, and then repeats it.
            source = text[len(text) - distance : len(text) - distance + length + 2]
            text += (source * (length + 2))[: length + 2]
            at += 2
        else:
            text += data[at : at + 1]
            at += 1
        flags >>= 1
    return bytes(text[first:]).rstrip(b"\0")
