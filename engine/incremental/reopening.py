"""Decides whether a secret that was marked as fixed has been committed again.

A new occurrence does not prove that, because an edit of another line of the file makes one. Nor is one needed, because
a revert brings back a blob that is known. So at the end of a scan the new commits are compared with their parents.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import NamedTuple

from gossip.schemas.ledger import Event
from gossip.schemas.memory import Additions
from gossip.schemas.protocols import Head
from gossip.schemas.tables import KIND_ABSENT, KIND_FOUND, KIND_PRESENT
from gossip.schemas.triage import REOPENED

_COMMIT_CHARS = 12


class Row(NamedTuple):
    """The columns of a stored occurrence or event that this module reads."""

    seq: int
    ordinal: int
    kind: str
    occurrence_id: str
    finding_id: str
    secret_hash: str
    object_id: str
    path: str
    commit: str
    seen_at: datetime
    facts: list[str] | None


class FixedSecret(NamedTuple):
    """A secret with the time at which it was marked as fixed, and its occurrences and events in order."""

    secret_hash: str
    fixed_at: datetime
    rows: list[Row]

    @property
    def reopened(self) -> bool:
        """Whether a scan has opened it again since."""
        events = (row for row in self.rows if row.kind != KIND_FOUND and row.seen_at > self.fixed_at)
        return any(fact.startswith(f"{REOPENED}=") for row in events for fact in row.facts or ())


def fixed_secrets(fixed: Mapping[str, datetime], rows: Iterable[Row]) -> list[FixedSecret]:
    """Group the rows of a target by its fixed secrets."""
    secrets: dict[str, str] = {}
    own: defaultdict[str, list[Row]] = defaultdict(list)
    for row in sorted(rows, key=lambda row: (row.seq, row.ordinal)):
        if row.secret_hash in fixed:
            secrets[row.occurrence_id] = row.secret_hash
        if row.occurrence_id in secrets:
            own[secrets[row.occurrence_id]].append(row)
    return [FixedSecret(secret, fixed[secret], found) for secret, found in own.items()]


class LastScan(NamedTuple):
    """The end of a target's last complete scan."""

    seq: int = 0
    commit: str = ""
    same_rules: bool = False


def reopenings(secrets: Iterable[FixedSecret], head: Head, events: Sequence[Event], last: LastScan) -> Iterator[Event]:
    """Yield an event with the reason for each secret that is back. `events` are this scan's changes of presence."""
    additions: Additions | None = getattr(head, "additions", None)
    changes = {event.occurrence_id: event for event in events}
    for secret in secrets:
        found = [row for row in reversed(secret.rows) if row.kind == KIND_FOUND]
        before = {row.occurrence_id: row for row in secret.rows if row.kind in (KIND_PRESENT, KIND_ABSENT)}
        back = _committed(secret, found, additions, last) if additions else None
        if back is None and last.same_rules and before:
            back = _returned(found, before, changes, blobs_too=additions is None or additions.incomplete)
        if back is not None:
            row, reason = back
            state = changes.get(row.occurrence_id) or before.get(row.occurrence_id)
            yield Event(
                "present" if state and state.kind == KIND_PRESENT else "absent",
                finding_id=row.finding_id,
                occurrence_id=row.occurrence_id,
                commit=head.commit,
                author=head.author,
                email=head.email,
                date=head.date,
                path=(state and state.path) or "",
                reopened=reason,
            )


def _committed(secret: FixedSecret, found: list[Row], additions: Additions, last: LastScan) -> tuple[Row, str] | None:
    """The occurrence that a commit has added since the secret was fixed, with the reason."""
    blobs = {row.object_id: row for row in reversed(found) if row.object_id}
    since = int(secret.fixed_at.timestamp())
    earlier = {row.commit for row in secret.rows if row.seen_at <= secret.fixed_at}  # whatever their dates claim
    new = [row.commit for row in found if row.commit and row.seq >= last.seq]
    for commit in dict.fromkeys((*new, *additions.commits(last.commit, since))) if blobs else ():
        if commit not in earlier and (blob := additions.added(commit, blobs, since)):
            return blobs[blob], f"it was committed again in {commit[:_COMMIT_CHARS]}"
    return None


def _returned(
    found: list[Row], before: Mapping[str, Row], changes: Mapping[str, Event], *, blobs_too: bool
) -> tuple[Row, str] | None:
    """Where no commit tells, the occurrence that puts the secret into more files than at the last scan."""
    was = {name for name, row in before.items() if row.kind == KIND_PRESENT}
    now = (was - changes.keys()) | {name for name, event in changes.items() if event.kind == KIND_PRESENT}
    old, new = ({row.path for row in found if row.occurrence_id in names} for names in (was, now))
    # A blob keeps the path at which it was first found, so its paths cannot be counted.
    if len(new) <= len(old) or (old and any(row.object_id for row in found)):
        return None
    came = (row for row in found if row.occurrence_id in now and row.path not in old)
    matched = (row for row in came if not changes[row.occurrence_id].path and (blobs_too or not row.commit))
    return next(((row, "it was put into a file again") for row in matched), None)
