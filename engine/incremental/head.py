"""Detects whether a target's head has changed, and which occurrences have appeared in it or left it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace

from blake3 import blake3

from gossip.engine.owners.location import owners_file
from gossip.schemas.errors import GossipError
from gossip.schemas.git_messages import is_message
from gossip.schemas.ledger import Event
from gossip.schemas.live import SecretPlace
from gossip.schemas.protocols import Head, IncrementalSource, Seen
from gossip.schemas.summary import Loss
from gossip.schemas.units import ScanUnit

ValuePaths = Callable[
    [Mapping[str, Sequence[SecretPlace]], Mapping[str, str], Collection[str]], Mapping[str, str | None]
]
"""Finds the current paths of secrets by their values. It gets their occurrences, their last known paths, and those of
them that are not known to have been absent. A secret that may be in an unreadable file has the path None.
"""
_VALUES = "values"
"""A word in the version of a head that was searched for values. Older marks lack it, so they are checked again."""


class HeadVersion:
    """The version of a target's head at planning time. If it is unchanged, no occurrence has come or gone."""

    def __init__(self, source: IncrementalSource) -> None:
        self._head: Head | None = None
        with suppress(GossipError, OSError):  # the plan reports this as a loss
            self._head = source.head()
        self._owners = owners_file(source, self._head).version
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
        values = _VALUES if getattr(self._head, "current_files", None) else ""
        if values and self._all:
            values += "-on-disk"  # the files of the commit are not searched
        files = self._files.hexdigest() if self._any else ""
        staged, refs = getattr(self._head, "staged", ""), getattr(self._head, "refs_version", "")
        listed = getattr(self._head, "listed", "")  # a new tag of an image may bring no new unit
        return " ".join(filter(None, (commit, asked, values, staged, files, refs, listed, self._owners))) or "empty"


def searched_commit(version: str) -> str:
    """The commit in the version of a `head` mark if its files were searched for values, else an empty string."""
    words = version.split()
    return words[0] if words[1:2] == [_VALUES] else ""


def _queries_server(head: Head | None) -> bool:
    """Whether the head queries a server for single objects. The answers may differ from the server's listing."""
    return bool(getattr(head, "asked", False))


def unanswered(head: Head) -> list[Loss]:
    """The losses for objects whose presence a server did not confirm or deny. They belong to no unit."""
    losses: list[Loss] = getattr(head, "losses", []) if _queries_server(head) else []
    return [replace(loss, detail=f"not known whether its secrets are still there: {loss.detail}") for loss in losses]


def presence(head: Head, seen: Iterable[Seen], find: ValuePaths | None = None) -> tuple[list[Event], bool]:
    """The events for occurrences whose presence differs from the lake's, and whether the check was complete.

    An unreadable occurrence keeps its state, or counts as present if it has none yet. An absence that an `unsure` head
    reports is checked again by the next scan, because the listing would not show that the object has come back.
    The message of a commit or tag is never among the files of a head, so it neither appears nor leaves.

    If a secret has no occurrence in the head but `find` sees its value there, one of its occurrences stays present.
    """
    states = {one: head.holds(one) for one in seen if not (one.object_id and is_message(one.path))}
    whole = None not in states.values()
    held = {one for one, now in states.items() if now or (now is None and one.present is not False)}
    by_value = _by_value(states, held, find) if find else {}
    events = []
    for one in states:
        path = by_value.get(one, "")
        now = one in held or bool(path)
        if path is None:
            whole = False
        elif now is not one.present or path != one.value_path:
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
                    path=path,
                )
            )
    return sorted(events, key=lambda event: event.occurrence_id), whole


def _by_value(seen: Iterable[Seen], held: set[Seen], find: ValuePaths) -> dict[Seen, str | None]:
    """The occurrences that stand for a value in the head, each with its path; None for those that keep their state."""
    secrets: defaultdict[str, list[Seen]] = defaultdict(list)
    for one in seen:
        if one.end > one.start:
            secrets[one.secret_hash].append(one)
    gone = {}
    for secret, every in secrets.items():
        valid = [one for one in every if not one.retracted] or every
        if held.isdisjoint(valid):
            gone[secret] = sorted(valid, key=lambda one: not one.present)
    if not gone:
        return {}
    paths = find(
        {secret: [secret_place(one) for one in own] for secret, own in gone.items()},
        {secret: own[0].value_path or own[0].path for secret, own in gone.items() if own[0].present},
        {secret for secret, own in gone.items() if any(one.present is not False for one in own)},
    )
    return {one: path for secret, path in paths.items() for one in (gone[secret][:1] if path else gone[secret])}


def secret_place(seen: Seen) -> SecretPlace:
    """The place from which the value of an occurrence can be read again."""
    shared = {name: getattr(seen, name) for name in SecretPlace._fields if name in Seen._fields}
    return SecretPlace(**shared, rule_id="", confidence=0, validation="", facts=(), target="", line=0)
