"""Detects whether a target's head has changed, and which occurrences have appeared in it or left it."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace

from blake3 import blake3

from gossip.schemas.errors import GossipError
from gossip.schemas.git_messages import is_message
from gossip.schemas.ledger import Event
from gossip.schemas.protocols import Head, IncrementalSource, Seen
from gossip.schemas.summary import Loss
from gossip.schemas.units import ScanUnit


class HeadVersion:
    """The version of a target's head at planning time. If it is unchanged, no occurrence has come or gone."""

    def __init__(self, source: IncrementalSource) -> None:
        self._head: Head | None = None
        with suppress(GossipError, OSError):  # the plan reports this as a loss
            self._head = source.head()
        self._files = blake3()
        self._any = False
        self._all = not source.reach
        """Whether all units hold current content. In a repository, only the units of the checkout do."""

    def add(self, unit: ScanUnit) -> None:
        """Include one of the target's units in the version."""
        if self._all or unit.kind == "files":
            self._any = True
            self._files.update(unit.id.encode())

    def text(self) -> str:
        """The version of a `head` mark."""
        commit = "unknown" if self._head is None else self._head.commit
        # Older marks lack this word, and may have counted an object as gone when its server did not answer.
        asked = "asked" if _queries_server(self._head) else ""
        return " ".join(filter(None, (commit, asked, self._files.hexdigest() if self._any else ""))) or "empty"


def _queries_server(head: Head | None) -> bool:
    """Whether the head queries a server for single objects. The answers may differ from the server's listing."""
    return bool(getattr(head, "asked", False))


def unanswered(head: Head) -> list[Loss]:
    """The losses for objects whose presence a server did not confirm or deny. They belong to no unit."""
    losses: list[Loss] = getattr(head, "losses", []) if _queries_server(head) else []
    return [replace(loss, detail=f"not known whether its secrets are still there: {loss.detail}") for loss in losses]


def presence(head: Head, seen: Iterable[Seen]) -> tuple[list[Event], bool]:
    """The events for occurrences whose presence differs from the lake's, and whether the check was complete.

    An unreadable occurrence keeps its state, or counts as present if it has none yet. An absence that an `unsure` head
    reports is checked again by the next scan, because the listing would not show that the object has come back.
    The message of a commit or tag is never among the files of a head, so it neither appears nor leaves.
    """
    events, whole = [], True
    for one in seen:
        if one.object_id and is_message(one.path):
            continue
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
