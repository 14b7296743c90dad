"""Mail: single messages and mailboxes. Bodies and attachments are decoded.

The MIME structure is located with `bytes.find`. The standard library's parser passes every line through each enclosing
multipart, and does not report the offset of a body.
"""

from __future__ import annotations

import binascii
import re
from collections.abc import Iterator
from email.errors import HeaderParseError
from email.header import decode_header, make_header
from typing import NamedTuple
from urllib.parse import unquote_to_bytes

from gossip.engine.decode.documents.parts import Output

MAIL_DEPTH_MAX = 16
"""Multiparts and messages inside each other."""

MAIL_PARTS_MAX = 50_000
"""Bodies and attachments of one mailbox."""

MAIL_HEADER_BYTES_MAX = 64 * 1024
"""Header block of one body. Anything beyond it is treated as body."""

MAIL_FIELD_BYTES_MAX = 4096
"""Length of one parsed header field. It is small because the parser backtracks."""

_BLANK_LINE = re.compile(rb"(?:\A|\n)\r?\n")
_FOLD = re.compile(rb"\r?\n[ \t]+")
_PARAMETER = re.compile(
    r';\s*+([\w-]+)(?:\*(\d{1,3}))?(\*?)\s*+=\s*+(?:"([^"\\]*+(?:\\.[^"\\]*+)*)"|([^;]*+))',
)
_UUENCODED = re.compile(rb"^begin [0-7]{3,4} ([^\r\n]{1,255}+)\r?\n([ -`][ -`\r\n]*\n)", re.MULTILINE)
_LINE = re.compile(rb"[^\r\n]+")
_SOFT_BREAK = re.compile(rb" \r?\n")
_FROM_LINE = re.compile(rb"^From [^\n]*\n", re.MULTILINE)

# The document names the codec, so allow only real character sets that decode quickly.
_CHARSET = re.compile(
    r"utf-?(?:7|8|16|32)(?:-?[lb]e)?|(?:us-)?ascii|iso[-_]?8859-\d+|latin-?\d|windows-125\d|cp\d{3,4}|koi8-[ru]|gb18030"
    r"|euc-jp|iso-2022-(?:jp|kr)|macintosh|tis-620|ibm\d{3}"
)
_CODECS = {
    **dict.fromkeys(("gb2312", "gbk", "x-gbk"), "gb18030"),
    **dict.fromkeys(("shift_jis", "shift-jis", "x-sjis", "windows-31j"), "cp932"),
    **dict.fromkeys(("euc-kr", "ks_c_5601-1987"), "cp949"),
    "big5": "cp950",
    "iso-8859-8-i": "iso-8859-8",
    "unicode": "utf-16",
    "windows-874": "cp874",
}
"""Names that Python does not know, or under which mail programs send a larger character set."""
_SAME_BYTES = frozenset({"", "ascii", "us-ascii", "utf-8", "utf8"})
_UUENCODINGS = frozenset({"uuencode", "x-uue", "x-uuencode"})
_ENCODINGS = frozenset({"base64", "quoted-printable", *_UUENCODINGS})
_MESSAGES = frozenset({"message/global", "message/rfc822"})
_SMIME = frozenset({"application/pkcs7-mime", "application/x-pkcs7-mime"})
_SIGNED_DATA = bytes.fromhex("06092a864886f70d010702")
"""The identifier of S/MIME content that is signed but not encrypted."""
_TNEF = b"\x78\x9f\x3e\x22"


class _Body(NamedTuple):
    """A leaf MIME part: a body or an attachment."""

    prefix: str
    """The start of its label, such as `message 3, `."""
    kind: str
    start: int
    end: int
    headers: dict[str, str]


def extract_eml(data: bytes, out: Output, _name: str) -> None:
    """Add a part per body (`body`, `html body`) and one for headers with encoded words, and attach the attachments.
    Text is converted from its declared character set to UTF-8.
    """
    _messages(data, [(0, len(data), "")], out)


def extract_mbox(data: bytes, out: Output, _name: str) -> None:
    """Like `extract_eml`, with a prefix such as `message 3, ` on each label. Messages are numbered from 1."""
    starts: list[tuple[int, int]] = []
    for line in _FROM_LINE.finditer(data):
        if len(starts) == MAIL_PARTS_MAX:
            out.cut()
            break
        starts.append((line.start(), line.end()))
    ends = [start for start, _ in starts[1:]] + [len(data)]
    spans = zip(starts, ends, strict=False)
    _messages(data, [(start, end, f"message {n}, ") for n, ((_, start), end) in enumerate(spans, 1)], out)


def _messages(data: bytes, spans: list[tuple[int, int, str]], out: Output) -> None:
    """Add the bodies of the messages in `spans`, sorted into document order at the end. Encoded bodies are added first,
    so that if the cap is hit, the bodies dropped are those that the raw scan sees anyway.
    """
    found = _Finder(data, out)
    for start, end, prefix in spans:
        found.entity(start, end, prefix, 0)
    try:
        for verbatim in (False, True):
            for body in found.bodies:
                if _is_verbatim(body) == verbatim:
                    _emit(data, body, out)
    finally:
        out.parts.sort(key=lambda part: (part.start, part.end))


