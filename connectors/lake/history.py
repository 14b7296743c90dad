"""Lists the commits of the table `triage` as numbered decisions, and undoes them.

An undo appends a row for each row of the decision, whose `author` names the decision. The view `triage` ignores the
rows of both, so it gives what it would give had the decision never been made. The other columns of the new rows repeat
what holds after the undo, for earlier versions and other programs that take the last row of a finding.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing
from datetime import UTC, datetime
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.lake.connection import Explained
from gossip.connectors.lake.sql.decisions import IN_FORCE, UNDOES_SQL, triage_of
from gossip.connectors.lake.table import append_next
from gossip.connectors.lake.views import connect, query
from gossip.schemas.errors import MisuseError
from gossip.schemas.tables import TRIAGE
from gossip.schemas.triage import UNDO_MARK, UNDO_PATTERN

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location
    from gossip.schemas.rows import Columns

_DECISIONS = f"""
WITH commits AS (
  SELECT seq, max(decided_at) AS decided_at, string_agg(DISTINCT author, ', ' ORDER BY author) AS author,
         string_agg(DISTINCT status, ' or ' ORDER BY status) AS status, count(*) AS size,
         if(count(DISTINCT [reason]) = 1, min(reason), NULL) AS reason,
         if(count(DISTINCT [until]) = 1, min(until), NULL) AS until
  FROM triage_rows GROUP BY seq
), undos AS (
  SELECT {UNDOES_SQL} AS seq, regexp_replace(author, '{UNDO_PATTERN}', '') AS undone_by,
         try_cast(regexp_extract(author, '{UNDO_PATTERN}', 2) AS TIMESTAMPTZ) AS undone_at
  FROM commits
)
FROM commits LEFT JOIN undos USING (seq) WHERE {UNDOES_SQL} ISNULL ORDER BY seq DESC
"""
_WITHOUT = f"""
SELECT own.tenant, own.finding_id, rest.seq, coalesce(rest.status, 'open') AS status, rest.reason, rest.until,
       coalesce(rest.decided_at, now()) AS decided_at
FROM (FROM {IN_FORCE} WHERE seq = $1) own
LEFT JOIN (
  SELECT DISTINCT tenant, former_id, finding_id FROM occurrence_rows WHERE kind = 'found' AND former_id NOTNULL
) renamed ON renamed.tenant = own.tenant AND renamed.former_id = own.finding_id
LEFT JOIN ({triage_of(f"(FROM {IN_FORCE} WHERE seq <> $1)")}) rest
  ON rest.tenant = own.tenant AND rest.finding_id = coalesce(renamed.finding_id, own.finding_id)
QUALIFY row_number() OVER (PARTITION BY own.tenant, own.finding_id ORDER BY rest.seq DESC) = 1
"""
"""For each finding of a decision, the last of the other decisions on its secret."""


class Decision(NamedTuple):
    """One commit. If its rows differ, it names all their authors and statuses, and only a common reason and end."""

    number: int
    decided_at: datetime
    author: str
    status: str
    findings: int
    reason: str | None
    until: datetime | None
    undone_by: str | None
    undone_at: datetime | None


def decisions(place: Location) -> list[Decision]:
    """Return all decisions, the latest first. Raises GossipError."""
    with closing(query(place, _DECISIONS)) as answer:
        return [Decision(*row) for row in answer.rows()]


def decided_again(place: Location, number: int) -> int:
    """Return how many findings of a decision have a later one. Raises GossipError."""
    return sum(seq is not None and seq > number for seq in _without(place, number)["seq"])


def undo(place: Location, number: int, author: str, hook: Callable[[str], None] = lambda _point: None) -> None:
    """Undo a decision in one commit. Raises MisuseError if it is not in force, and the errors of `append_next`."""
    marked = author + UNDO_MARK.format(number=number, time=datetime.now(UTC))

    def columns_of(seq: int) -> Columns:
        # This runs again after a lost race, so the rows take account of the winner's commit.
        columns = _without(place, number)
        if not (count := len(columns["seq"])):
            raise MisuseError(f"decision {number}: it does not exist, or has been undone already")
        return columns | {"seq": [seq] * count, "author": [marked] * count}

    append_next(place.table(TRIAGE, create=True), columns_of, hook)


def _without(place: Location, number: int) -> Columns:
    with closing(connect(place, "triage")) as connection, Explained():
        return dict(connection.sql(_WITHOUT, params=[number]).to_arrow_table().to_pydict())
