"""A state's note of the listings that its lake has, so that an unchanged listing does not have to open the lake.

The note is only a cache. One that is missing, damaged or of another format is made again.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from gossip.connectors.state.folder import note_listings, stored_listings
from gossip.schemas.errors import GossipError

FORMAT = 1


class ListingsNote(NamedTuple):
    """The names of the fields are stored."""

    version: str | None = None
    """The `table_version` of `repositories` for which the digests hold."""
    digests: Sequence[str] = ()
    """The digests of listings that would change nothing."""
    parents: Mapping[str, Mapping[str, str]] = {}
    """By host, the id of each fork's parent."""


def read_note(folder: str) -> ListingsNote:
    """Return the note of a state, which need not exist."""
    with suppress(GossipError, AttributeError, KeyError, TypeError, ValueError):
        stored = stored_listings(folder)
        if stored["format"] == FORMAT:
            parents = {host: dict(its) for host, its in stored["parents"].items()}
            return ListingsNote(stored["version"], list(stored["digests"]), parents)
    return ListingsNote()


def write_note(folder: str, note: ListingsNote) -> None:
    """Replace the note. Raises MisuseError."""
    note_listings(folder, {"format": FORMAT, **note._asdict()})
