"""The local copy of a repository's issues and other content: a SQLite file in a folder among the mirrors.

It holds texts, and so secrets, but only the descriptions of downloads. It can be deleted at any time between runs.
"""

from __future__ import annotations

import os
import sqlite3
from collections.abc import Iterable, Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from blake3 import blake3

from gossip.connectors.git.remote.mirror_folder import note_size
from gossip.connectors.locks import locked
from gossip.schemas.errors import RetryableError

FILE = "content-1.sqlite"
"""The number is that of the format."""
_BUSY_SECONDS = 60
_DAMAGE = frozenset({sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB, sqlite3.SQLITE_ERROR})
_TABLES = """
PRAGMA secure_delete = ON;
PRAGMA cache_spill = OFF;
BEGIN;
CREATE TABLE IF NOT EXISTS lists (id TEXT PRIMARY KEY, address, since, listed_at, pages, tags, failure);
CREATE TABLE IF NOT EXISTS items (
    id TEXT PRIMARY KEY, round, stamp, stamped_at,
    key, version, size, part, time, state, link, author, date, download, accept, text
);
CREATE INDEX IF NOT EXISTS items_by_key ON items (key);
"""
PRESENT, EXPIRED, DELETED = range(3)
ID_CHARS = 16
"""The id of an item is that of its list and this many characters more. A list below an item extends that id again."""


class DamagedError(RetryableError):
    """The copy was damaged, and has been deleted."""


class Item(NamedTuple):
    """A text or a download. One without a version has nothing to scan."""

    key: str = ""
    version: str = ""
    size: int | None = None
    part: str = ""
    time: float | None = None
    state: int = PRESENT
    link: str = ""
    author: str = ""
    date: str = ""
    download: str = ""
    accept: str = ""


class ListState(NamedTuple):
    """How far one list of the repository has been read."""

    address: str = ""
    """The repository's page at that time. After a rename, all links have to be read again."""
    since: float = 0.0
    """The server's time from which changes may be missing."""
    listed_at: float = 0.0
    """This machine's time of the last complete listing."""
    pages: int = 0
    """The number of pages of that listing."""
    tags: str = "[]"
    """The URL and the `ETag` of each page in JSON, if they can show that the list has not changed."""
    failure: str = ""


_ITEM = ", ".join(Item._fields)


def digest(data: bytes) -> str:
    """Return the version of some content."""
    return blake3(data).hexdigest(16)


def below(parent: str, *names: object) -> str:
    """Return the id of an item or a list below another."""
    return parent + digest(ascii(names).encode())[:ID_CHARS]


