"""Outlook's `winmail.dat` (TNEF, specified in MS-OXTNEF): the bodies, text properties and attachments of a message."""

from __future__ import annotations

import struct
from collections.abc import Iterator

from gossip.engine.decode.documents.compressed_rtf import decompress_rtf
from gossip.engine.decode.documents.parts import Output

VALUES_MAX = 200_000
"""Attributes of one file, and values of one list of properties."""

_ATTRIBUTE = struct.Struct("<BHHI")
"""The level, id, type and length of an attribute. Its data and a checksum of two bytes follow."""
_SUBJECT, _BODY, _FILE_DATA, _FILE_TITLE = 0x8004, 0x800C, 0x800F, 0x8010
_NEW_FILE, _MESSAGE_PROPERTIES, _FILE_PROPERTIES = 0x9002, 0x9003, 0x9005

_RTF_BODY, _HTML_BODY, _CONTENT, _LONG_NAME = 0x1009, 0x1013, 0x3701, 0x3707
_OBJECT, _STRING, _UNICODE, _BINARY, _MULTIPLE = 0x0D, 0x1E, 0x1F, 0x102, 0x1000
_FIXED_BYTES = {1: 4, 2: 4, 3: 4, 4: 4, 5: 8, 6: 8, 7: 8, 0x0A: 4, 0x0B: 4, 0x14: 8, 0x40: 8, 0x48: 16}


def extract_tnef(data: bytes, out: Output, _name: str) -> None:
    """Add the text of the message, and attach its files and its body in RTF."""
    read_tnef(data, out, "", (0, len(data)))


def read_tnef(data: bytes, out: Output, prefix: str, span: tuple[int, int]) -> None:
    """Like `extract_tnef`, for data that was decoded from `span` of a mail. Labels begin with `prefix`."""
    message = _Message(out, prefix, span)
    at = 6
    try:
        for _ in range(VALUES_MAX):
            if at + _ATTRIBUTE.size > len(data):
                break
            _, attribute, _, length = _ATTRIBUTE.unpack_from(data, at)
            at += _ATTRIBUTE.size
            message.attribute(attribute, data[at : at + length])
            at += length + 2
        else:
            out.cut()
    except (KeyError, struct.error):
        out.damaged("winmail.dat has a damaged property")
    if at > len(data) + 2:
        out.damaged("winmail.dat is cut short")
    message.end_file()


class _Message:
    """Receives the attributes of a message. The name of an attachment may come before or after its data."""

    def __init__(self, out: Output, prefix: str, span: tuple[int, int]) -> None:
        self._out = out
        self._prefix = prefix
        self._span = span
        self._name = self._content = b""

    def attribute(self, attribute: int, value: bytes) -> None:
        """Read one attribute."""
        if attribute in {_SUBJECT, _BODY}:
            self._out.add(value.rstrip(b"\0"), f"{self._prefix}body", *self._span)
        elif attribute == _NEW_FILE:
            self.end_file()
        elif attribute == _FILE_TITLE:
            self._name = value.rstrip(b"\0")
        elif attribute == _FILE_DATA:
            self._content = value
        elif attribute in {_MESSAGE_PROPERTIES, _FILE_PROPERTIES}:
            self._properties(value)

    def end_file(self) -> None:
        """Attach the file that was read last, if there is one."""
        name = self._name.decode("utf-8", "replace") or "attachment"
        self._out.attach(self._content, name, f"{self._prefix}attachment", *self._span)
        self._name = self._content = b""

    def _properties(self, data: bytes) -> None:
        texts = []
        for count, (name, kind, value) in enumerate(_values(data)):
            if count == VALUES_MAX:
                self._out.cut()
                break
            text = (value.decode("utf-16-le", "replace").encode() if kind == _UNICODE else value).rstrip(b"\0")
            if name == _CONTENT:
                # An object, such as a forwarded message, begins with the identifier of its interface.
                self._content = value[16:] if kind == _OBJECT else value
            elif name == _LONG_NAME:
                self._name = text
            elif name == _RTF_BODY:
                rtf = decompress_rtf(value, self._out)
                self._out.attach(rtf, "body.rtf", f"{self._prefix}body", *self._span)
            elif name == _HTML_BODY:
                self._out.add(text, f"{self._prefix}html body", *self._span)
            elif kind in {_STRING, _UNICODE} and text:
                texts.append(text)
        self._out.add(b"\n".join(texts), f"{self._prefix}properties", *self._span)


def _values(data: bytes) -> Iterator[tuple[int, int, bytes]]:
    """Yield the id, type and bytes of each value in a list of properties. A value of fixed size has no bytes."""
    at = 4
    for _ in range(_u32(data, 0)):
        kind, name = struct.unpack_from("<HH", data, at)
        at += 4
        if name >= 0x8000:  # A GUID follows, and then a number or a name.
            at += 24 + (_padded(_u32(data, at + 20)) if _u32(data, at + 16) else 0)
        single, count = kind & ~_MULTIPLE, 1
        variable = single in {_OBJECT, _STRING, _UNICODE, _BINARY}
        if variable or kind & _MULTIPLE:
            count = _u32(data, at)
            at += 4
        if not variable or not count:
            at += count and count * _FIXED_BYTES[single]
            yield 0, 0, b""
            continue
        for _ in range(count):
            length = _u32(data, at)
            yield name, single, data[at + 4 : at + 4 + length]
            at += 4 + _padded(length)


def _u32(data: bytes, at: int) -> int:
    return int(struct.unpack_from("<I", data, at)[0])


def _padded(length: int) -> int:
    return (length + 3) // 4 * 4
