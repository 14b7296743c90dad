"""Rows in SQL: INSERT with or without the names of its columns, and PostgreSQL's COPY.

https://dev.mysql.com/doc/refman/8.4/en/string-literals.html, https://www.postgresql.org/docs/current/sql-copy.html
"""

from __future__ import annotations

import re
from functools import lru_cache

from gossip.engine.structure.entry import Placed, Span
from gossip.engine.structure.grid import is_secret_name
from gossip.engine.structure.rows import Table, filled, line_at, split_spans
from gossip.engine.structure.walks import reach
from gossip.schemas import lazy

FORM = b"sql"
KEYWORD = lazy.regex(rb"(?i)(?:insert|replace|upsert|create)\s|(?-i:COPY )")
_QUOTED_NAME = rb'"[^"\n]{1,128}+"|`[^`\n]{1,128}+`|\[[^\]\n]{1,128}+\]'
_TABLE = rb"(?:(?:[\w$-]++|" + _QUOTED_NAME + rb")\.){0,3}(?P<table>" + _QUOTED_NAME + rb"|[^\s(]{1,256}+)"
_COMMENT = rb"(?:--|#)[ \t][^\n]*+|/\*(?:[^*/]++|\*(?!/)|/(?!\*))*\*/"
_GAP = rb"(?:\s++|--(?![ \t])[^\n]*+|" + _COMMENT + rb")*"
_HEAD_GAP = rb"(?:(?:--|#)[^\n]{0,400}+\n\s*+|/\*(?:[^*]|\*(?!/)){0,2000}\*/\s*+){0,32}"
"""Bounded, because it is tried after each `insert` in a comment, too."""
_NAMES = rb"\s*+(?:\((?P<names>[^()]*+)\))?"
_INSERT = lazy.regex(
    rb"(?i)(?:insert|replace|upsert)\s++(?:(?:ignore|delayed|low_priority|or\s++\w++|into)\s++){0,3}"
    + _TABLE
    + _NAMES
    + rb"""[\s"'+\\]*+"""
    + _HEAD_GAP
    + rb"(?:overriding \w+ value\s++)?(?:values?\s*+"
    + _HEAD_GAP
    + rb"(?:row\s*+)?\(|(?P<select>select\s))"
)
_CREATE = lazy.regex(rb"(?i)create\s++(?:\w++\s++){0,2}?table\s++(?:if not exists\s++)?" + _TABLE + rb"\s*+\(")
_COPY = lazy.regex(rb"(?i)copy " + _TABLE + _NAMES + rb"\s*+from stdin(?P<options>[^\r\n]{0,256}+)\r?\n")
_ANY_INSERT = lazy.regex(rb"[IiRr](?i:nsert|eplace)\s")
_SAME_INSERTS = lazy.regex(rb"((?i:insert into )[^(;\n]++\()[^;\n]*+;\r?\n(?:\1[^;\n]*+;\r?\n)*")
"""Statements of one line each that begin alike, as most of a dump does."""
_BEFORE_NAMES = lazy.regex(rb"(?i)\b(?:insert|replace) [^();]{1,300}+\Z")
_NAMES_BYTES_MAX, _BEFORE_NAMES_BYTES = 512, 320
"""The rule finds an INSERT with a longer list of names by that length."""
_HEAD_BYTES_MAX = 256 * 1024
"""More than the names of a table's columns can take: no database has over 4,096 columns."""
_DEFINITION_TOKEN = lazy.regex(
    _COMMENT + rb"""|'[^'\n]*+'|"[^"\n]*+"|`[^`\n]*+`|\[[^\[\]\n]*+\]|[\w\x80-\xff$]++|[(),;]"""
)
_TOKEN_TEXT = _COMMENT + rb"""|\\(["'])([^\\\n]*+)\\\1|[(),;'"]"""
_TOKEN = lazy.regex(_TOKEN_TEXT)
_STANDARD = {b"'": lazy.regex(rb"((?:[^']++|'')*)'(?!')"), b'"': lazy.regex(rb'((?:[^"]++|"")*)"(?!")')}
_BACKSLASHED = {
    b"'": lazy.regex(rb"(?s)((?:[^'\\]++|\\.|'')*)'(?!')"),
    b'"': lazy.regex(rb'(?s)((?:[^"\\]++|\\.|"")*)"(?!")'),
}
_LINE_COMMENT = lazy.regex(rb"--[^\n]*+")
_ITEM_END = lazy.regex(rb"\s*+(?:[,)]|::)")
_BEFORE_LITERAL = lazy.regex(rb"(?s)(?:[\s+]++|" + _COMMENT + rb")*(?:[\w.]++\s*+\(\s*+)?(?:[NnEe]|_\w++ ?)?")
"""The text that may precede the quote of a value: a function such as `crypt(`, and a prefix for its character set."""
_NEXT_ROW = lazy.regex(_GAP + rb"(?:,[\s+]*+" + _GAP + rb"(?:ROW)?(\()?)?")
_SELECT_TOKEN = lazy.regex(_TOKEN_TEXT + rb"|(?i:\b(?:from|where|union|on|insert|go)\b)")
_NEXT_SELECT = lazy.regex(rb"(?i)(?:from dual\s++)?union\s++(?:all\s++)?(select\s)")
_END_OF_COPY = lazy.regex(rb"[-+\s]*+(?:\\\.\s*\Z|```|COPY .* (?i:from stdin))")
_ESCAPE = lazy.regex(rb"(?s)\\(.)")
_CONTROLS = {b"n": b"\n", b"r": b"\r", b"t": b"\t", b"0": b"\0", b"b": b"\b", b"Z": b"\x1a"}
_VALUE_COLUMN = lazy.regex(rb"(?i)val(?:ue)?\Z")
_QUOTES = b" \t\r\n`\"'[]\\+"
_DEPTH_MAX, _SCHEMAS_MAX = 32, 10_000
_RETRIED_BYTES_MAX = 2048
"""A row that is not closed may have swallowed the next statement. It is searched again if it is shorter than this."""

