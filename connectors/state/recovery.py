"""The database in which Bytewax keeps a run's snapshots: creating it, checking it before use, and removing it.

Bytewax panics on a damaged database and unpickles whatever it holds, so both are checked here first. Snapshots are only
hints: a database that fails a check is replaced by an empty one.
"""

from __future__ import annotations

import io
import os
import pickle
import shutil
import sqlite3
import stat
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

FOLDER = "recovery"
FREE_BYTES_MIN = 32 << 20
"""With less free space, a run does without snapshots."""
_OLD_FOLDER = "pending"
"""The cache of matches that earlier releases kept instead."""
_DATABASE = "part-0.sqlite3"
_EMPTY = "empty"
_IMPLAUSIBLE = """
SELECT (SELECT user_version FROM pragma_user_version) != 5
    OR EXISTS (SELECT 1 FROM parts WHERE part_index != 0 OR part_count != 1)
    OR EXISTS (SELECT 1 FROM exs WHERE (ex_num | resume_epoch) >> 40 OR worker_count >> 16)
    OR EXISTS (SELECT 1 FROM fronts WHERE (ex_num | worker_index | worker_frontier) >> 40)
    OR EXISTS (SELECT 1 FROM commits WHERE commit_epoch > (SELECT max(worker_frontier) FROM fronts))
"""
"""Finds values that pass SQLite's own check, and on which Bytewax 0.21 would fail or count for hours.

A shift finds numbers that are too large or negative.
"""


class RecoveryFolder:
    """The recovery folder of one kind of run (`scan`, `watch`) in a state folder, which the caller has locked."""

    def __init__(self, state: str, kind: str) -> None:
        self._state = Path(state)
        self.path = self._state / FOLDER / kind
        self.empty = self.path / _EMPTY
        """A folder without a database. Only one process opens the database; the others are given this."""

    def prepare(self) -> bool:
        """Check the database, or create a new one. Returns False if the run has to do without one."""
        from bytewax.recovery import init_db_dir

        _remove(self._state / _OLD_FOLDER)
        try:
            if not self._is_private() or not self.has_room():
                self.discard()
                return False
            if not self._is_usable():
                _remove(self.path)
                self.path.mkdir(0o700)
                init_db_dir(self.path, 1)
            self.empty.mkdir(exist_ok=True)
        except BaseException as err:  # a panic of Bytewax is no `Exception`
            if not isinstance(err, OSError | RuntimeError) and type(err).__name__ != "PanicException":
                raise
            self.discard()
            return False
        return True

    def has_room(self) -> bool:
        """Whether the disk has enough free space for snapshots, or cannot tell. Never raises."""
        with suppress(OSError):
            return shutil.disk_usage(self.path.parent).free >= FREE_BYTES_MIN
        return True

    def discard(self) -> None:
        """Remove the snapshots. Never raises."""
        _remove(self._state / _OLD_FOLDER)
        _remove(self.path)
        with suppress(OSError):
            self.path.parent.rmdir()

    def _is_private(self) -> bool:
        """Close the folder of all kinds to other users, and return whether they are kept from replacing it."""
        above = self.path.parent
        if above.is_symlink() or not above.is_dir():
            _remove(above)
            above.mkdir(0o700)
        above.chmod(0o700)
        mode = self._state.stat().st_mode
        return above.stat().st_uid == os.geteuid() and not (mode & stat.S_IWOTH and not mode & stat.S_ISVTX)

    def _is_usable(self) -> bool:
        database = self.path / _DATABASE
        if self.path.is_symlink() or database.is_symlink() or list(self.path.rglob("*.sqlite3")) != [database]:
            return False
        try:
            with closing(_connected(database)) as connection, connection:
                _check(connection)
                if connection.execute(_IMPLAUSIBLE).fetchone() != (False,):
                    return False
                for (data,) in connection.execute("SELECT ser_change FROM snaps WHERE ser_change IS NOT NULL"):
                    _BuiltInsOnly(io.BytesIO(data)).load()
                # Bytewax keeps a row for each key that it has ever discarded.
                connection.execute(
                    "DELETE FROM snaps WHERE ser_change IS NULL AND snap_epoch <= (SELECT commit_epoch FROM commits)"
                )
        except Exception:  # a damaged pickle can raise almost anything
            return False
        return True


def damage_in(database: Path) -> str:
    """SQLite's description of the damage in a recovery database; empty if there is none, or if it is in use."""
    try:
        with closing(_connected(database)) as connection:
            _check(connection)
    except sqlite3.Error as err:
        return "" if "locked" in str(err) else " ".join(str(err).split())[:200]
    return ""


def _connected(database: Path) -> sqlite3.Connection:
    return sqlite3.connect(f"{database.absolute().as_uri()}?mode=rw", uri=True)


def _check(connection: sqlite3.Connection) -> None:
    """Raise sqlite3.Error unless the database is whole and is a recovery partition."""
    if sqlite3.sqlite_version_info < (3, 37):  # these versions refuse Bytewax's STRICT tables otherwise
        connection.execute("PRAGMA writable_schema = ON")
    (verdict,) = connection.execute("PRAGMA integrity_check(1)").fetchone()
    if verdict != "ok":
        raise sqlite3.DatabaseError(verdict)
    if connection.execute("SELECT count(*) FROM parts").fetchone() != (1,):
        raise sqlite3.DatabaseError("it names no partition")


class _BuiltInsOnly(pickle.Unpickler):
    """Refuses every pickle that names a class or a function, and so could run code."""

    def find_class(self, module_name: str, global_name: str, /) -> Any:
        raise pickle.UnpicklingError(f"{module_name}.{global_name} is not a built-in type")


def _remove(path: Path) -> None:
    """Remove a folder, a file or a link, if it is there. Never raises."""
    shutil.rmtree(path, ignore_errors=True)
    with suppress(OSError):
        path.unlink()
