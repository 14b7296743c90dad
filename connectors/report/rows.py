"""The rows of the terminal list, which come from a scan, a lake or a verification."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from gossip.connectors.report.today import UNCOMMITTED, Presence
from gossip.schemas.finding import LEVELS
from gossip.schemas.live import RANKS

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import datetime

    from gossip.schemas.excerpts import Excerpt, SourceLines
    from gossip.schemas.finding import Level
    from gossip.schemas.live import SecretPlace

_PRESENCE_RANKS: Final = {"files": 0, "": 0, "history": 1, "no ref": 2}


class Row(NamedTuple):
    """One secret."""

    place: SecretPlace
    """An occurrence in the current files if there is one, else the first occurrence."""
    level: Level
    description: str
    presence: Presence = ""
    author: str = ""
    since: datetime | None = None
    """Date of the first commit; None where no commit holds the secret."""
    commit: str = ""
    """The commit of `place`."""
    link: str = ""
    other_files: int = 0
    """The number of other current files that hold the secret."""
    status: str = ""
    """Triage status or scan state to show; empty if the secret is simply open."""
    live: str = ""
    """The provider's verdict: `live`, `limited`, `unclear` or `revoked`; empty if the secret was not verified."""
    excerpt: Excerpt | None = None


def urgency(row: Row) -> tuple[int, int, int, float, str, int]:
    """Return the sort key of a row: by verdict, then by level, then those in the files, then newest first."""
    ranks = RANKS[row.live], LEVELS.index(row.level), _PRESENCE_RANKS[row.presence]
    return *ranks, -(row.since or UNCOMMITTED).timestamp(), row.place.path, row.place.line


def with_lines(rows: Sequence[Row], lines: SourceLines) -> list[Row]:
    """Return the rows with their source lines."""
    places = sorted((row.place for row in rows), key=lambda one: (one.target, one.target_id, one.path, one.object_id))
    excerpts = {place: lines(place) for place in places}
    return [row._replace(excerpt=excerpts[row.place]) for row in rows]