Columns = tuple[bytes, ...]


class Statements:
    """Recognises the statements of one text, and remembers the columns of the tables that it creates."""

    def __init__(self) -> None:
        self.forgotten = 0
        """The number of tables whose columns were not remembered."""
        self._schemas: dict[bytes, Columns] = {}

    @property
    def known(self) -> bool:
        """Whether a table was created that can hold secrets, so that an INSERT without names may matter."""
        return bool(self._schemas)

    def next_insert(self, data: bytes, at: int, limit: int) -> int:
        """Return the start of the first INSERT from `at` to `limit` that may be into a known table, or an offset past
        `limit` from which to go on.
        """
        while found := _ANY_INSERT.search(data, at, limit + len(b"replace ")):
            at = found.start()
            head = _INSERT.match(data, at, at + _HEAD_BYTES_MAX)
            if at > limit or (head and not head["names"] and _key(head) in self._schemas):
                return at
            same = _SAME_INSERTS.match(data, at, min(limit, at + _HEAD_BYTES_MAX))
            at = same.end() if same else found.end()
        return max(at, limit + 1)

    def table_at(self, data: bytes, at: int) -> tuple[Table | None, int]:
        """Return the rows of the statement at `at` if they can hold secrets, and the offset up to which it was read."""
        end = min(reach(data, at), at + _HEAD_BYTES_MAX)
        if created := _CREATE.match(data, at, end):
            columns, end = _defined(data, created.end(), end)
            self._schemas.pop(_key(created), None)
            if _wanted(columns) and len(self._schemas) < _SCHEMAS_MAX:
                self._schemas[_key(created)] = columns
            else:
                self.forgotten += _wanted(columns)
            return None, end if end - at > _RETRIED_BYTES_MAX else at
        head = _INSERT.match(data, at, end) or _COPY.match(data, at, end)
        columns = () if head is None else _listed(head["names"]) if head["names"] else self._schemas.get(_key(head), ())
        if head is None or not columns:
            return None, at
        if "select" in head.re.groupindex:
            table: Table = _Inserted(head.end(), backslashes=b"`" in head[0], selected=bool(head["select"]))
        else:
            table = _Copied(b"," if b"csv" in head["options"].lower() else b"\t", head.end())
        table.grid.head(dict(enumerate(columns)))
        return table, head.end()


def insert_around(data: bytes, at: int) -> int:
    """Return the start of the INSERT whose list of names holds `at`, or -1."""
    bracket = data.rfind(b"(", max(0, at - _NAMES_BYTES_MAX), at)
    if bracket < 0 or data.find(b")", bracket, at) >= 0:
        return -1
    found = _BEFORE_NAMES.search(data, max(0, bracket - _BEFORE_NAMES_BYTES), bracket)
    return found.start() if found else -1


def _key(head: re.Match[bytes]) -> bytes:
    return head["table"].strip(_QUOTES).lower()


