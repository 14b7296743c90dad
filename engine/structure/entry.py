"""An entry: one value, and the name that it is given."""

from __future__ import annotations

from typing import NamedTuple

Span = tuple[int, int]
"""Half-open bytes."""


class Entry(NamedTuple):
    """All that the scorer is shown. Without the last three fields, structure says that the value is the name's."""

    name: bytes
    value: bytes
    """As it is meant: the pieces of a concatenation are joined. Of a long one, the beginning."""
    glue: bytes = b""
    """What stands between name and value."""
    before: bytes = b""
    """Of the line, what precedes the name; `after` follows the value."""
    after: bytes = b""


Placed = tuple[Entry, Span]
"""An entry, and where its value stands."""


def placed(name: bytes, text: bytes, span: Span) -> Placed:
    """The entry of a value that structure gives to a name."""
    return Entry(name, text[span[0] : span[1]]), span
