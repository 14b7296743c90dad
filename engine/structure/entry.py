"""An entry: a value together with its name."""

from __future__ import annotations

from typing import NamedTuple

Span = tuple[int, int]
"""A half-open range of byte offsets."""


class Entry(NamedTuple):
    """The scorer's input. The last three fields are empty if structure, such as a table, pairs name and value."""

    name: bytes
    value: bytes
    """The value, with the pieces of a concatenation joined. A long one is truncated."""
    glue: bytes = b""
    """The text between the name and the value."""
    before: bytes = b""
    """The part of the line before the name. `after` is the part after the value."""
    after: bytes = b""


Placed = tuple[Entry, Span]
"""An entry and the span of its value."""


class OutOfReachError(Exception):
    """A reader's text ends, or its limit is reached, where the value of a secret may still follow."""


def placed(name: bytes, text: bytes, span: Span) -> Placed:
    """Return the entry, without line context, for the value at `span`."""
    return Entry(name, text[span[0] : span[1]]), span