def _wanted(columns: Columns) -> bool:
    """Whether a table has a column of secrets, or may hold settings with their names."""
    return any(is_secret_name(name) or _VALUE_COLUMN.search(name) for name in columns)


@lru_cache(maxsize=64)
def _listed(names: bytes) -> Columns:
    columns = tuple(name.strip(_QUOTES) for name in _LINE_COMMENT.sub(b"", names).split(b","))
    return columns if _wanted(columns) else ()


def _defined(data: bytes, at: int, end: int) -> tuple[Columns, int]:
    """Return the first word of each definition in a CREATE TABLE, and its end. Constraints follow the columns."""
    names: list[bytes] = []
    depth, awaited = 1, True
    for token in _DEFINITION_TOKEN.finditer(data, at, end):
        text = token[0]
        depth += (text == b"(") - (text == b")")
        if not 0 < depth < _DEPTH_MAX or text == b";":
            return tuple(names), token.end()
        if text == b",":
            awaited = depth == 1
        elif awaited and not text.startswith((b"--", b"#", b"/*")):
            names.append(text.strip(_QUOTES))
            awaited = False
    return tuple(names), end


def _unescaped(text: bytes) -> bytes:
    return _ESCAPE.sub(lambda escape: _CONTROLS.get(escape[1], escape[1]), text) if b"\\" in text else text


class _Inserted(Table):
    def __init__(self, at: int, *, backslashes: bool, selected: bool) -> None:
        super().__init__(FORM, at)
        self._selected = selected
        """Whether the rows are the constants of a SELECT, or of several that are joined by UNION."""
        self._backslashes = backslashes
        """Whether a backslash escapes the next character, as in MySQL."""

    def row(self, data: bytes, end: int) -> list[Placed]:
        cells: dict[int, bytes] = {}
        spans: dict[int, Span] = {}
        column, depth, item, at = 0, 1, self.at, self.at
        while 0 < depth < _DEPTH_MAX:
            token = (_SELECT_TOKEN if self._selected else _TOKEN).search(data, at, end)
            text, at = (token[0], token.end()) if token else (b";", end)
            if token is None or text == b";":
                break
            if text.isalpha() and depth == 1:
                depth, at = 0, token.start()
            elif text == b"," and depth == 1:
                column, item = column + 1, at
            elif text in _STANDARD or token[1]:
                value, span, at = (token[2], token.span(2), at) if token[1] else self._string(data, token, end)
                quoted_name = self._selected and text != b"'"
                if value and item >= 0 and not quoted_name and _BEFORE_LITERAL.fullmatch(data, item, token.start()):
                    cells[column], spans[column] = value, span
                item = -1
            else:
                depth += (text == b"(") - (text == b")")
        gap = None if depth else (_NEXT_SELECT if self._selected else _NEXT_ROW).match(data, at, end)
        if gap or at - self.at > _RETRIED_BYTES_MAX:
            self.at = gap.end() if gap else at
        self.open = bool(gap and gap[1])
        return self.entries(cells, spans.__getitem__, may_head=False)

    def _string(self, data: bytes, quote: re.Match[bytes], end: int) -> tuple[bytes, Span, int]:
        """Return the value of a string, its span and its end. The dialect decides only if both ways to read it fit."""
        mark, at = quote[0], quote.end()
        backslashes = self._backslashes or data[at - 2 : at - 1] in {b"E", b"e"}
        found = (_BACKSLASHED if backslashes else _STANDARD)[mark].match(data, at, end)
        if found is None:
            return b"", (at, at), end
        if found[1].endswith(b"\\") and not backslashes and not _ITEM_END.match(data, found.end(), end):
            other = _BACKSLASHED[mark].match(data, at, end)
            if other is None:
                return b"", (at, at), end
            found = other
            backslashes = self._backslashes = True
        value = found[1]
        if mark + mark in value:
            pieces = re.split(rb"(?s)(\\.)", value) if backslashes else [value]
            value = b"".join(piece.replace(mark + mark, mark) for piece in pieces)
        return _unescaped(value) if backslashes else value, found.span(1), found.end()


class _Copied(Table):
    def row(self, data: bytes, end: int) -> list[Placed]:
        start, line = self.at, line_at(data, self.at, end)
        self.at = line.following
        if _END_OF_COPY.match(line.text):
            self.open = False
            return []
        texts = line.text.split(self.form)
        cells = filled([b"" if text == b"\\N" else _unescaped(text) for text in texts] if b"\\" in line.text else texts)
        return self.entries(cells, split_spans(data, start, texts), may_head=False)
