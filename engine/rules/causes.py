"""Records the rules because of which each expression for encoded text or decoration is in a program.

With this record a program can be used for some of its rules, and decodes only what a program of these rules would.
"""

from __future__ import annotations

import json
from array import array
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

ALWAYS = -1
"""The cause of an expression that is needed whatever the rules are. Other causes are the indexes of rules."""
DECODING = -2
"""Stands among the causes of an expression that `--decode off` leaves out."""


def packed_causes(causes: Iterable[Iterable[int]]) -> bytes:
    """Serialize the causes of each expression. Most expressions share theirs, so each set is stored once."""
    kinds: dict[frozenset[int], int] = {}
    numbers = array("I", [kinds.setdefault(frozenset(each), len(kinds)) for each in causes])
    return json.dumps(list(map(sorted, kinds)), separators=(",", ":")).encode() + b"\n" + numbers.tobytes()


def needed(packed: bytes, rules: Iterable[int], *, decoding: bool) -> bytes:
    """Return a byte for each expression, which is 1 if the rules with these indexes need it."""
    kinds, _, numbers = packed.partition(b"\n")
    present = {ALWAYS, *rules}
    wanted = [not present.isdisjoint(kind) and (decoding or DECODING not in kind) for kind in json.loads(kinds)]
    return bytes(map(wanted.__getitem__, array("I", numbers)))
