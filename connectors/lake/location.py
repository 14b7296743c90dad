"""A lake by the name that a user gave it, and its tables.

The tables of a lake as one worker sees them: each is opened once, and refreshed when there is a reason.
"""

from __future__ import annotations

import os
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Protocol
from urllib.parse import unquote, urlsplit

from gossip.connectors.lake.storage import LakeMissingError, Storage
from gossip.connectors.lake.table import LakeTable
from gossip.schemas.errors import MisuseError

LAKE_FOLDER = "lake"
"""Name of the lake inside a state folder."""


class Location(Storage):
    """A lake: its storage, and the tables in it."""

    def table(self, name: str, *, create: bool = False) -> LakeTable:
        """One of the lake's tables, as `LakeTable.open` gives it, or `open_or_create`."""
        return LakeTable.open_or_create(self, name) if create else LakeTable.open(self, name)


def location(place: str, options: Mapping[str, str] | None = None) -> Location:
    """The lake at a folder or URI. Raises MisuseError where Delta could not name it."""
    if "://" in place and not place.startswith("file://"):
        return Location(place.rstrip("/"), dict(options or {}))
    path = unquote(urlsplit(place).path) if place.startswith("file://") else os.path.abspath(place)
    if "%" in path:
        # The Delta library decodes a path twice, and then reads from another place than it wrote to.
        raise MisuseError(f"{path}: a lake's path cannot hold a percent sign; choose another folder")
    try:
        return Location(Path(path).as_uri().rstrip("/"), dict(options or {}))
    except UnicodeEncodeError as err:
        raise MisuseError(f"{path!a}: a lake's path must be UTF-8; choose another folder") from err


def find_location(place: str, options: Mapping[str, str] | None = None) -> Location:
    """The lake that a user means by a folder or URI: the place itself, or the lake inside a state folder."""
    found = location(place, options)
    if found.local is None:
        return found
    inside = os.path.join(found.local, LAKE_FOLDER)
    return location(inside, options) if os.path.isdir(inside) else found


VIEW_SECONDS_MAX = 600.0
"""A view is not used for longer: its files may be merged, and one day removed."""


class Tables(Protocol):
    """Where tables come from: a lake's `Location`, which opens them anew, or `OpenedTables`."""

    def table(self, name: str, *, create: bool = False) -> LakeTable:
        """A table. With `create` it is there, in the present format, and as it is now."""


class OpenedTables:
    """Not shared between threads: nobody may refresh a table between a shard's look at it and its write."""

    def __init__(self, location: Tables) -> None:
        self._location = location
        self._tables: dict[str, LakeTable] = {}
        self._writable: set[str] = set()
        self._missing: dict[str, LakeMissingError] = {}
        self._until: dict[str, float] = {}
        """By table: how long what was seen of it will do."""

    def table(self, name: str, *, create: bool = False) -> LakeTable:
        """A table as it was last seen; with `create`, as it is now. Raises what opening it raises."""
        if create or time.monotonic() > self._until.get(name, 0):
            self._look(name, create=create)
            self._until[name] = time.monotonic() + VIEW_SECONDS_MAX
        if name not in self._tables:
            raise self._missing[name].with_traceback(None)
        return self._tables[name]

    def look_again(self) -> None:
        """Others may have committed something that matters here."""
        self._until.clear()

    def _look(self, name: str, *, create: bool) -> None:
        if name in (self._writable if create else self._tables):
            self._tables[name].refresh()
            return
        try:
            self._tables[name] = self._location.table(name, create=create)
        except LakeMissingError as err:
            if create:
                raise
            self._missing[name] = err
            return
        self._tables[name].hold_rows()
        if create:
            self._writable.add(name)
