"""Splits stored text into stretches of one encoding each.

Programs append to a file without regard to its encoding: Windows PowerShell's `>>` writes UTF-16, and its `Add-Content`
8-bit text. So the encoding may change any number of times, also at odd offsets. 8-bit text has no NUL, and wide text
has one in every ASCII character. A NUL therefore starts a search for wide text, and a line without one ends it.
"""

from __future__ import annotations

import codecs
from typing import NamedTuple

from gossip.engine.decode.offsets import NARROW, UNIT_BYTES
from gossip.schemas import lazy

PIECE_BYTES = 2048
"""Most bytes of wide text that are converted at once."""
_LINE_BYTES = 2048
"""How far the start or the end of a line is looked for."""
AHEAD_BYTES = PIECE_BYTES + 3 * _LINE_BYTES
"""No decision depends on bytes that lie further ahead, so the result does not depend on the sizes of chunks."""
BEHIND_BYTES = 2
"""Nor on bytes that lie further back."""

MARKS = {
    codecs.BOM_UTF32_LE: "utf-32le",  # before UTF-16, whose mark it begins with
    codecs.BOM_UTF32_BE: "utf-32be",
    codecs.BOM_UTF16_LE: "utf-16le",
    codecs.BOM_UTF16_BE: "utf-16be",
}
NULS = "nuls"
"""Takes the place of an encoding for a run of NUL bytes that are not part of a character."""

_CONTROLS = bytes({*range(1, 32), 127} - set(b"\a\b\t\n\v\f\r\x1a\x1b"))
_SPACING = dict.fromkeys(b"\a\b\t\n\v\f\r\x1a\x1b\xa0\xad") | dict.fromkeys(
    (*range(0x2000, 0x2030), 0x3000, 0xFEFF), None
)
"""Characters that occur in text although Python does not call them printable."""
_PRINTABLE = bytes(ord("p") if byte == 9 or 32 <= byte < 127 else 0 for byte in range(256))
_RUN_BYTES = 20
"""So many printable bytes in a row end wide text."""
_PROBE_BYTES = 64
_ODDITIES_MAX = 3
"""More control characters than this around a NUL make it part of binary data."""
_LINE_FEED = ord("\n")


class Stretch(NamedTuple):
    """The half-open span of stored bytes that have one encoding."""

    start: int
    end: int
    encoding: str


# Patterns are compiled at the first NUL, because most scans meet none.
_CHAR = rb"[\t\n\r\x1b -~]"
_NULS = lazy.regex(rb"\0+")
_PAIR = lazy.regex(rb"\0(?:\0\0)?%s\0" % _CHAR)
_STRING = lazy.regex(rb"\0(?:%s\0){7}" % _CHAR)
_ASCII = {
    "utf-32le": lazy.regex(rb"(?:%s\0\0\0){3}" % _CHAR),
    "utf-32be": lazy.regex(rb"(?:\0\0\0%s){3}" % _CHAR),
    "utf-16le": lazy.regex(rb"[\xc0-\xfc]\0(?:%s\0){2}|(?:%s\0){3}|\r\0\n\0" % (_CHAR, _CHAR)),
    "utf-16be": lazy.regex(rb"\0[\xc0-\xfc](?:\0%s){2}|(?:\0%s){3}|\0\r\0\n" % (_CHAR, _CHAR)),
}
# The bytes of Chinese and Japanese characters are often printable, so a few such bytes prove nothing. Every second byte
# of kana is the digit 0.
_UTF8 = rb"(?:[\t -~]|[\xc2-\xdf][\x80-\xbf]|[\xe0-\xf4][\x80-\xbf]{2,3})"
_LINE = rb"(?:[^\0-\x08\n-\x1f]{0,1024}+\r\n|(?!.{0,8}0.0.0)%s{6,512}(?:\n(?!\0)|(?<=[^\0]{16})\n|\Z))" % _UTF8
_RUN = rb"(?=[\t -~]{%d})(?!.{0,15}0.0.0)|(?=[\t -~]{256})(?!.{0,200}(?:0.){8})" % _RUN_BYTES
_END = rb"(?s)\0\0|\xff\xfe|\xfe\xff|(?:%s){4}|(?<=%s)%s|%s"
_ENDS = {
    "utf-16le": lazy.regex(_END % (rb"\0" + _CHAR, rb"\n\0", _LINE, _RUN)),
    "utf-16be": lazy.regex(_END % (_CHAR + rb"\0", rb"\0\n", _LINE, _RUN)),
}
_CHARACTERS = {
    "utf-32le": lazy.regex(rb"(?s)(?:(?!\0\0\0)..[\0-\x10]\0)*"),
    "utf-32be": lazy.regex(rb"(?s)(?:\0(?!\0\0\0)[\0-\x10]..)*"),
}


