"""Tables that can be read only without their decoration: colour codes, markup, time stamps or escaped line breaks.

The stored text is rewritten piece by piece while the table goes on, so it is read to its end like any other.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from gossip.engine.structure import html_tables, sql
from gossip.engine.structure.entry import Placed, Span
from gossip.engine.structure.rewriting import Rewrite, Rewritten
from gossip.engine.structure.rows import Table, line_at
from gossip.engine.structure.visible import VISIBLE, WRITTEN_ESCAPE
from gossip.engine.structure.walks import line_start, reach
from gossip.schemas import lazy

ESCAPED = b"escaped"
"""The form of any table inside a string."""
Recognise = Callable[[bytes, int, int], Table | None]
"""Returns the table of a plain text, given the start and the end of a match in it."""

_FIRST_PIECE_BYTES, _PIECE_BYTES = 64, 8192
"""Most matches begin no table, so pieces are short at first."""
_HEADING_BYTES_MAX = 2048
"""How far the line of a heading inside a string may extend on each side of the match."""
_TIME = (
    rb"(?:\xef\xbb\xbf)?\[?(?:[0-9]{4}[-/][0-9]{2}[-/][0-9]{2}[T ])?[0-9]{2}:[0-9]{2}:[0-9]{2}(?:[.,][0-9]{1,9})?"
    rb"(?:Z|[+-][0-9]{2}:?[0-9]{2})?\]?(?: std(?:out|err) F| {1,4}\[?(?:DEBUG|INFO|WARN(?:ING)?|ERROR)\]?:?)? "
)
_CERTAIN = lazy.regex(rb"\A" + _TIME + rb"|(?:\x1b|" + WRITTEN_ESCAPE + rb")\[[0-9;]*+m")
_POSSIBLE = lazy.regex(rb"</[A-Za-z]|&#?\w++;|[\xc2\xe2\xef]|\[[0-9;]++m|\*\*")
_OPENING = lazy.regex(rb'(?s).*(?:\\n|(?<!\\)")')
_TO_BREAK = lazy.regex(rb'(?:[^"\\\r\n]|\\[^n\r\n])*\\n')
_NEXT_LINES = lazy.regex(rb'(?:(?:[^"\\\r\n]|\\[^n\r\n])*\\n){6}')
"""Enough for the ruler below a heading, and for the words between the names and the values of an INSERT."""
_STRING = lazy.regex(rb'[^"\\\r\n]*+(?:\\[^\r\n][^"\\\r\n]*+)*')
_CONTROLS = {b"n": b"\n", b"r": b"\r", b"t": b"\t"}


def _unescaped(escape: bytes) -> bytes:
    if escape.startswith(b"\\u"):
        return chr(int(escape.removeprefix(b"\\u"), 16)).encode("utf-8", "replace")
    return _CONTROLS.get(escape[1:], escape[1:])


def _character(entity: bytes) -> bytes:
    from html import unescape

    char = unescape(entity.decode())
    return entity if char.isascii() else char.encode()


_STAMPS = Rewrite((b":",), lazy.regex(rb"(?m)^" + _TIME))
_LETTERS = Rewrite((b"&",), lazy.regex(rb"(&#?[0-9A-Za-z]{2,8};)"), _character)
_LINE_PASSES = (*VISIBLE, _LETTERS, _STAMPS)
ESCAPES = Rewrite((b"\\",), lazy.regex(rb"""(\\(?:u[0-9a-fA-F]{4}|[nrt"'/\\]))"""), _unescaped)
"""The pass that undoes the escapes of a string in JSON."""


def has_log_marks(line: bytes) -> bool:
    """Whether a line has a time stamp or a colour code, neither of which can be part of a cell."""
    return _CERTAIN.search(line) is not None


def may_be_decorated(line: bytes) -> bool:
    """Whether a line has a sign of markup or typography."""
    return _POSSIBLE.search(line) is not None


def decorated_at(data: bytes, at: int, recognise: Recognise) -> Table | None:
    """Return the table that has the line which begins at `at` as a row, or None."""
    earlier, end = line_start(data, max(0, at - 1 - data.endswith(b"\r\n", 0, at))), reach(data, at)
    stop = line_at(data, line_at(data, at, end).following, end).following
    found = _recognised(data, (at if earlier < 0 else earlier, stop), (at, at), _LINE_PASSES, recognise)
    return found and _Rewriting(found[0].form, *found, _LINE_PASSES)


def escaped_at(data: bytes, match: Span, recognise: Recognise) -> Table | None:
    """Return the table at a match inside a string in double quotes whose line breaks are escaped, or None."""
    at, ceiling = match[0], match[0] + _HEADING_BYTES_MAX
    rest = _TO_BREAK.match(data, at, ceiling) if data.find(b"\\n", at, ceiling) >= 0 else None
    if rest is None:
        return None
    floor = max(0, at - _HEADING_BYTES_MAX)
    opening = _OPENING.match(data, max(floor, data.rfind(b"\n", floor, at)), at + 1)
    if opening is None:
        return None
    start = opening.end()
    ceiling = rest.end() + _HEADING_BYTES_MAX
    lines = _NEXT_LINES.match(data, rest.end(), ceiling)
    stop = lines.end() if lines else _string_end(data, rest.end(), ceiling)
    passes = (ESCAPES, *VISIBLE, _STAMPS) if has_log_marks(data[start:stop]) else (ESCAPES,)
    found = _recognised(data, (start, stop), (max(start, at), match[1]), passes, recognise)
    return found and _Rewriting(ESCAPED, *found, passes)


def _string_end(data: bytes, at: int, end: int) -> int:
    string = _STRING.match(data, at, end)
    assert string is not None, "it matches nothing, too"
    return string.end()


def _recognised(
    data: bytes, lines: Span, match: Span, passes: Sequence[Rewrite], recognise: Recognise
) -> tuple[Table, int] | None:
    """Return the table at a match in a few rewritten lines, and the stored offset of its first row."""
    start, stop = lines
    text = Rewritten(data[start:stop], start).through(passes)
    at, end = (len(Rewritten(data[start:edge], 0).through(passes).data) for edge in match)
    table = recognise(text.data, min(at, len(text.data)), end)
    return None if table is None else (table, text.origin(table.at, table.at)[0])


class _Rewriting(Table):
    """Reads the rows of another table from rewritten pieces of the stored text."""

    def __init__(self, form: bytes, plain: Table, at: int, passes: Sequence[Rewrite]) -> None:
        super().__init__(form, at)
        self.grid = plain.grid
        self._plain = plain
        self._passes = passes
        self._size = _FIRST_PIECE_BYTES

    def row(self, data: bytes, end: int) -> list[Placed]:
        """Read the rows that begin in the first half of a piece. The second half lets the last of them end."""
        text, stop, last = self._piece(data, end)
        plain, size = self._plain, len(text.data)
        limit = size if last else max(1, min(size // 2, text.data.rfind(b"\n", 0, text.data.rfind(b"\n"))))
        found: list[Placed] = []
        plain.at = 0
        while plain.open and plain.at < limit:
            found += plain.row(text.data, size)
        if plain.at < size:
            self.at, self.open = max(self.at + 1, text.origin(plain.at, plain.at)[0]), plain.open
        else:
            self.at, self.open = stop, plain.open and stop == len(data)
            self.cut = not last
        return [(entry, text.origin(*span)) for entry, span in found if last or span[1] < size]

    def _piece(self, data: bytes, end: int) -> tuple[Rewritten, int, bool]:
        """Return the next few lines, their stored end, and whether the string or the text ends there."""
        size, self._size = self._size, min(_PIECE_BYTES, 4 * self._size)
        while True:
            ceiling = min(end, self.at + size)
            stop = _string_end(data, self.at, ceiling) if self.form == ESCAPED else ceiling
            last = stop < ceiling - 1 or ceiling == len(data)  # the ceiling may split an escape
            text = Rewritten(data[self.at : stop], self.at).through(self._passes)
            if last or ceiling == end or self._suffices(text.data, size):
                return text, stop, last
            size *= 4

    def _suffices(self, text: bytes, size: int) -> bool:
        """Whether a piece has a few lines and, if it is short, no row in its first half can reach its end."""
        if size >= _PIECE_BYTES or text.count(b"\n") <= 2:
            return text.count(b"\n") > 2
        if self._plain.form == sql.FORM:
            return b");" in text[len(text) // 2 :]
        if self._plain.form == html_tables.FORM:
            return b"<tr" in text[len(text) // 2 :]
        return b'"' not in text and b"'" not in text
