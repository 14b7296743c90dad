"""The source for the issues and other content of one repository. It reads a local copy, and downloads files."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import cached_property
from itertools import groupby
from typing import TYPE_CHECKING, TypeVar, cast
from zlib import crc32

from blake3 import blake3

from gossip.connectors.content.copy import EXPIRED, PRESENT, Copy, DamagedError, Item, ListState
from gossip.connectors.content.documents import EXPIRED_NOTE, document_of, downloaded, whole_document
from gossip.connectors.content.items import may_have
from gossip.connectors.content.target import (
    CONNECTOR,
    EXPIRING_PARTS,
    FETCHED,
    NOT_LISTED,
    Address,
    address_of,
    instance_of,
    name_of,
)
from gossip.connectors.content.update import TopList, Update, lists_of
from gossip.connectors.disk.presence import ReadHead
from gossip.connectors.git.remote.lost import REASON
from gossip.connectors.hosts.api import Api, host_of
from gossip.connectors.hosts.listing import listing_of
from gossip.schemas.errors import MisuseError, RetryableError
from gossip.schemas.selection import EVERYTHING, PathTally, Selection
from gossip.schemas.summary import Loss
from gossip.schemas.units import HOST_DOWNLOAD, HOST_TEXTS, PlanReport, ScanUnit, Target

if TYPE_CHECKING:
    from gossip.schemas.finding import Finding
    from gossip.schemas.protocols import Head, Opened, Seen

T = TypeVar("T")
UNIT_BYTES, UNIT_TEXTS_MEAN, UNIT_TEXTS_MAX = 2 << 20, 64, 512
_Versions = tuple[tuple[str, str], ...]
"""The payload of a unit: the key and the version of each item."""


class ContentSource:
    """The target's location is the folder of its copy. Opening the source neither reads it nor sends a request."""

    connector, reach = CONNECTOR, ""

    def __init__(self, target: Target, clock: Callable[[], float] = time.time) -> None:
        self._target, self._clock, self._name = target, clock, name_of(target)
        self._host, self._copy = host_of(self._name.kind), Copy(target.location)
        self._lists = lists_of(self._host, self._name.parts)
        self._selection = EVERYTHING

    def select(self, selection: Selection) -> None:
        """Plan no excluded path, and download no file that is above the size limit."""
        self._selection = selection

    @property
    def instance(self) -> bytes:
        """The host and the repository's id."""
        return instance_of(self._name, address_of(self._target))

    @cached_property
    def _api(self) -> Api:
        return Api(self._name)

    @cached_property
    def _address(self) -> Address:
        with suppress(MisuseError):
            return address_of(self._target)
        listing = listing_of(self._name)  # the target is known only by its name in a lake
        if len(listing.repositories) != 1:
            raise RetryableError(listing.losses[0].detail if listing.losses else "it is not one repository")
        return Address.of(self._name, listing.repositories[0])

    def _update(self, lists: list[TopList]) -> None:
        if self._target.location == self._target.name:
            raise MisuseError(NOT_LISTED)
        with self._copy.writing() as rows:
            Update(self._api, self._address, rows, self._clock()).run(lists)

    def _complete(self, lists: list[TopList], *, failed_too: bool = False) -> None:
        """Request the lists that the copy lacks, because it was removed or is on another machine."""
        states: dict[str, ListState] = {}
        with suppress(DamagedError), self._copy.reading() as rows:
            states = rows.lists()
        if missing := [one for one in lists if one.id not in states or (failed_too and states[one.id].failure)]:
            self._update(missing)

    def _listed(self, *, update: bool) -> tuple[list[Item], list[Loss]]:
        """Return the chosen items by part and key, and the losses of their lists."""

        def read() -> tuple[list[Item], dict[str, ListState]]:
            (self._update if update else self._complete)(self._lists)
            with self._copy.reading() as rows:
                return list(rows.items(one.id for one in self._lists)), rows.lists()

        items, states = _repairing(read)
        start, removed = self._clock() - self._name.since, ListState(failure="its local copy was removed")
        recent = (one for one in reversed(items) if _is_recent(one, start))
        chosen = sorted({one[:2]: one for one in recent}.values(), key=lambda one: (one.part, one.key, one.version))
        failures = [(one.part, states.get(one.id, removed).failure) for one in self._lists]
        losses = [Loss("unreadable", self._where(part), why) for part, why in dict.fromkeys(failures) if why]
        if losses and not chosen and all(why for _, why in failures):
            losses = [Loss("unreadable", self._target.name, losses[0].detail)]
        return chosen, losses

    def _where(self, path: str) -> str:
        return f"{self._name.web}/{self._name.path} ({path})"

    def plan(self) -> Iterator[ScanUnit | PlanReport]:
        """Update the copy unless that has been done, and yield units of texts and one unit for each download."""
        if reason := self._target.option(REASON):
            raise RetryableError(reason)
        items, losses = self._listed(update=not self._target.option(FETCHED))
        paths = PathTally(self._selection)
        items = [one for one in items if paths.keeps(one.key.encode())]
        units = total = 0
        for batch in _batches(one for one in items if one.state == PRESENT):
            size, payload = sum(one.size or 0 for one in batch), tuple(one[:2] for one in batch)
            yield ScanUnit(self._target.index, HOST_DOWNLOAD if batch[0].download else HOST_TEXTS, payload, size)
            units, total = units + 1, total + size
        expired = sum(one.state == EXPIRED for one in items)
        notes = ((EXPIRED_NOTE, expired),) if expired else ()
        yield paths.added_to(PlanReport(self._target.index, units, 0, total, tuple(losses), notes=notes))

    def plan_beyond(self, covered: frozenset[str]) -> Iterator[ScanUnit | PlanReport]:
        """Same as `plan`; the content keys of the units show what has changed."""
        return self.plan()

    def fresh(self) -> ContentSource:
        """Return this source, since it keeps no state from planning."""
        return self

    def outdated(self, covered: frozenset[str], missing: Iterable[str]) -> bool:
        """Always False: there is no history to cover."""
        return False

    def fingerprint(self) -> bytes:
        """Update the copy, and hash the versions of the chosen items."""
        items, losses = self._listed(update=True)
        return blake3(ascii(([(one.key, one.version, one.state) for one in items], losses)).encode()).digest()

    def content_key(self, unit: ScanUnit) -> bytes:
        """Return the keys and versions of the unit's items."""
        return ascii(unit.payload).encode()

    def open(self, unit: ScanUnit) -> Iterator[Opened]:
        """Yield the documents of a unit."""
        return self._documents(cast("_Versions", unit.payload), self._lists)

    def reopen(self, path: bytes, object_id: str) -> Iterator[Opened]:
        """Yield the current version of an item, even if its part is not chosen any more."""
        key = path.decode("utf-8", "replace")
        items = list[Item]()
        with suppress(DamagedError):
            items = self._at(key)
        if not items:
            self._complete(self._lists_with(key), failed_too=True)
            items = self._at(key)
        if not (items or self._would_have(key)):
            yield Loss("unreadable", self._where(key), "it could not be listed")
        lists = lists_of(self._host, {one.part for one in items})
        yield from self._documents(tuple({one[:2]: None for one in items if one.version}), lists)

    def _stored(self, versions: _Versions, lists: list[TopList]) -> list[tuple[Item | None, bytes]]:
        self._complete(lists)
        with self._copy.reading() as rows:
            items = [next((one for one in rows.at(key) if one.version == version), None) for key, version in versions]
            return [(one, rows.text(one) if one and not one.download else b"") for one in items]

    def _documents(self, versions: _Versions, lists: list[TopList]) -> Iterator[Opened]:
        stored = _repairing(lambda: self._stored(versions, lists))
        for (key, _), (item, text) in zip(versions, stored, strict=True):
            if item is None:
                yield Loss("vanished", self._where(key), "edited or deleted since it was listed")
            elif not item.download:
                yield whole_document(item, self._where(key), text)
            elif self._selection.oversized(item.size):
                yield document_of(item, self._where(key))
            else:
                yield from downloaded(self._api, item, self._where(key))

    def web_link(self, finding: Finding) -> str:
        """Return the URL of the page of a finding's item."""
        return next((one.link for one in self._at(finding.path) if one.version), self._target.option("web"))

    def head(self) -> Head:
        """Return a `Head` that looks at the copy, and so downloads nothing."""
        return _CopyHead(self._current, self._planned)

    def _planned(self, path: bytes) -> Iterator[Opened]:
        """Yield the documents at a path that the chosen parts and `since` cover, without their content."""
        key, start = path.decode("utf-8", "replace"), self._clock() - self._name.since
        return (document_of(one, key) for one in self._current(key) or () if _is_recent(one, start))

    def _current(self, key: str) -> list[Item] | None:
        """Return the items that have a key now, or None if the chosen parts do not tell."""
        items = [one for one in self._at(key) if one.part in self._name.parts]
        if items or (all(one in self._lists for one in self._lists_with(key)) and self._would_have(key)):
            return [one for one in items if one.version and one.state == PRESENT]
        return None

    def _at(self, key: str) -> list[Item]:
        with self._copy.reading() as rows:
            return rows.at(key)

    def _lists_with(self, key: str) -> list[TopList]:
        return [one for one in lists_of(self._host) if may_have(one.content, key)]

    def _would_have(self, key: str) -> bool:
        """Whether every list that can have a key has been read whole."""
        with self._copy.reading() as rows:
            whole = {list_id for list_id, state in rows.lists().items() if state.listed_at}
        lists = self._lists_with(key)
        return bool(lists) and all(one.id in whole and one.part not in EXPIRING_PARTS for one in lists)