class _Finder:
    """Finds the leaf MIME parts of messages."""

    def __init__(self, data: bytes, out: Output) -> None:
        self.bodies: list[_Body] = []
        self._data = data
        self._out = out

    def entity(self, start: int, end: int, prefix: str, depth: int, default: str = "text/plain") -> None:
        """Find the leaf parts of the MIME entity whose headers begin at `start`. `default` is its implied type."""
        if depth > MAIL_DEPTH_MAX or len(self.bodies) >= MAIL_PARTS_MAX:
            self._out.cut()
            return
        blank = _BLANK_LINE.search(self._data[start : min(end, start + MAIL_HEADER_BYTES_MAX)])
        head_end = start + blank.end() if blank else min(end, start + MAIL_HEADER_BYTES_MAX)
        headers = _headers(self._data[start:head_end], self._out)
        decoded = headers.pop("decoded", "")
        if decoded:
            self._out.add(decoded, f"{prefix}headers", start, head_end)
        kind = headers.get("content-type", "").partition(";")[0].strip().lower() or default
        boundary = _parameter(headers.get("content-type", ""), "boundary")
        if kind == "multipart/encrypted":
            self._out.encrypted("a message is encrypted")
        if kind.startswith("multipart/") and boundary:
            inner = "message/rfc822" if kind == "multipart/digest" else "text/plain"
            for part_start, part_end in self._between(boundary.encode("utf-8", "replace"), head_end, end):
                self.entity(part_start, part_end, prefix, depth + 1, inner)
        elif kind in _MESSAGES and _encoding(headers) not in _ENCODINGS:
            self.entity(head_end, end, f"{prefix}forwarded message, ", depth + 1)
        elif head_end < end:
            self.bodies.append(_Body(prefix, kind, head_end, end, headers))

    def _between(self, boundary: bytes, start: int, end: int) -> Iterator[tuple[int, int]]:
        """Spans of the parts of a multipart; the last one may lack its closing line."""
        mark = b"--" + boundary
        opened = -1
        at = start
        while (at := self._data.find(mark, at, end)) >= 0:
            after = at + len(mark)
            # One boundary may be a prefix of another.
            longer = after < end and self._data[after] not in b"\r\n\t -"
            if longer or (at != start and self._data[at - 1] != 0x0A):
                at = after
                continue
            if opened >= 0:
                # The line break before a boundary belongs to the boundary.
                stop = at - (2 if self._data[at - 2 : at] == b"\r\n" else 1)
                yield opened, max(opened, stop)
            line_end = self._data.find(b"\n", after, end)
            opened = line_end + 1 if line_end >= 0 else end
            if self._data.startswith(b"--", after):
                return
            at = after
        if opened >= 0:
            # Mail programs accept a missing closing line, and nothing that the file holds is left unread.
            yield opened, end


def _headers(block: bytes, out: Output) -> dict[str, str]:
    """Return the Content-* fields by lower-case name. The key `decoded` holds the fields with encoded words."""
    found: dict[str, str] = {}
    decoded = []
    for raw in _FOLD.sub(b" ", block).split(b"\n"):
        name, colon, value = raw[:MAIL_FIELD_BYTES_MAX].decode("utf-8", "replace").partition(":")
        if not colon:
            continue
        if raw.find(b"=?", MAIL_FIELD_BYTES_MAX - 1) >= 0 and name.lower() not in {"bcc", "cc", "to"}:
            out.cut()
        if "=?" in value and (plain := _words(value.strip())):
            decoded.append(f"{name.strip()}: {plain}\n")
        if name[:8].lower() == "content-":
            found.setdefault(name.strip().lower(), value.strip())
    if decoded:
        found["decoded"] = "".join(decoded)
    return found


def _words(value: str) -> str:
    """Return a header field with its encoded words decoded, or an empty string on failure."""
    try:
        return str(make_header(decode_header(value)))
    except (HeaderParseError, LookupError, ValueError):
        return ""


def _parameter(field: str, name: str) -> str:
    """Return a parameter of a header field: plain, quoted, or in the numbered and encoded sections of RFC 2231."""
    plain, codec = "", ""
    sections: dict[int, bytes] = {}
    for found in _PARAMETER.finditer(field):
        if found[1].lower() != name:
            continue
        value = re.sub(r'\\([\\"])', r"\1", found[4]) if found[4] is not None else found[5].strip()
        if found[4] is None and not name.endswith("name"):
            value = value.partition(" ")[0]  # Some programs do not quote file names that have spaces.
        number = int(found[2] or 0)
        if found[3]:
            if number == 0 and value.count("'") >= 2:
                charset, _, value = value.split("'", 2)
                codec = _codec(charset)
            sections[number] = unquote_to_bytes(value)
        elif found[2]:
            sections[number] = value.encode()
        else:
            plain = plain or value
    return _to_utf8(b"".join(sections[n] for n in sorted(sections)), codec).decode("utf-8", "replace") or plain


