"""A target's head: whether it is what it was, and which occurrences have come to it or left it."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace

from blake3 import blake3

from gossip.schemas.errors import GossipError
from gossip.schemas.ledger import Event
from gossip.schemas.protocols import Head, IncrementalSource, Seen
from gossip.schemas.summary import Loss
from gossip.schemas.units import ScanUnit


class HeadVersion:
    """What a target was when it was planned: if it is the same again, nothing has come or gone."""

    def __init__(self, source: IncrementalSource) -> None:
        self._head: Head | None = None
        with suppress(GossipError, OSError):  # a loss of the plan
            self._head = source.head()
        self._files = blake3()
        self._any = False
        self._all = not source.reach
        """Every unit is of what is there now; of a repository, only those of its checkout are."""

    def add(self, unit: ScanUnit) -> None:
        """Take one of the target's units."""
        if self._all or unit.kind == "files":
            self._any = True
            self._files.update(unit.id.encode())

    def text(self) -> str:
        """The version of a `head` mark."""
        commit = "unknown" if self._head is None else self._head.commit
        # A mark without this word may have been made when a server that gave no answer counted as "not there".
        asked = "asked" if _is_asked(self._head) else ""
        return " ".join(filter(None, (commit, asked, self._files.hexdigest() if self._any else ""))) or "empty"


def _is_asked(head: Head | None) -> bool:
    """Whether a head is what a server says of single objects, which need not be what its listing said."""
    return bool(getattr(head, "asked", False))


def unanswered(head: Head) -> list[Loss]:
    """What a server has not said of the objects that it was asked for. No unit has these losses."""
    losses: list[Loss] = getattr(head, "losses", []) if _is_asked(head) else []
    return [replace(loss, detail=f"not known whether its secrets are still there: {loss.detail}") for loss in losses]


def presence(head: Head, seen: Iterable[Seen]) -> tuple[list[Event], bool]:
    """What has changed in a target's head, compared with what the lake says, and whether all of it could be read.

    What could not stays as it was, and is there if nothing was said of it yet. What an `unsure` head says has gone is
    looked for once more: if it is back by the next scan, the listing does not show that anything has happened.
    """
    events, whole = [], True
    for one in seen:
        now = head.holds(one)
        if now is None:
            now, whole = one.present is not False, False
        if now is not one.present:
            whole = whole and (now or not getattr(head, "unsure", False))
            events.append(
                Event(
                    "present" if now else "absent",
                    finding_id=one.finding_id,
                    occurrence_id=one.occurrence_id,
                    commit=head.commit,
                    author=head.author,
                    email=head.email,
                    date=head.date,
                )
            )
    return events, whole