class _CopyHead(ReadHead):
    def __init__(
        self, current: Callable[[str], list[Item] | None], planned: Callable[[bytes], Iterator[Opened]]
    ) -> None:
        super().__init__(self._documents)
        self.covers = ReadHead(planned).holds
        """Tells whether this scan covers the version of an item in which an occurrence was found."""
        self._current, self._unknown = current, set[str]()

    def _documents(self, path: bytes) -> Iterator[Opened]:
        key = path.decode("utf-8", "replace")
        if (items := self._current(key)) is None:
            self._unknown.add(key)
        return (document_of(one, key) for one in items or ())

    def holds(self, seen: Seen) -> bool | None:
        """Whether an occurrence is present. One in a part that is not chosen keeps its state."""
        held = super().holds(seen)
        return seen.present is not False if seen.path in self._unknown else held


def _is_recent(item: Item, start: float) -> bool:
    return item.part not in EXPIRING_PARTS or (item.time or start) >= start


def _repairing(read: Callable[[], T]) -> T:
    """Call a function that makes a missing copy, and call it again if it has met and deleted a damaged one."""
    with suppress(DamagedError):
        return read()
    return read()


def _batches(items: Iterable[Item]) -> Iterator[list[Item]]:
    """Group the texts of each part. Certain keys always end a group, so that a new text changes only one unit."""
    for _, of_part in groupby(items, lambda one: one.part):
        batch, size = list[Item](), 0
        for item in of_part:
            if item.download:
                yield [item]
                continue
            batch.append(item)
            size += item.size or 0
            if size >= UNIT_BYTES or len(batch) >= UNIT_TEXTS_MAX or crc32(item.key.encode()) % UNIT_TEXTS_MEAN == 0:
                yield batch
                batch, size = [], 0
        if batch:
            yield batch
