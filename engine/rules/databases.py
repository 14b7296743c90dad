"""Loads serialized Vectorscan databases. The early exit of hooks uses this module, so it imports little."""

from __future__ import annotations

import hyperscan

_PRELOADED_MAX = 4
"""Enough for the two databases of the built-in rules, and the two of the user's rules."""
_PRELOADED: dict[int, tuple[bytes, hyperscan.Database]] = {}
"""The loaded databases that are not yet in use, with their bytes, by the identity of these bytes."""


def preload_database(serialized: bytes) -> hyperscan.Database | None:
    """Like `load_database`, but the next `load_database` of the same object returns this database too.

    So the caller may only use it until then.
    """
    database = load_database(serialized)
    if database is not None:
        _PRELOADED[id(serialized)] = serialized, database
        for oldest in list(_PRELOADED)[:-_PRELOADED_MAX]:
            _PRELOADED.pop(oldest, None)
    return database


def load_database(serialized: bytes) -> hyperscan.Database | None:
    """Return a Vectorscan database with a scratch space of its own, or None if `serialized` is empty.

    Raises hyperscan.error if this machine cannot run it.
    """
    if not serialized:
        return None
    if ready := _PRELOADED.pop(id(serialized), None):  # a single pop, so that no two threads get it
        return ready[1]
    database = hyperscan.loadb(serialized, mode=hyperscan.HS_MODE_BLOCK)
    database.scratch = hyperscan.Scratch(database)
    return database
