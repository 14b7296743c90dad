"""SQLite: the names and places of values, files in BLOBs, and the logs beside a database."""

from __future__ import annotations

import gzip
import plistlib
import re
import zlib

import pytest

from gossip.engine.decode.documents import extract
from gossip.engine.decode.documents.sqlite_schema import columns
from tests.support.carriers import database, side_file, write_ahead_log
from tests.support.documents import sqlite

WAL = "PRAGMA journal_mode = WAL"
CHECKPOINT = "PRAGMA wal_checkpoint(TRUNCATE)"


def lines(found):
    """Each line outside the schema with its label, and each file with its label and name. A cell that is
    named as a secret is shown as `name: value`.
    """
    assert (found.problem, found.truncated) == ("", False)
    result = []
    for part in found.parts:
        at = 0
        for line in [] if part.file else re.findall(rb"\x1e.*\n.*\n\x1e\n|.*\n", part.text):
            shown = re.sub(rb"\x1e(.*)\x1f\n(.*)\n\x1e", rb"\1: \2", line)
            result.append((part.label_at(at), shown.rstrip(b"\n").decode()))
            at += len(line)
        result += [(part.label, part.file, part.text)] if part.file else []
    return [line for line in result if "sqlite_schema" not in line[0]]


def of_database(data):
    """The lines of a database."""
    return lines(extract("sqlite", "", data))


def of_log(data):
    """The lines of a log or journal."""
    return lines(extract("sqlite-wal", "", data))


def plain(*statements):
    """Statements without parameters."""
    return [(sql, ()) for sql in statements]


@pytest.mark.parametrize("encoding", ["UTF-8", "UTF-16le", "UTF-16be"])
def test_labels(encoding):
    """The number of a row is its rowid."""
    create = "CREATE TABLE users (id INTEGER PRIMARY KEY, login, token)"
    data = sqlite(plain(f"PRAGMA encoding = '{encoding}'", create, "INSERT INTO users VALUES (700, 'zoë', 'b')"))
    assert of_database(data) == [
        ("table users, column login, row 700", 'login = "zoë"'),
        ("table users, column token, row 700", "token: b"),
    ]


@pytest.mark.parametrize(
    ("names", "row", "line"),
    [
        (("option_id", "option_name", "option_value"), (1, "smtp_pass", "x"), "smtp_pass: x"),
        (("key", "type", "value"), ("API key", "text", "x"), "API key: x"),
        (("name", "secret"), ("billing", "x"), "secret: x"),
        (("a", "b"), ("password", "x"), "password: x"),
        (("a", "b", "c", "d"), (1, 2, "password", "x"), 'd = "x"'),
        (("login", "password"), ("ann", "0123456789abcdef" * 2), "0123456789abcdef" * 2),
    ],
)
def test_names_with_values(names, row, line):
    """A value takes the name in its row, unless its column says more. The hash of a password has no name."""
    assert of_database(database([row], names))[-1][1] == line


@pytest.mark.parametrize(
    ("sql", "expected"),
    [
        ("CREATE TABLE t ('a b' TEXT, [c] INT DEFAULT (f(1, 2)), /* x, */ `d`, UNIQUE (c))", ("a b", "c", "d")),
        ("CREATE TABLE t (a, b, c, PRIMARY KEY (c, B DESC)) WITHOUT ROWID", ("c", "b", "a")),
        ("CREATE TABLE t (a, b TEXT PRIMARY KEY) STRICT, WITHOUT ROWID", ("b", "a")),
        ("CREATE TABLE t (a, b AS (a), c AS (a) STORED, d PRIMARY KEY)", ("a", "c", "d")),
    ],
)
def test_columns_in_the_order_of_a_record(sql, expected):
    """Otherwise values would get the names of other columns."""
    assert columns(sql) == expected


def test_blobs():
    """Files of any size are attached, pictures are left out, and the rest are values."""
    packed, plist = gzip.compress(b"a", mtime=0), plistlib.dumps({"a": "b"}, fmt=plistlib.FMT_BINARY)
    blobs = [packed, plist, zlib.compress(b"A=1\n"), b"\x89PNG\r\n" + bytes(2000), "wide".encode("utf-16"), b"short"]
    rows = [("etc/.env" if n == 2 else None, blob) for n, blob in enumerate(blobs)]
    assert of_database(database(rows, ("path", "body"))) == [
        ("table items, column body, row 1", "blob", packed),
        ("table items, column body, row 2", "blob", plist),
        ("table items, column body, row 3", ".env", b"A=1\n"),
        ("table items, column path, row 3", 'path = "etc/.env"'),
        ("table items, column body, row 5", 'body = "wide"'),
        ("table items, column body, row 6", 'body = "short"'),
    ]


def test_a_log_gives_each_row_once():
    """Although each transaction writes the page again, and one row has overflow pages."""
    values = ["a", "b" * 9000, "c"]
    expected = [(f"table items, column token, row {n}", f"token: {value}") for n, value in enumerate(values, 1)]
    assert of_log(write_ahead_log([(value,) for value in values], ("token",))) == expected


def test_a_log_gives_earlier_versions():
    """Also if its last frame is half written."""
    changes = "CREATE TABLE t (a)", "INSERT INTO t VALUES ('old')", "UPDATE t SET a = 'new'"
    data = side_file(plain(WAL, *changes), "-wal")
    expected = [("table t, column a, row 1", 'a = "new"'), ("table t, column a, row 1", 'a = "old"')]
    assert (of_log(data), of_log(data + data[-4120:-4000])) == (expected, expected)


@pytest.mark.parametrize("encoding", ["UTF-8", "UTF-16le", "UTF-16be"])
def test_a_log_without_the_schema(encoding):
    """Columns have numbers, and a name still stands with its value."""
    changes = "CREATE TABLE t (a, b)", CHECKPOINT, "INSERT INTO t VALUES ('password', 'x')"
    assert of_log(side_file(plain(f"PRAGMA encoding = '{encoding}'", WAL, *changes), "-wal")) == [
        ("column 1, row 1", 'column 1 = "password"'),
        ("column 2, row 1", "password: x"),
    ]


def test_a_rollback_journal():
    """It holds the rows from before the open transaction."""
    changes = "CREATE TABLE t (a)", "INSERT INTO t VALUES ('old')", "BEGIN", "UPDATE t SET a = 'new'"
    assert of_log(side_file(plain(*changes), "-journal")) == [("column 1, row 1", 'column 1 = "old"')]
