"""The tables of a lake as one worker sees them: each is opened once, and refreshed when there is a reason."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Protocol

from gossip.connectors.lake.storage import LakeMissingError

if TYPE_CHECKING:
    from gossip.connectors.lake.table import LakeTable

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
