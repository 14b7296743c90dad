"""The durable queue of notifications, a SQLite file that the processes of one run share.

A notice is `staged` before the lake's commit and `ready` after it. Routing gives each receiver a delivery of it.
Finished rows keep only their key, so that a secret that is found again after a kill is not sent again.
"""

from __future__ import annotations

import json
import os
import sqlite3
import time
from contextlib import closing, contextmanager
from typing import TYPE_CHECKING

from gossip.connectors.notify.messages import Notice, digest_message, labelled
from gossip.connectors.notify.routes import routed
from gossip.schemas.errors import MisuseError, RetryableError

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from gossip.connectors.notify.messages import Labels, Message
    from gossip.connectors.notify.routes import Route

FILE, VERSION = "notify.sqlite", 1
KEPT_DAYS = 14
_SCHEMA = """
CREATE TABLE notices (key TEXT PRIMARY KEY, state TEXT, backfill INT, body TEXT);
CREATE INDEX notices_by_state ON notices (state, backfill);
CREATE TABLE deliveries (receiver TEXT, id TEXT, notice TEXT, made REAL, due REAL, body TEXT, UNIQUE (receiver, id));
CREATE INDEX waiting ON deliveries (receiver) WHERE body IS NOT NULL;
CREATE TABLE unreadable (targets TEXT);
INSERT INTO unreadable VALUES ('{}')
"""
_DELIVER = "INSERT OR IGNORE INTO deliveries VALUES (?, ?, ?, ?, 0, ?)"
_ADD = """
INSERT INTO notices VALUES (?, ?, ?, ?)
ON CONFLICT (key) DO UPDATE SET state = excluded.state, body = excluded.body WHERE state = 'left'
"""
_FINISH = "UPDATE notices SET state = ?, body = NULL WHERE"
_DIGEST = "digest"


