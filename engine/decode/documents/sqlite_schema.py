"""The names of the tables and columns of a SQLite database, taken from its CREATE TABLE statements."""

from __future__ import annotations

import re
from typing import NamedTuple

from gossip.engine.decode.documents.limits import NAME_CHARS_MAX
from gossip.engine.decode.documents.sqlite_pages import COLUMNS_MAX, Value

_SQL_CHARS_MAX = 256 * 1024
"""Most characters of a statement that are parsed."""

_TOKEN = re.compile(
    r"--[^\n]*+|/\*.*?(?:\*/|\Z)"
    r"""|('[^']*+(?:''[^']*+)*'?|"[^"]*+(?:""[^"]*+)*"?|`[^`]*+`?|\[[^\]]*+\]?|[\w$]++|[(),])""",
    re.DOTALL,
)
_CONSTRAINTS = frozenset({"CONSTRAINT", "PRIMARY", "UNIQUE", "CHECK", "FOREIGN"})


class Table(NamedTuple):
    """The table and column names that label rows in the output."""

    name: str
    """Empty if it is not known to which table a row belongs."""
    columns: tuple[str, ...]
    """Names in record order. Some are missing if the CREATE TABLE statement could not be parsed."""


def table_of(row: tuple[Value, ...]) -> tuple[int, Table] | None:
    """Return the root page and table that a schema row describes, or None if the object stores no rows of its own."""
    if len(row) < 5 or row[0] != b"table":
        return None
    name, root, sql = row[1], row[3], row[4]
    if not isinstance(name, bytes) or not isinstance(root, int) or root < 1:
        return None
    text = sql.decode("utf-8", "replace") if isinstance(sql, bytes) else ""
    return root, Table(name.decode("utf-8", "replace")[:NAME_CHARS_MAX], columns(text))


def columns(sql: str) -> tuple[str, ...]:
    """Return the column names of `CREATE TABLE name (column type, ...)` in the order in which a record stores them.

    A virtual generated column is not stored, and a WITHOUT ROWID table stores its primary key first.
    """
    definitions, options = _definitions(sql[:_SQL_CHARS_MAX])
    names: list[str] = []
    key: list[str] = []
    for outer, inner in definitions:
        words = [word.upper() for word in outer]
        if words[0] in _CONSTRAINTS:
            key += inner if "PRIMARY" in words else []
        elif "AS" not in words or "STORED" in words:
            names.append(_unquoted(outer[0]))
            key += outer[:1] if "PRIMARY" in words else []
    if "WITHOUT" in options:
        ranks = {_unquoted(name).lower(): rank for rank, name in enumerate(key)}
        names.sort(key=lambda name: ranks.get(name.lower(), len(key)))
    return tuple(names[:COLUMNS_MAX])


def _definitions(sql: str) -> tuple[list[tuple[list[str], list[str]]], set[str]]:
    """Return the words of each column or constraint, outside and inside its parentheses, and those after the last."""
    found: list[tuple[list[str], list[str]]] = []
    options: set[str] = set()
    depth = 0
    for token in filter(None, _TOKEN.findall(sql)):
        depth += (token == "(") - (token == ")")  # noqa: S105 - a token of SQL
        if token in {"(", ","} and depth == 1:
            found.append(([], []))
        elif found and token not in {"(", ")", ","}:
            if depth > 0:
                found[-1][depth > 1].append(token)
            else:
                options.add(token.upper())
    return [definition for definition in found if definition[0]], options


def _unquoted(name: str) -> str:
    return (name[1:-1] if name[0] in "'\"`[" else name)[:NAME_CHARS_MAX]
