"""A compiled rule set, and the loading of its databases. A scan that finds it in the cache needs no compiler."""

from __future__ import annotations

import json
from array import array
from contextlib import suppress
from dataclasses import astuple, dataclass
from typing import Any, NamedTuple

import hyperscan

PROGRAM_FORMAT = 14
"""Part of the cache key: raise it when a program's fields change meaning, or the same rules compile differently."""
_PRELOADED: list[tuple[bytes, Any]] = []
"""At most one loaded database that is not yet in use, with the bytes that it was loaded from."""


class Probe(NamedTuple):
    """The meaning of a hit that ends at offset e: a match of `rule` that contains it lies within [e - back, e + ahead].
    If the probe has a transform instead of a rule, encoded text lies at [e - back, e].
    """

    rule: int
    back: int
    ahead: int
    transform: int = -1
    """Index into TRANSFORMS; then `rule` is -1."""
    phase: int = 0
    """See `decode.transforms.base.Form`."""


@dataclass(frozen=True, slots=True)
class RulePlan:
    """The data that RE2 needs to confirm the hits of one rule."""

    pattern: str
    """The pattern for RE2 over bytes; empty for a rule that only matches paths."""
    width: int
    """Length in bytes of the longest match that counts."""
    everywhere: bool
    """The rule has no Vectorscan expression, so RE2 searches every document in full."""
    worded: bool = True
    """The rule has literals by which it is found in encoded text, or only matches paths."""
    loose: str = ""
    """The pattern without the bounds of its long repetitions; empty if it has none."""
    most: tuple[int | None, ...] = ()
    """Most bytes for each group of `loose`; see `unbounded`."""
    breaks: tuple[int, int] | None = None
    """For a scored rule, if known: most line breaks in a match before the end of a hit, and after it."""
    ahead: int = 0
    """Bytes after a match that the rule's reader may read."""


@dataclass(frozen=True, slots=True)
class Program:
    """A compiled rule set, as plain data: it can be cached on disk and shared by workers."""

    plans: tuple[RulePlan, ...]
    probes: tuple[Probe, ...]
    """Indexed by expression id."""
    database: bytes
    """Serialized Vectorscan database of the expressions whose hits span few lines; empty if there are none."""
    near: bool = True
    """No hit that counts exceeds NEAR_BYTES_MAX, so the new matches of a change are found by scanning around it."""
    other: bytes = b""
    """The database of the other expressions, which are few."""

    def header(self) -> bytes:
        """Return every field except the databases."""
        # Most expressions for encoded literals share a few distinct probes, so each is stored once.
        kinds = {probe: number for number, probe in enumerate(dict.fromkeys(self.probes))}
        numbers = array("I", map(kinds.__getitem__, self.probes)).tobytes().hex()
        plans = [astuple(plan) for plan in self.plans]
        return json.dumps([plans, list(kinds), numbers, self.near], separators=(",", ":")).encode()

    @classmethod
    def from_parts(cls, header: bytes, database: bytes, other: bytes) -> Program:
        """The inverse of `header`. Raises ValueError, LookupError or TypeError for malformed data."""
        rows, kinds, numbers, near = json.loads(header)
        plans = tuple(RulePlan(*[tuple(x) if type(x) is list else x for x in row]) for row in rows)  # type: ignore[arg-type]
        probes = [Probe(*kind) for kind in kinds]
        every = tuple(map(probes.__getitem__, array("I", bytes.fromhex(numbers))))
        return cls(plans, every, database, near, other)


def preload_database(serialized: bytes) -> None:
    """Load a database for the next `load_database`. Raises hyperscan.error if this machine cannot run it."""
    if serialized:
        _PRELOADED[:] = [(serialized, load_database(serialized))]


def load_database(serialized: bytes) -> Any:
    """Return a Vectorscan database with a scratch space of its own, or None if `serialized` is empty.

    Raises hyperscan.error if this machine cannot run it.
    """
    if not serialized:
        return None
    with suppress(IndexError):  # a single pop, so that no two threads get it
        origin, ready = _PRELOADED.pop()
        if origin is serialized:
            return ready
    database = hyperscan.loadb(serialized, mode=hyperscan.HS_MODE_BLOCK)
    database.scratch = hyperscan.Scratch(database)
    return database
