"""Brings a local copy up to date, asking the host only for what has changed.

A list's time advances only when it has been read to its end with all lists below it, so a failure loses nothing.
"""

from __future__ import annotations

import secrets
import time
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import NamedTuple

from gossip.connectors.content.copy import Item, ListState, Rows, below
from gossip.connectors.content.items import item_from
from gossip.connectors.content.requests import ListReader, SharedResponses
from gossip.connectors.content.target import CONTENT_PARTS, EXPIRING_PARTS, Address
from gossip.connectors.hosts.api import Api, Content, Host
from gossip.connectors.hosts.listing import unix_time
from gossip.connectors.objects.failures import DeniedError, NotThereError
from gossip.connectors.rest.pages import Row, filled
from gossip.schemas.errors import GossipError, PermanentError

_DAY = 86400.0
FULL_SECONDS = 7 * _DAY
"""The time between two complete listings, which alone show deletions."""
OVERLAP_SECONDS = 300.0
"""A change may appear in a list this long after the time that it has."""
_RUN_SECONDS = _DAY
"""The overlap for CI runs, which are listed by their start and read after their end."""
_SHORT_PAGES = 3
"""A list of runs with no more pages is always read whole, which also shows the new attempts of old runs."""
_RETENTION_SECONDS = 400 * _DAY
_TICK_SECONDS = 2.0
"""Hosts give times in whole seconds, so an item can change again for this long without getting a later time."""
_FAILURES_MAX = 20
_WHERE = "the list"


class TopList(NamedTuple):
    """A list that lies below no other."""

    id: str
    part: str
    content: Content


def lists_of(host: Host, parts: Iterable[str] = CONTENT_PARTS) -> list[TopList]:
    """Return the lists of some parts, in a fixed order."""
    chosen = (part for part in CONTENT_PARTS if part in parts)
    return [TopList(below("", part, _shape(one)), part, one) for part in chosen for one in host.content.get(part, ())]


def _shape(content: Content) -> tuple[object, ...]:
    """Identifies a description, so that a list is read again if a later release reads it differently."""
    return content.path, content.key, content.download, *map(_shape, content.each)


@dataclass
class _Round:
    """One reading of a list."""

    list_id: str
    content: Content
    names: Row
    above: Item
    since: float | None
    number: int = field(default_factory=lambda: secrets.randbits(62))
    pages: int = 0
    shifted: bool = False
    """Whether an item came twice, which means that another may have moved to a page that was read before."""