def oddities(stored: bytes, encoding: str) -> int:
    """Return the number of characters in a stretch that text does not usually contain."""
    if encoding == NARROW:
        return len(stored) - len(stored.translate(None, _CONTROLS))
    text = stored.decode(encoding, "replace").translate(_SPACING)
    return text.count("\ufffd") + (0 if text.isprintable() else len(text) - sum(map(str.isprintable, text)))


class Splitter:
    """Finds one stretch after the other. Byte order marks belong to no stretch."""

    def __init__(self, encoding: str = NARROW) -> None:
        """`encoding` is that of the first stretch, unless it has a mark."""
        self._encoding = encoding
        self._begun = False

    def next(self, data: bytes, at: int, *, last: bool) -> Stretch:
        """Return the stretch at `at`, which may be empty. Unless `data` is the `last`, AHEAD_BYTES must follow."""
        if not self._begun:
            self._begun = True
            for mark, encoding in MARKS.items():
                if data.startswith(mark, at) and not _is_narrow(data[at + len(mark) : at + _LINE_BYTES], 24):
                    self._encoding = encoding
                    at += len(mark)
                    break
        if self._encoding != NARROW:
            return self._wide(data, at, at)
        nul = data.find(b"\0", at)
        if nul < 0 and last:
            return Stretch(at, len(data), NARROW)
        if nul < 0 or nul - at > _LINE_BYTES:
            # This may be UTF-16 without any ASCII so far. An even length keeps its next character whole.
            end = (len(data) if nul < 0 else nul) - _LINE_BYTES
            return Stretch(at, end + (end - at) % 2, NARROW)
        wide = self._wide_start(data, at, nul)
        if wide is None:
            return _without_wide(data, at, nul)
        if wide.start > at:
            return Stretch(at, wide.start, NARROW)
        self._encoding = wide.encoding
        # The first character is taken in any case, so that the splitter always advances.
        return self._wide(data, wide.end, wide.end + UNIT_BYTES[wide.encoding])

    def _wide_start(self, data: bytes, at: int, nul: int) -> Stretch | None:
        """Return the span of the mark, possibly empty, that begins the wide text to which the NUL belongs."""
        plain = 0 not in data[max(at, nul - 8) : nul].translate(_PRINTABLE)
        if not _PAIR.search(data, nul, nul + (8 if plain and nul - at > 3 else _LINE_BYTES)):
            return None
        for mark, encoding in MARKS.items():
            start = data.find(mark, at, nul + 4)
            if 0 <= start <= nul and _is_wide(data, start + len(mark), encoding):
                return Stretch(start, start + len(mark), encoding)
        # A line may begin with characters that have no NUL, such as Cyrillic or Chinese ones.
        start = _line_start(data, at, nul)
        if nul - start > 1 and not _is_narrow(data[start:nul], 0):
            for encoding in ("utf-16le", "utf-16be") if (nul - start) % 2 else ("utf-16be", "utf-16le"):
                if _is_wide(data, start, encoding) and _has_ascii(data, start, encoding):
                    return Stretch(start, start, encoding)
        # Without a mark, ASCII reads the same in both byte orders, one byte apart. Lines begin after a line break.
        big_first = nul - at > 1 and data[nul - 1] == _LINE_FEED
        for encoding in sorted(_ASCII, key=lambda name: name.endswith("be") != big_first):
            start = nul if encoding.endswith("be") else nul - 1
            if start >= at and _ASCII[encoding].match(data, start):
                return Stretch(start, start, encoding)
        return None

    def _wide(self, data: bytes, start: int, checked: int) -> Stretch:
        """Return the next piece of wide text, which does not end before `checked`."""
        encoding = self._encoding
        end = min(len(data), start + PIECE_BYTES)
        if UNIT_BYTES[encoding] == 4:
            characters = _CHARACTERS[encoding].match(data, min(checked, end), end)
            stop = characters.end() if characters else end
        else:
            stop = _utf16_end(data, checked, end, encoding)
        if stop < end:
            self._encoding = NARROW
        elif UNIT_BYTES[encoding] == 2 and end < len(data) and 0xD8 <= data[end - 1 - encoding.endswith("be")] < 0xDC:
            stop -= 2  # a surrogate pair stays in one piece
        return Stretch(start, stop, encoding)