class Rows:
    """The rows of an open copy."""

    def __init__(self, database: sqlite3.Connection) -> None:
        self._run, self.commit = database.execute, database.commit

    def lists(self) -> dict[str, ListState]:
        """Return the lists that have been requested, by id."""
        return {row[0]: ListState(*row[1:]) for row in self._run("SELECT * FROM lists")}

    def items(self, lists: Iterable[str]) -> Iterator[Item]:
        """Yield the texts and downloads in and below some lists."""
        query = f"SELECT {_ITEM} FROM items WHERE id > ?1 AND id < ?1 || '~' AND version <> '' ORDER BY id"  # noqa: S608
        return (Item(*row) for one in lists for row in self._run(query, (one,)))

    def at(self, key: str) -> list[Item]:
        """Return the items with a key. Several lists may have the same item."""
        return [Item(*row) for row in self._run(f"SELECT {_ITEM} FROM items WHERE key = ? ORDER BY id", (key,))]  # noqa: S608

    def text(self, item: Item) -> bytes:
        """Return the text of an item."""
        row = self._run("SELECT text FROM items WHERE key = ? AND version = ?", (item.key, item.version)).fetchone()
        if not (row and isinstance(row[0], bytes) and digest(row[0]) == item.version):
            raise sqlite3.DatabaseError("a text does not match its hash")
        return row[0]

    def put_list(self, list_id: str, state: ListState) -> None:
        """Store the state of a list."""
        self._run("REPLACE INTO lists VALUES (?, ?, ?, ?, ?, ?, ?)", (list_id, *state))

    def put(self, item_id: str, number: int, item: Item, text: bytes) -> tuple[str, float]:
        """Store an item as seen in a round. Returns what `stamp` has stored for it."""
        found = self._run("SELECT stamp, stamped_at FROM items WHERE id = ?", (item_id,)).fetchone()
        stamp: tuple[str, float] = found or ("", 0.0)
        row = (item_id, number, *stamp, *item, text)
        self._run(f"REPLACE INTO items VALUES ({', '.join('?' * len(row))})", row)  # noqa: S608
        return stamp

    def stamp(self, item_id: str, stamp: str, now: float) -> None:
        """Note for which state of an item the lists below it have been read, and when."""
        self._run("UPDATE items SET stamp = ?, stamped_at = ? WHERE id = ?", (stamp, now, item_id))

    def unseen(self, list_id: str, number: int, start: float | None) -> list[str]:
        """Return the ids of the items of a list that a round has not seen, but for those from before `start`."""
        query = """SELECT id FROM items WHERE id > ?1 AND id < ?1 || '~' AND length(id) = ?2
            AND round <> ?3 AND state <> ?4 AND (?5 IS NULL OR time >= ?5)"""
        return [row[0] for row in self._run(query, (list_id, len(list_id) + ID_CHARS, number, DELETED, start))]

    def delete(self, item_id: str) -> None:
        """Delete the content of an item and of those below it. Their keys stay, to show that they are gone."""
        query = "UPDATE items SET state = ?2, version = '', stamp = '', text = NULL WHERE id >= ?1 AND id < ?1 || '~'"
        self._run(query, (item_id, DELETED))

    def forget(self, list_id: str, before: float) -> None:
        """Remove the old items of a list."""
        self._run("DELETE FROM items WHERE id > ?1 AND id < ?1 || '~' AND time < ?2", (list_id, before))


class Copy:
    """The copy in a folder. No file stays open between uses, which raise GossipError and OSError."""

    def __init__(self, folder: str) -> None:
        self._folder, self._file = folder, Path(folder, FILE).absolute()

    @contextmanager
    def reading(self) -> Iterator[Rows]:
        """Yield the rows as they are now. A copy that does not exist has none."""
        exists = False
        with suppress(FileNotFoundError):
            exists = self._file.stat().st_size > 0
        with self._opened(self._file.as_uri() + "?mode=rw" if exists else ":memory:") as database:
            database.executescript("BEGIN" if exists else _TABLES)
            yield Rows(database)

    @contextmanager
    def writing(self) -> Iterator[Rows]:
        """Yield the rows once no other process is changing them, and commit afterwards."""
        os.makedirs(os.path.dirname(self._folder), mode=0o700, exist_ok=True)
        with locked(f"{self._folder}.lock") as lock:
            self._file.parent.mkdir(0o700, exist_ok=True)
            self._file.touch(0o600)
            with self._opened(self._file.as_uri()) as database:
                database.executescript(_TABLES)
                yield Rows(database)
                database.commit()
            note_size(self._folder, lock)

    @contextmanager
    def _opened(self, uri: str) -> Iterator[sqlite3.Connection]:
        try:
            with closing(sqlite3.connect(uri, _BUSY_SECONDS, uri=True)) as database:
                yield database
        except sqlite3.DatabaseError as err:
            # An error without a code is about a value, which its message may quote.
            if getattr(err, "sqlite_errorcode", sqlite3.SQLITE_CORRUPT) & 0xFF not in _DAMAGE:
                raise RetryableError(f"{self._file}: {err}") from None
            self._file.unlink(missing_ok=True)
            raise DamagedError(f"{self._file}: it was damaged; the next scan makes it again") from None