class Update:
    """One update of a copy."""

    def __init__(self, api: Api, address: Address, rows: Rows, now: float) -> None:
        self._api, self._address, self._rows, self._now = api, address, rows, now
        self._shared = SharedResponses(api.client)
        self._failures: list[str] = []
        self._parts: dict[str, bool | None] = {}
        self._exists = False
        """Whether a list has shown that the login sees the repository."""
        self._committed = time.monotonic()

    def run(self, lists: Iterable[TopList]) -> None:
        """Update some lists. The failure of one is stored in its state, and the others are still read."""
        states = self._rows.lists()
        for one in lists:
            self._failures = []
            state = updated = states.get(one.id, ListState())
            try:
                updated = self._updated(one, state)
            except GossipError as err:
                refused = isinstance(err, DeniedError) or (err.permanent and self._api.access.anonymous)
                if not (refused and self._has_part(one.part) is False):
                    self._failures.append(self._reason(err))
            failure = "; ".join(self._failures[:3]) + ("; and others" if self._failures[3:] else "")
            updated = state._replace(failure=failure, tags="[]") if failure else updated._replace(failure="")
            if updated != states.get(one.id):
                self._rows.put_list(one.id, updated)

    def _has_part(self, part: str) -> bool | None:
        if part not in self._parts:
            try:
                self._parts[part] = self._api.host.has_part(self._api, self._address.api, part)
            except GossipError as err:
                # If the repository itself is not found, a missing list does not mean that the part is turned off.
                self._parts[part] = (isinstance(err, NotThereError) and not self._exists) or None
        return self._parts[part]

    def _updated(self, top: TopList, state: ListState) -> ListState:
        content, start = top.content, self._start(top.part)
        address = f"{self._address.web} {'' if start is None else self._api.name.since}"
        due = state.address != address or not self._is_recent(state.listed_at)
        if start is None:
            since = None if due or "since}" not in content.path else state.since - OVERLAP_SECONDS
        else:
            since = start if due or state.pages <= _SHORT_PAGES else max(start, state.since - _RUN_SECONDS)
        reading = _Round(top.id, content, self._address._asdict(), Item(part=top.part, link=self._address.web), since)
        reader = ListReader(self._shared, _WHERE, "[]" if due else state.tags)
        self._read(reading, reader, whole=since == start)
        self._exists |= reader.status not in content.absent
        if not reading.pages:
            if reader.status in content.absent and self._has_part(top.part):
                raise PermanentError("the server hides it from this login, or has no API for it")
            return state
        if since == start:
            state = state._replace(address=address, listed_at=self._now, pages=reading.pages)
        if start is not None:
            self._rows.forget(top.id, min(start, self._now - _RETENTION_SECONDS))
        tags = reader.tags(content)
        same_url = tags != "[]" and start is None and since is not None  # a tag may be valid only for its URL
        return state._replace(since=state.since if same_url else reader.time, tags=tags)

    def _start(self, part: str) -> float | None:
        """Return the time of the oldest items to list. It is the start of an hour, so that URLs repeat."""
        return (self._now - self._api.name.since) // 3600 * 3600 if part in EXPIRING_PARTS else None

    def _is_recent(self, moment: float, seconds: float = FULL_SECONDS) -> bool:
        return abs(self._now - moment) < seconds

    def _read(self, reading: _Round, reader: ListReader, *, whole: bool) -> None:
        """Read a list. If it is read `whole`, the items that it no longer has are deleted."""

        def unseen() -> list[str]:
            return self._rows.unseen(reading.list_id, reading.number, reading.since) if whole and reading.pages else []

        self._read_pages(reading, reader)
        # A change between two pages can hide an item that is still there.
        if reading.pages > 1 and (reading.shifted or unseen()):
            self._read_pages(reading, ListReader(self._api.client, _WHERE))
        for item_id in unseen():
            self._rows.delete(item_id)

    def _read_pages(self, reading: _Round, reader: ListReader) -> None:
        content, oldest = reading.content, reading.since if reading.above.part in EXPIRING_PARTS else None
        seen, reading.pages = set[str](), 0
        for page in reader.pages(content, reading.names, reading.since):
            reading.pages += 1
            too_old, ids = False, set[str]()
            for row in page.rows:
                row.update(content.derived({**reading.names, **row}))
                too_old = oldest is not None and (unix_time(row.get("date")) or oldest) < oldest
                if not (too_old or row.get("skip")):
                    ids.add(self._add(reading, row, reader.time))
            reading.shifted |= not seen.isdisjoint(ids)
            seen |= ids
            if time.monotonic() > self._committed + 1:  # a stopped run keeps what it has read
                self._rows.commit()
                self._committed = time.monotonic()
            if too_old and content.newest_first:
                return

    def _add(self, reading: _Round, row: Row, server_time: float) -> str:
        """Store an item with the lists below it, and return its id."""
        content, names = reading.content, {**reading.names, **row}
        item, text = item_from(content, row, names, reading.above)
        item_id = below(reading.list_id, item.key or _identity(content, row))
        stored, stored_at = self._rows.put(item_id, reading.number, item, text)
        updated = row.get("updated")
        # GitLab changes the time of an issue at most once a minute, however many comments it gets.
        counts = (row.get(inner.count) for inner in content.each if inner.count)
        stamp = "" if updated is None else ascii((updated, self._address.web, *counts))
        # Not every edit of a comment changes the item above it, so the weekly listing reads the comments again.
        fresh = item.part in EXPIRING_PARTS or self._is_recent(stored_at, FULL_SECONDS - _DAY)
        known, failures = bool(stamp) and stamp == stored and fresh, len(self._failures)
        for number, inner in enumerate(content.each):
            if (inner.within and not inner.each) or not known:
                self._read_below(_Round(below(item_id, number), inner, names, item, None))
        if content.each and not known:
            settled = abs(server_time - (unix_time(updated) or 0.0)) >= _TICK_SECONDS
            self._rows.stamp(item_id, stamp if settled and failures == len(self._failures) else "", self._now)
        return item_id

    def _read_below(self, reading: _Round) -> None:
        if reading.content.count and reading.names.get(reading.content.count) == 0:
            self._rows.delete(reading.list_id)
            return
        try:
            self._read(reading, ListReader(self._api.client, _WHERE), whole=True)
        except PermanentError as err:
            if len(self._failures) >= _FAILURES_MAX:
                raise
            self._failures.append(f"{reading.above.key or reading.above.link}: {self._reason(err)}")

    def _reason(self, err: GossipError) -> str:
        return str(err).removeprefix(f"{_WHERE}: ").removeprefix(str(GossipError(f"{self._api.name.shown}: ")))


def _identity(content: Content, row: Row) -> list[object]:
    """Identify an item without a key by what its fields add to the paths and keys below it."""
    return [(filled(one.path + one.key, defaultdict(str, row)), _identity(one, row)) for one in content.each]
