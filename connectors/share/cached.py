"""Reads a folder of records repeatedly, with one listing and a request for each record that has changed."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Generic, TypeVar

from gossip.connectors.share.records import decoded
from gossip.connectors.share.store import Record, Store

REQUESTS_AT_ONCE = 16
_T = TypeVar("_T")


def get_all(store: Store, names: Sequence[str]) -> list[Record | None]:
    """Read several records concurrently. Raises `GossipError`."""
    if len(names) < 2:
        return list(map(store.get, names))
    with ThreadPoolExecutor(REQUESTS_AT_ONCE) as pool:
        return list(pool.map(store.get, names))


class CachedFolder(Generic[_T]):
    """The records of one folder. `parse` makes a value of a record's fields."""

    def __init__(self, store: Store, folder: str, parse: Callable[[dict[str, Any]], _T]) -> None:
        self._store, self._folder, self._parse = store, folder, parse
        self._known: dict[str, tuple[str, _T]] = {}

    def read(self) -> dict[str, _T]:
        """Return the current values by name. They are read one by one, not atomically. Raises `GossipError`."""
        listed = self._store.listed(self._folder)
        known = {name: one for name, one in self._known.items() if name in listed and one[0] == listed[name].tag}
        paths = {name: f"{self._folder}/{name}" for name in listed if name not in known}
        for name, found in zip(paths, get_all(self._store, list(paths.values())), strict=True):
            if found is not None:
                with decoded(self._store, paths[name], found.data) as fields:
                    known[name] = found.tag, self._parse(fields)
        self._known = known
        return {name: value for name, (_, value) in known.items()}
