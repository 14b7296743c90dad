"""The objects of a PDF that PDFium has saved: dictionaries, arrays, strings and streams (ISO 32000, section 7).

PDFium's interface reaches only some of what a document holds. Its copy is easy to read, as it is decrypted and
repaired, and has one cross-reference table and no object streams.
"""

from __future__ import annotations

import base64
import binascii
import re
import zlib
from typing import Any, NamedTuple

from gossip.engine.decode.documents.pdf_records import DATA_BYTES_MAX

_TOKEN = re.compile(
    rb"\s*+(?:/(?P<name>[^\s/<>\[\]()]*+)|(?P<reference>\d++) \d++ R|(?P<open><<|\[)|(?P<close>>>|\])"
    rb"|\((?P<string>[^\\)]*+(?:\\.[^\\)]*+)*)\)|<(?P<hex>[0-9A-Fa-f]*+)>|(?P<word>[^\s/<>\[\]()]++))",
    re.DOTALL,
)
_SECTION = re.compile(rb"(\d++) (\d++)\r\n")
_ESCAPE = re.compile(rb"\\(.)", re.DOTALL)
_NAME_ESCAPE = re.compile(rb"#([0-9A-Fa-f]{2})")
_ESCAPED = {b"n": b"\n", b"r": b"\r"}
_ENTRY_BYTES = 20
_STREAM = b"stream\r\n"
_DOC_ENCODING = dict(
    enumerate("•†‡…\u2014\u2013ƒ\u2044\u2039\u203a\u2212‰„“”\u2018\u2019\u201a™ﬁﬂŁŒŠŸŽ\u0131łœšž�€", 0x80)
)
"""Where PDFDocEncoding differs from Latin-1."""


class Reference(NamedTuple):
    """The number of another object."""

    number: int


class Stream(NamedTuple):
    """A dictionary with the offset of its data."""

    entries: dict[str, Any]
    start: int


class SpentError(Exception):
    """More tokens or bytes were read than the document's size allows."""


class FilterError(Exception):
    """A stream has a filter that is not supported."""


class Objects:
    """Parses objects on demand. Names are `str` and strings `bytes`; numbers and keywords are `int` or None."""

    def __init__(self, data: bytes, work: int) -> None:
        self._data = data
        self._work = work
        self._parsed: dict[int, Any] = {}
        self._offsets: dict[int, int] = {}
        at = int(data[data.rindex(b"startxref") + 9 :].split()[0]) + len(b"xref\r\n")
        while section := _SECTION.match(data, at):
            first, count = int(section[1]), int(section[2])
            at = section.end() + count * _ENTRY_BYTES
            self._offsets.update(enumerate(range(section.end(), at, _ENTRY_BYTES), first))
        self.trailer: dict[str, Any] = self._parse(data.index(b"<<", at))

    def spend(self, work: int) -> None:
        """Count work, and raise SpentError when there has been too much."""
        self._work -= work
        if self._work < 0:
            raise SpentError

    def get(self, value: Any) -> Any:
        """Return the object to which `value` refers, or `value` itself if it is no reference."""
        if not isinstance(value, Reference):
            return value
        if value.number not in self._parsed:
            entry = self._offsets.get(value.number)
            offset = 0 if entry is None else int(self._data[entry : entry + 10])
            self._parsed[value.number] = self._parse(self._data.index(b"obj", offset) + 3) if offset else None
        return self._parsed[value.number]

    def _parse(self, at: int) -> Any:
        stack: list[list[Any]] = [[]]
        while not stack[0] and (token := _TOKEN.match(self._data, at)):
            self.spend(1)
            at, kind = token.end(), token.lastgroup or ""
            if kind == "open":
                stack.append([])
            elif kind != "close":
                stack[-1].append(_simple(kind, token[kind]))
            elif len(stack) > 1:
                items = stack.pop()
                pairs = zip(items[::2], items[1::2], strict=False)
                stack[-1].append(items if token[kind] == b"]" else {k: v for k, v in pairs if isinstance(k, str)})
        value = stack[0][0] if stack[0] else None
        if isinstance(value, dict) and self._data.startswith(_STREAM, at):
            return Stream(value, at + len(_STREAM))
        return value

    def decoded(self, stream: Stream) -> bytes:
        """Return the data of a stream. More than DATA_BYTES_MAX means that there is still more."""
        data = self._stored(stream)
        filters, options = (self.listed(stream.entries.get(key)) for key in ("Filter", "DecodeParms"))
        if any(isinstance(each, dict) and each.get("Predictor", 1) != 1 for each in options):
            raise FilterError
        for name in filters:
            data = _unfiltered(data, name)
            self.spend(len(data) // 64)
        return data

    def inflates(self, stream: Stream) -> bool:
        """Whether a stream is free of errors in its compression. Its checksum is ignored, as viewers ignore it."""
        if self.listed(stream.entries.get("Filter")) != ["FlateDecode"]:
            return True
        try:
            size = len(zlib.decompressobj(-zlib.MAX_WBITS).decompress(self._stored(stream)[2:], DATA_BYTES_MAX))
        except zlib.error:
            return False
        self.spend(size // 1024)
        return True

    def _stored(self, stream: Stream) -> bytes:
        length = self.get(stream.entries.get("Length"))
        return self._data[stream.start : stream.start + (length if isinstance(length, int) else 0)]

    def listed(self, value: Any) -> list[Any]:
        """Return the items of an array, or a list of the single value that stands in its place."""
        value = self.get(value)
        items = value if isinstance(value, list) else [] if value is None else [value]
        self.spend(len(items))
        return [self.get(item) for item in items]


def _simple(kind: str, raw: bytes) -> Any:
    if kind == "name":
        raw = _NAME_ESCAPE.sub(lambda found: binascii.a2b_hex(found[1]), raw) if b"#" in raw else raw
        return raw.decode("utf-8", "replace")
    if kind == "reference":
        return Reference(int(raw))
    if kind == "string":
        return _ESCAPE.sub(lambda found: _ESCAPED.get(found[1], found[1]), raw)
    if kind == "hex":
        return binascii.a2b_hex(raw)
    return int(raw) if raw.isdigit() else None


def _unfiltered(data: bytes, name: object) -> bytes:
    if name in ("FlateDecode", "Fl"):
        return zlib.decompressobj().decompress(data, DATA_BYTES_MAX + 1)
    if name in ("ASCII85Decode", "A85"):
        return base64.a85decode(data.partition(b"~")[0].removeprefix(b"<~"))
    if name in ("ASCIIHexDecode", "AHx"):
        digits = b"".join(data.partition(b">")[0].split())
        return binascii.a2b_hex(digits + b"0" * (len(digits) % 2))
    if name in ("Crypt", "DCTDecode", "JPXDecode"):
        return data
    raise FilterError


def text_of(raw: bytes) -> str:
    """Return a text string, which is in UTF-16 or UTF-8 with a byte order mark, or else in PDFDocEncoding."""
    if raw.startswith((b"\xfe\xff", b"\xff\xfe")):
        text = raw.decode("utf-16", "replace")
    else:
        try:
            text = raw.decode("utf-8-sig")  # Some programs write it without the mark.
        except UnicodeDecodeError:
            text = raw.decode("latin-1").translate(_DOC_ENCODING)
    return text.replace("\r\n", "\n").replace("\r", "\n").replace("\0", "")