def _file_name(body: _Body) -> str:
    """Return the name of an attachment or inline file without its folders, or an empty string for a body."""
    name = _parameter(body.headers.get("content-disposition", ""), "filename")
    name = name or _parameter(body.headers.get("content-type", ""), "name")
    if "=?" in name:
        name = _words(name) or name
    if not name and body.kind in _MESSAGES:
        return "message.eml"
    if not name and not body.kind.startswith(("text/", "message/", "multipart/")):
        name = body.headers.get("content-location", "").partition("?")[0].rpartition("/")[2] or "attachment"
    return name.replace("\\", "/").rpartition("/")[2]


def _encoding(headers: dict[str, str]) -> str:
    return headers.get("content-transfer-encoding", "").strip().lower()


def _codec(charset: str) -> str:
    """Return Python's name of a character set, or an empty string if it is unknown."""
    charset = charset.lower()
    return _CODECS.get(charset) or (charset if _CHARSET.fullmatch(charset) else "")


def _charset(body: _Body) -> str:
    """Return the codec of a text body, or an empty string if the body is not to be converted."""
    return _codec(_parameter(body.headers.get("content-type", ""), "charset")) if body.kind[:5] == "text/" else ""


def _to_utf8(text: bytes, codec: str) -> bytes:
    """Convert text. If its character set is unknown or wrongly declared, the bytes are kept as they are."""
    wide = codec.replace("-", "").startswith(("utf16", "utf32"))
    # Mail programs declare their default character set for attached files, even for those in UTF-16.
    if codec in _SAME_BYTES or wide != (b"\0" in text):
        return text
    try:
        return text.decode(codec, "replace").encode("utf-8", "replace")
    except (LookupError, UnicodeError):
        return text


def _is_verbatim(body: _Body) -> bool:
    return _encoding(body.headers) not in _ENCODINGS and _charset(body) in _SAME_BYTES


def _emit(data: bytes, body: _Body, out: Output) -> None:
    """Add one body or attachment, decoded."""
    encoding, name, span = _encoding(body.headers), _file_name(body), (body.start, body.end)
    text = data[body.start : body.end]
    if encoding == "base64":
        text = _base64(text, out)
    elif encoding == "quoted-printable":
        text = binascii.a2b_qp(text)
    elif encoding in _UUENCODINGS and (found := _UUENCODED.search(text)):
        text = _uudecode(found[2])
    if text.startswith(_TNEF):
        from gossip.engine.decode.documents.tnef import read_tnef

        read_tnef(text, out, body.prefix, span)
    elif body.kind in _SMIME and _SIGNED_DATA in text[:32]:
        _signed(text, body, out)
    elif body.kind in _SMIME:
        out.encrypted("a message is encrypted")
    elif name:
        out.attach(_to_utf8(text, _charset(body)), name, f"{body.prefix}attachment", *span)
    else:
        _text(_to_utf8(text, _charset(body)), body, out)


def _signed(content: bytes, body: _Body, out: Output) -> None:
    """Attach the message inside S/MIME's signed data. It is an octet string, which may be split into several."""
    at = content.find(bytes.fromhex("06092a864886f70d010701"), 0, 256)
    pieces = []
    at = len(content) if at < 0 else at + 11
    while at + 2 <= len(content) and content[at] in b"\xa0\x24\x04":
        tag, length = content[at : at + 2]
        at += 2
        if length >= 0x80:
            at, length = at + length - 0x80, int.from_bytes(content[at : at + length - 0x80], "big")
        if tag == 4:
            pieces.append(content[at : at + length])
            at += length
    out.attach(b"".join(pieces), "message.eml", f"{body.prefix}signed message", body.start, body.end)


def _text(text: bytes, body: _Body, out: Output) -> None:
    """Add the text of a body, and attach the uuencoded files in it."""
    if _parameter(body.headers.get("content-type", ""), "delsp").lower() == "yes":
        text = _SOFT_BREAK.sub(b"", text)  # RFC 3676 wraps long words in this way.
    label = {"text/html": "html body", "text/plain": "body"}.get(body.kind, body.kind)
    out.add(text, body.prefix + label, body.start, body.end)
    for found in _UUENCODED.finditer(text) if b"begin " in text else ():
        name = found[1].decode("utf-8", "replace")
        out.attach(_uudecode(found[2]), name, f"{body.prefix}attachment", body.start, body.end)


def _uudecode(lines: bytes) -> bytes:
    """Decode uuencoded lines. The first character of a line gives its length, and some programs write beyond that."""
    data = bytearray()
    for line in _LINE.finditer(lines):
        length = (line[0][0] - 32) & 63
        if not length:
            break
        data += binascii.a2b_uu(line[0][: 1 + (length * 4 + 2) // 3])
    return bytes(data)


def _base64(text: bytes, out: Output) -> bytes:
    """Decode a base64 body, with or without its padding. If it is truncated, decode its complete groups."""
    try:
        return binascii.a2b_base64(text + b"==")
    except binascii.Error:
        out.damaged("a base64 body is cut short")
    letters = re.sub(rb"[^A-Za-z0-9+/]", b"", text)
    return binascii.a2b_base64(letters[: len(letters) // 4 * 4])
