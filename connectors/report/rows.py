"""The rows of the terminal list, which come from a scan, a lake or a verification."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final, NamedTuple

from gossip.connectors.report.merging import best_place, merged, shown_at
from gossip.connectors.report.phrases import expiry_time
from gossip.connectors.report.today import UNCOMMITTED, Presence, Today, commit_time, earliest
from gossip.schemas.finding import EXPIRES, LEVELS, has_format
from gossip.schemas.live import RANKS
from gossip.schemas.roles import ROLE_RANKS

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gossip.schemas.excerpts import Excerpt, SourceLines
    from gossip.schemas.finding import Finding, Level
    from gossip.schemas.live import SecretPlace

_PRESENCE_RANKS: Final = {"files": 0, "": 0, "history": 1, "no ref": 2}


class Row(NamedTuple):
    """One secret."""

    place: SecretPlace
    """The occurrence with the best role, in the current files if there is one."""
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
    others: tuple[Row, ...] = ()
    """The similar secrets that are folded into this row."""
    notes: tuple[str, ...] = ()
    """Details from the lake: the date of removal, the owners and the labels."""

    @property
    def expired(self) -> bool:
        """Whether the secret states an expiry time that has passed."""
        time = expiry_time(dict(self.place.facts).get(EXPIRES, ""))
        return time is not None and time <= datetime.now(UTC)


def row_of(occurrences: Sequence[Finding], today: Today) -> Row:
    """Return the row of a secret that a scan has found."""
    shown = shown_at(merged(occurrences), best_place(occurrences, today.places))
    other_files = len({place.path for place in today.places} - {shown.path})
    return row_at(shown, earliest(occurrences), today.presence)._replace(other_files=other_files)


def row_at(shown: Finding, first: Finding, presence: Presence) -> Row:
    """Return a row that shows one occurrence, with the author and the date of `first`."""
    return Row(
        shown.secret_place(),
        shown.level,
        shown.description,
        presence=presence,
        author=first.author,
        since=commit_time(first.date),
        commit=shown.commit,
        link=shown.link,
        live=shown.liveness.live if shown.liveness else "",
    )


def urgency(row: Row) -> tuple[float | str, ...]:
    """Return the sort key that puts first the secrets which should be dealt with first."""
    place, expired = row.place, row.expired
    return (
        RANKS[row.live],
        row.level == "low",
        expired or not has_format(place.tags),
        _PRESENCE_RANKS[row.presence],
        ROLE_RANKS.get(place.role, ROLE_RANKS[""]),
        expired,
        LEVELS.index(row.level),
        -(row.since or UNCOMMITTED).timestamp(),
        place.path,
        place.line,
    )


def with_lines(rows: Sequence[Row], lines: SourceLines) -> list[Row]:
    """Return the rows with their source lines."""
    places = sorted((row.place for row in rows), key=lambda one: (one.target, one.target_id, one.path, one.object_id))
    excerpts = {place: lines(place) for place in places}
    return [row._replace(excerpt=excerpts[row.place]) for row in rows]