class Queue:
    """Each method is a transaction on a new connection, so threads and forks may share it. They raise GossipError."""

    def __init__(self, folder: str) -> None:
        self._path = os.path.join(folder, FILE)

    @contextmanager
    def _open(self) -> Iterator[sqlite3.Connection]:
        try:
            os.close(os.open(self._path, os.O_CREAT | os.O_EXCL, 0o600))
        except OSError:  # it exists, or SQLite will say what is wrong
            if os.path.islink(self._path):
                raise MisuseError(f"{self._path}: must not be a symbolic link") from None
        try:
            with closing(sqlite3.connect(self._path, timeout=60, isolation_level=None)) as db, db:
                db.execute("BEGIN IMMEDIATE")
                (version,) = db.execute("PRAGMA user_version").fetchone()
                if version > VERSION:
                    raise MisuseError(f"{self._path}: was written by a newer version of Gossip; update Gossip")
                for statement in () if version else (*_SCHEMA.split(";"), f"PRAGMA user_version = {VERSION}"):
                    db.execute(statement)
                yield db
        except sqlite3.Error as err:
            raise RetryableError(f"{self._path}: {err}; repair that, or remove it and lose its messages") from err

    def unknown(self, notices: Iterable[Notice]) -> list[Notice]:
        """Return the notices that were never added."""
        found, select = {notice.key: notice for notice in notices}, "SELECT 1 FROM notices WHERE key = ?"
        with self._open() as db:
            return [notice for key, notice in found.items() if not db.execute(select, (key,)).fetchone()]

    def add(self, notices: Iterable[Notice], state: str = "ready", unreadable: object = None) -> None:
        """Add notices. `unreadable` replaces the targets that were announced as such, in the same transaction."""
        rows = [(one.key, state, one.backfill, json.dumps(one)) for one in notices]
        with self._open() as db:
            db.executemany(_ADD, rows)
            if unreadable is not None:
                db.execute("UPDATE unreadable SET targets = ?", (json.dumps(unreadable),))

    def unreadable(self) -> dict[str, tuple[float, str]]:
        """Return since when and why each target has failed that was announced as unreadable."""
        with self._open() as db:
            return json.loads(db.execute("SELECT targets FROM unreadable").fetchone()[0])

    def release(self, keys: Iterable[str] | None = None) -> None:
        """Make staged notices ready; by default all."""
        update = "UPDATE notices SET state = 'ready' WHERE state = 'staged'"
        with self._open() as db:
            if keys is None:
                db.execute(update)
            else:
                db.executemany(f"{update} AND key = ?", ((key,) for key in keys))

    def route(
        self,
        receivers: Mapping[str, Sequence[Route]],
        verdicts: Mapping[str, str],
        *,
        digest: bool,
        labels: Labels | None = None,
    ) -> None:
        """Turn ready notices into deliveries; those of a backfill only with `digest`. `verdicts` are by secret hash."""
        with self._open() as db:

            def messages(routes: Sequence[Route], *, backfill: bool) -> Iterator[tuple[str, Message]]:
                # Of several notices for one message, the one with the highest level is sent.
                order = "ORDER BY key LIKE '%/low/%', key LIKE '%/medium/%', rowid"
                select = "SELECT key, body FROM notices WHERE state = 'ready' AND backfill = ? "
                for key, body in db.execute(select + order, (backfill,)):
                    notice = Notice(*json.loads(body))
                    notice = notice._replace(message=labelled(notice.message, labels or {}))
                    if verdict := verdicts.get(notice.message.get("secret_hash", "")):
                        notice.message["live"] = verdict
                    if message := routed(notice, routes):
                        yield key, message

            now = time.time()
            for name, routes in receivers.items():
                for key, message in messages(routes, backfill=False):
                    db.execute(_DELIVER, (name, message["id"], key, now, json.dumps(message)))
                held = messages(routes, backfill=True) if digest else ()
                new = (one for _, one in held if db.execute(_DELIVER, (name, one["id"], "", now, None)).rowcount)
                if whole := digest_message(new):
                    db.execute(_DELIVER, (name, whole["id"], _DIGEST, now, json.dumps(whole)))
            db.execute(f"{_FINISH} state = 'ready' AND backfill <= ?", ("done", digest))

    def held(self) -> int:
        """Return the number of notices that wait for a digest."""
        with self._open() as db:
            return db.execute("SELECT count(*) FROM notices WHERE state = 'ready' AND backfill = 1").fetchone()[0]

    def hold_only(self, keys: Collection[str]) -> None:
        """Leave all other notices out of digests unless they are added again: another machine may have sent them."""
        with self._open() as db:
            held = db.execute("SELECT key FROM notices WHERE state = 'ready' AND backfill = 1").fetchall()
            db.executemany(f"{_FINISH} key = ?", (("left", key) for (key,) in held if key not in keys))

    def unfinished(self, receivers: Collection[str]) -> tuple[set[str], bool]:
        """Return the keys of the notices that some receiver still waits for, and whether one waits for a digest."""
        with self._open() as db:
            keys = {key for (key,) in db.execute("SELECT key FROM notices WHERE state IN ('staged', 'ready')")}
            waiting = db.execute("SELECT receiver, notice FROM deliveries WHERE body IS NOT NULL")
            keys.update(key for receiver, key in waiting if receiver in receivers)
        return keys, _DIGEST in keys

    def waiting(self, receiver: str) -> tuple[int, float, float]:
        """Return how many messages wait for a receiver, since when, and when the first is due."""
        select = "SELECT count(*), min(made), min(due) FROM deliveries WHERE receiver = ? AND body IS NOT NULL"
        with self._open() as db:
            count, made, due = db.execute(select, (receiver,)).fetchone()
        return count, made or 0, due or 0

    def due(self, receiver: str, now: float) -> list[Message]:
        """Return the first few messages that are due for a receiver."""
        select = "SELECT body FROM deliveries WHERE receiver = ? AND body IS NOT NULL AND due <= ?"
        with self._open() as db:
            return [json.loads(body) for (body,) in db.execute(f"{select} ORDER BY rowid LIMIT 50", (receiver, now))]

    def sent(self, receiver: str, name: str) -> None:
        """Record that a receiver has a message."""
        with self._open() as db:
            db.execute("UPDATE deliveries SET body = NULL WHERE receiver = ? AND id = ?", (receiver, name))

    def postpone(self, receiver: str, name: str, seconds_max: float) -> None:
        """Let other messages pass. This one waits as long again as it has waited, up to a limit."""
        update = "UPDATE deliveries SET due = ? + max(1, min(? - made, ?)) WHERE receiver = ? AND id = ?"
        with self._open() as db:
            db.execute(update, (now := time.time(), now, seconds_max, receiver, name))

    def expire(self) -> int:
        """Give up the messages that have waited for KEPT_DAYS, and return their number."""
        update = "UPDATE deliveries SET body = NULL WHERE body IS NOT NULL AND made < ?"
        with self._open() as db:
            return db.execute(update, (time.time() - KEPT_DAYS * 86400,)).rowcount