def _without_wide(data: bytes, at: int, nul: int) -> Stretch:
    """Return the stretch at `at`, given that the next NUL is not part of wide text."""
    if oddities(data[max(at, nul - _PROBE_BYTES) : nul + _PROBE_BYTES], NARROW) > _ODDITIES_MAX:
        # Binary data, such as the payload of an installer script, has too many NULs to look at each.
        end = min(len(data), nul + PIECE_BYTES)
        string = _STRING.search(data, nul, end + _PROBE_BYTES)
        return Stretch(at, end if string is None else max(nul + 1, string.start() - 1), NARROW)
    nuls = _NULS.match(data, at, at + PIECE_BYTES)
    return Stretch(at, nul, NARROW) if nuls is None else Stretch(at, nuls.end(), NULS)


def _utf16_end(data: bytes, start: int, end: int, encoding: str) -> int:
    """Return the offset of the first character in [start, end) that is not UTF-16 of this byte order, or `end`."""
    big = encoding.endswith("be")
    low, high = data[start + big : end : 2], data[start + 1 - big : end : 2]
    if high.count(0) == len(low) and 0 not in low:
        return end
    if not _may_end(data[start : end + _LINE_BYTES], low, encoding) and end + _LINE_BYTES < len(data):
        return end
    at = start
    while (found := _ENDS[encoding].search(data, at, end + _LINE_BYTES)) and found.start() < end:
        if (found.start() - start) % 2 == 0:
            return found.start()
        at = found.start() + 1
    return end


def _may_end(ahead: bytes, low: bytes, encoding: str) -> bool:
    """A quick test that most UTF-16 fails. `low` holds the low bytes of the characters to be tested."""
    text = ahead[: 2 * len(low)].decode(encoding, "replace")
    return (
        any(char in text for char in "\0\ufeff\ufffe")
        or b"\0\0" in low
        or ahead.count(b"\n") != ahead.count("\n".encode(encoding))
        or b"p" * _RUN_BYTES in ahead.translate(_PRINTABLE)
    )


def _line_start(data: bytes, floor: int, at: int) -> int:
    """Return the offset after the last 8-bit line before `at`. A byte of a wide character may look like a line feed."""
    while (feed := data.rfind(b"\n", floor, at)) >= 0:
        at = max(floor, data.rfind(b"\n", floor, feed) + 1)
        if data.endswith(b"\r", at, feed) or (at < feed and _is_narrow(data[at:feed], 0)):
            return feed + 1
    return floor


def _is_narrow(stored: bytes, size_min: int) -> bool:
    """Whether the bytes are UTF-8 text of at least this size. The last character may be cut."""
    if len(stored) < size_min or 0 in stored or oddities(stored, NARROW):
        return False
    try:
        codecs.utf_8_decode(stored, "strict", False)
    except UnicodeDecodeError:
        return False
    return True


def _is_wide(data: bytes, start: int, encoding: str) -> bool:
    """Whether the bytes at `start` begin like text in this encoding. Only the first line is looked at."""
    unit = UNIT_BYTES[encoding]
    probe = data[start : start + _PROBE_BYTES]
    text = probe[: len(probe) // unit * unit].decode(encoding, "replace")
    line = text.partition("\n")[0].removesuffix("\ufffd").translate(_SPACING)
    return bool(text) and line.isprintable() and "\ufffd" not in line


def _has_ascii(data: bytes, start: int, encoding: str) -> bool:
    """Whether UTF-16 at `start` soon has ASCII characters. Almost any bytes would pass for Chinese without these."""
    found = _ASCII[encoding].search(data, start, start + 2 * _LINE_BYTES)
    if found is not None and (found.start() - start) % 2:
        found = _ASCII[encoding].match(data, found.start() + 1)
    return found is not None and not oddities(data[start : found.start()], encoding)
