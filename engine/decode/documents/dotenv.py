"""Dotenv files: values without their quoting, one KEY=VALUE per line."""

from __future__ import annotations

import re

from gossip.engine.decode.documents.limits import DOTENV_QUOTED_LINES_MAX, SETTINGS_BYTES_MAX
from gossip.engine.decode.documents.parts import Output
from gossip.engine.native import in_c

_ESCAPES = {b"n": b"\n", b"r": b"\r", b"t": b"\t"}
_ESCAPE = re.compile(rb"\\(?!(?:e|033|x1[bB]|u001[bB])\[)(.)", re.DOTALL)
_EXPORT = re.compile(rb"export[ \t]+")
_QUOTED = {
    b"'": re.compile(rb"'([^']*+)'"),
    b'"': re.compile(rb'"([^"\\]*+(?:\\.[^"\\]*+)*)"', re.DOTALL),
}
_COMMENT = re.compile(rb"(?:^|[ \t])#")
_SIMPLE = re.compile(rb"""[ \t]*+([\w.-]++)[ \t]*+=[ \t]*+([^\s#'"][^\n#]*+)\n""")


def extract_dotenv(data: bytes, out: Output, _name: str) -> None:
    """Add a part with a line KEY=VALUE per entry. Line breaks inside quoted values are kept.

    Blank lines, comments and a lowercase `export` are skipped. Unquoted values are trimmed and end at a `#` that is
    their first byte or follows white space. Single quotes are literal; in double quotes \\n, \\r, \\t, \\\\ and \\" are
    unescaped, and any other \\x is x, except in a terminal code. If a quote is not closed within
    DOTENV_QUOTED_LINES_MAX lines, the first line is read as unquoted and parsing continues on the next.
    """
    if len(data) > SETTINGS_BYTES_MAX:
        data = data[:SETTINGS_BYTES_MAX]
        out.cut()
    entries = []
    position = 3 if data.startswith(b"\xef\xbb\xbf") else 0
    while position < len(data):
        simple, position = simple_entries(data, position)
        entries.append(simple)
        line_end = data.find(b"\n", position)
        line_end = len(data) if line_end < 0 else line_end
        equals = data.find(b"=", position, line_end)
        key = data[position:equals].strip() if equals >= 0 else b"#"
        if key.startswith(b"#"):
            position = line_end + 1
            continue
        exported = _EXPORT.match(key)
        value, position = _value(data, equals + 1, line_end)
        key = key[exported.end() :] if exported else key
        if key:
            entries.append(key + b"=" + value + b"\n")
    out.add(b"".join(entries))


@in_c
def simple_entries(data: bytes, position: int) -> tuple[bytes, int]:
    """Read the lines from `position` on that have a plain key and neither a quoted value nor a comment.

    Returns their entries, and the position after them. Source code can have thousands of such assignments.
    """
    entries = []
    while found := _SIMPLE.match(data, position):
        entries.append(b"%s=%s\n" % (found[1], found[2].rstrip()))
        position = found.end()
    return b"".join(entries), position


def _value(data: bytes, start: int, line_end: int) -> tuple[bytes, int]:
    """The value that begins at `start`, and the position after its last line."""
    raw = data[start:line_end]
    begin = start + len(raw) - len(raw.lstrip())
    pattern = _QUOTED.get(data[begin : begin + 1])
    # The search may run to the end of the document, but the total stays linear: any opening quote also closes an
    # earlier one, so no other quote is tried between an opening quote and its distant closing quote.
    quoted = pattern.match(data, begin) if pattern else None
    if quoted and data.count(b"\n", begin, quoted.end()) < DOTENV_QUOTED_LINES_MAX:
        value: bytes = quoted[1]
        if quoted[0].startswith(b'"'):
            value = _ESCAPE.sub(lambda hit: _ESCAPES.get(hit[1], hit[1]), value)
        after = data.find(b"\n", quoted.end())
        return value, (len(data) if after < 0 else after + 1)
    comment = _COMMENT.search(raw)
    return (raw[: comment.start()] if comment else raw).strip(), line_end + 1
