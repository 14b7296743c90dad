"""A compiled rule set. A scan that finds it in the cache needs no compiler."""

from __future__ import annotations

import json
from array import array
from io import BytesIO
from itertools import count
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Sequence

PROGRAM_FORMAT = 16
"""Part of the cache key: raise it when a program's fields change meaning, or the same rules compile differently."""
DROPPED = -1
"""In `Part.numbers`: the hits of this expression are ignored."""
_SEPARATOR = "\xff"
"""Stands between the stored patterns, which are ASCII."""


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


class RulePlan(NamedTuple):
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


class Part(NamedTuple):
    """The two databases of a compiled program, as another program uses them."""

    database: bytes
    other: bytes
    numbers: Sequence[int]
    """For each expression id, the index of its probe in the program that uses it, or DROPPED."""


class Program(NamedTuple):
    """A compiled rule set, as plain data: it can be cached on disk and shared by workers."""

    plans: tuple[RulePlan, ...]
    probes: tuple[Probe, ...]
    """Indexed by expression id. Those of rules come first."""
    database: bytes
    """Serialized Vectorscan database of the expressions whose hits span few lines; empty if there are none."""
    near: bool = True
    """No hit that counts exceeds NEAR_BYTES_MAX, so the new matches of a change are found by scanning around it."""
    other: bytes = b""
    """The database of the other expressions, which are few."""
    causes: bytes = b""
    """The rules that need each expression for encoded text or decoration; see `causes`."""
    parts: tuple[Part, ...] = ()
    """Only in a program that is combined from others. It has no databases of its own, and is never stored."""

    def header(self) -> bytes:
        """Serialize every field except the databases, as a line of JSON that is followed by binary data."""
        # Most expressions for encoded literals share a few distinct probes, so each is stored once.
        kinds = {probe: number for number, probe in enumerate(dict.fromkeys(self.probes))}
        numbers = array("I", map(kinds.__getitem__, self.probes)).tobytes()
        # Patterns are full of backslashes, which JSON is slow to read.
        patterns = _SEPARATOR.join(text for plan in self.plans for text in (plan.pattern, plan.loose)).encode("latin-1")
        rows = [plan._replace(pattern="", loose="") for plan in self.plans]
        line = json.dumps([rows, list(kinds), self.near, len(numbers), len(patterns)], separators=(",", ":"))
        return b"".join((line.encode(), b"\n", numbers, patterns, self.causes))

    @classmethod
    def from_parts(cls, header: bytes, database: bytes, other: bytes) -> Program:
        """The inverse of `header`. Raises ValueError, LookupError or TypeError for malformed data."""
        stream = BytesIO(header)
        rows, kinds, near, numbers_size, patterns_size = json.loads(stream.readline())
        distinct = list(map(Probe._make, kinds))
        probes = tuple([distinct[number] for number in array("I", stream.read(numbers_size))])
        texts = stream.read(patterns_size).decode("latin-1").split(_SEPARATOR)
        plans = [
            RulePlan(texts[at], width, everywhere, worded, texts[at + 1], tuple(most), breaks and tuple(breaks), ahead)
            for at, (_, width, everywhere, worded, _, most, breaks, ahead) in zip(count(0, 2), rows)
        ]
        return cls(tuple(plans), probes, database, near, other, stream.read())
