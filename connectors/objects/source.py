"""The source for an object URL (a bucket, a prefix, one object, a web index), and the store class of each protocol."""

from __future__ import annotations

import os
from collections import Counter
from dataclasses import replace
from functools import partial
from types import MappingProxyType
from typing import TYPE_CHECKING, cast
from zlib import crc32

from blake3 import blake3

from gossip.connectors.disk.presence import ReadHead
from gossip.connectors.objects.access import endpoint_of, identity_of, with_login
from gossip.connectors.objects.azure import AzureStore
from gossip.connectors.objects.buckets import BucketStore
from gossip.connectors.objects.chains import ArchiveStore
from gossip.connectors.objects.entries import Entry, Listed, Note
from gossip.connectors.objects.gcs import GcsStore
from gossip.connectors.objects.github import GithubStore
from gossip.connectors.objects.names import ARCHIVES, Place, check_protocol, parse_url
from gossip.connectors.objects.ranges import SLASHES, entries_in, key_of, sampled_entries
from gossip.connectors.objects.reading import Reader
from gossip.connectors.objects.retry_deadline import RetryPolicy, usual_policy
from gossip.connectors.objects.s3 import S3Store
from gossip.connectors.objects.sftp import SftpStore
from gossip.connectors.objects.stores import Store
from gossip.connectors.objects.threads import Threads
from gossip.connectors.objects.web import WebStore, is_index
from gossip.connectors.ranges import RangeListing
from gossip.schemas.errors import GossipError
from gossip.schemas.queries import Query
from gossip.schemas.ranges import ListedUnit, Sampled, Span
from gossip.schemas.selection import EVERYTHING, PathTally, Selection
from gossip.schemas.summary import Loss
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit, Target

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from gossip.schemas.protocols import Head, Opened, Seen
UNIT_BYTES = 4 * 1024 * 1024
UNIT_OBJECTS_MAX = 256
UNIT_OBJECTS_MEAN = 128
READS_AT_ONCE = 16
"""Number of threads that read from a store."""
KIND = "objects"
_VERSIONS_ONLY = Selection(bytes_max=0)
"""A selection under which no content is downloaded."""
_STORES: MappingProxyType[str, type[Store]] = MappingProxyType(
    {
        "abfs": AzureStore,
        "gcs": GcsStore,
        "github": GithubStore,
        "http": WebStore,
        "https": WebStore,
        "s3": S3Store,
        "sftp": SftpStore,
    }
)


def open_store(place: Place, policy: RetryPolicy | None = None) -> Store:
    """Return the store for a place. It does not connect yet."""
    inner = place.inner
    if not inner:
        return _STORES.get(place.protocol, Store)(place, policy)
    if place.protocol in ARCHIVES and "://" in inner and "::" not in inner.partition("://")[0]:
        holder = parse_url(inner)
        if holder.protocol in _STORES and not holder.inner:
            return ArchiveStore(place, policy, open_store(holder, policy))
    return Store(place, policy)


def instance_of(place: Place, url: str) -> bytes:
    """Return the `instance` of the source of a place that is identified by `url`."""
    return f"{endpoint_of(place)} {url.rstrip('/')}".encode("utf-8", "surrogateescape")


class ObjectSource:
    """Every object below a prefix or folder, or a single object. It connects only when needed."""

    connector = "objects"
    reach = ""
    """Empty, because every object has a location."""

    def __init__(self, target: Target, policy: RetryPolicy | None = None) -> None:
        self._target = target
        self._place = with_login(parse_url(target.location))
        check_protocol(self._place)
        self._policy = policy or usual_policy()
        self._store: Store | None = None
        self._process = 0
        self._selection = EVERYTHING

    def select(self, selection: Selection) -> None:
        """Download no object that is excluded or above the size limit."""
        self._selection = selection

    @property
    def instance(self) -> bytes:
        """The endpoint and URL, so that two spellings of one bucket are one target."""
        return instance_of(self._place, identity_of(self._place))

    def plan(self) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """Yield units of objects in key order. Certain keys, chosen by hash, always end a unit, so that a new object
        changes only the units near it and not all that follow.
        """
        losses: list[Loss] = []
        notes: Counter[str] = Counter()
        paths = PathTally(self._selection)
        units = total = 0
        for batch in batched(_objects(self._listed(paths), notes, losses)):
            yield (unit := self._unit(batch))
            units, total = units + 1, total + unit.bytes
        yield paths.added_to(PlanReport(self._target.index, units, 0, total, tuple(losses), notes=tuple(notes.items())))

    def _unit(self, batch: list[Entry]) -> ScanUnit:
        size = sum(max(0, entry.size) for entry in batch)
        return ScanUnit(self._target.index, KIND, tuple(tuple(entry) for entry in batch), size)

    @property
    def key_orders(self) -> int:
        """The number of orders that a bucket may have. Other stores are not divided."""
        return len(SLASHES) if isinstance(self._opened(), BucketStore) else 0

    def list_range(self, span: Span) -> Iterator[ListedUnit]:
        """Yield the units of a range of a bucket's keys."""
        listing = RangeListing(self._selection)
        listed = _objects(entries_in(cast("BucketStore", self._opened()), span), listing.left.notes, listing.losses)
        for batch in batched(listing.tracked(entry for entry in listed if listing.paths.keeps(self._path(entry.key)))):
            yield listing.listed(key_of(batch[-1].key, span.order), self._unit(batch), len(batch))
        yield listing.listed()

    def sample(self, span: Span) -> Iterator[Sampled]:
        """Yield the keys of a range of a bucket, including those that are not scanned."""
        store, excludes = cast("BucketStore", self._opened()), self._selection.excludes
        for key, entry in sampled_entries(store, span):
            yield Sampled(key, _ends_unit(entry) and not (store.is_marker(entry) or excludes(self._path(entry.key))))

    def _listed(self, paths: PathTally) -> Iterator[Listed]:
        """Yield the store's listing without excluded objects and their losses."""
        store = self._opened()
        store.wanted = lambda key: paths.keeps(self._path(key))
        return (one for one in store.entries() if not isinstance(one, Entry) or store.wanted(one.key))

    def plan_beyond(self, covered: frozenset[str]) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """Same as `plan`; the content keys of the units show what has changed."""
        return self.plan()

    def fresh(self) -> ObjectSource:
        """Return this source, since it keeps no state from planning."""
        return self

    def outdated(self, covered: frozenset[str], missing: Iterable[str]) -> bool:
        """Always False: objects have no history to cover."""
        return False

    def fingerprint(self) -> bytes:
        """Hash the keys, sizes and versions of all objects. They are listed, not read."""
        digest = blake3()
        for one in self._listed(PathTally(self._selection)):
            digest.update(_text(one) if isinstance(one, Entry) else ascii(one).encode())
        return digest.digest()

    def content_key(self, unit: ScanUnit) -> bytes:
        """Return the unit's keys, sizes and versions. An object without a version counts as changed in every run."""
        key = b"\0\0".join(map(_text, _entries(unit)))
        place = self._place
        whole = place.address + Query(place.query, exact=True).identity()
        if identity_of(place) in (whole, place.url):
            return key
        # What was taken for a token may select the file after all, so a link with another one is read again.
        return key + blake3(whole.encode("utf-8", "surrogateescape")).digest()

    def head(self) -> Head:
        """Return a `Head` that checks the current objects."""
        if self.key_orders:
            return _BucketHead(partial(self._open_path, _VERSIONS_ONLY), self._selection)
        kind = _WebHead if self._place.protocol in ("http", "https") else _RemoteHead
        return kind(partial(self._open_path, self._selection), self._selection)

    def open(self, unit: ScanUnit) -> Iterator[Opened]:
        """Yield the objects of a unit, reading ahead."""
        return self._reader().documents(_entries(unit), self._selection)

    def reopen(self, path: bytes, object_id: str) -> Iterator[Opened]:
        """Yield the current version of an object."""
        return self._open_path(self._selection, path)

    def _open_path(self, selection: Selection, path: bytes) -> Iterator[Opened]:
        """Yield the objects that are at a path now, or losses for them."""
        store, name = self._opened(), path.decode("utf-8", "surrogateescape")
        # Earlier versions had a link's signature in the path of its file.
        own = path == self._own_name() or (isinstance(store, WebStore) and not is_index(self._place))
        for key in store.namesakes(name) if own else (name,):
            try:
                entry = store.info(key)
            except GossipError as err:
                yield replace(store.lost(key, err), where=name)
            else:
                # Without a strong version, only the content shows whether a finding is still there.
                yield from self._reader().documents((entry,), selection if entry.strong else EVERYTHING)

    def _own_name(self) -> bytes:
        """The path of the object that the target itself names. It includes a query that is harmless."""
        place = self._place
        return _last_part(place.location if place.selecting == place.shown_query else place.address)

    def _path(self, key: str) -> bytes:
        return key.encode("utf-8", "surrogateescape") if key else self._own_name()

    def _identity(self, key: str) -> bytes:
        """The name of an object in the ids of its versions."""
        return self._path(key) if key else _last_part(identity_of(self._place))

    def _opened(self) -> Store:
        """Return this process's store, since connections do not survive a fork."""
        if self._store is None or self._process != os.getpid():
            self._process = os.getpid()
            self._store = open_store(self._place, self._policy)
        return self._store

    def _reader(self) -> Reader:
        return Reader(self._opened(), Threads(READS_AT_ONCE), self._path, self._identity)


class _RemoteHead(ReadHead):
    """A `Head` that requests objects from a server one by one."""

    asked = True

    def __init__(self, open_path: Callable[[bytes], Iterator[Opened]], selection: Selection) -> None:
        super().__init__(open_path)
        self._selection = selection

    def holds(self, seen: Seen) -> bool | None:
        """Whether an occurrence is present. One in an excluded object keeps its state, and no request is sent."""
        return seen.present is not False if self._selection.excludes(os.fsencode(seen.path)) else super().holds(seen)


class _BucketHead(_RemoteHead):
    """The head of a bucket. One machine checks all of its occurrences, so it does that concurrently."""

    def prefetch(self, seen: Iterable[Seen]) -> None:
        """Read the current versions of the objects that `holds` will be asked about."""
        paths = {one.path for one in seen if not self._selection.excludes(os.fsencode(one.path))}
        unknown = sorted(paths - self._versions.keys())
        self._versions.update(zip(unknown, Threads(READS_AT_ONCE).map(self._read, unknown), strict=True))
        self.losses.sort(key=lambda loss: loss.where)


class _WebHead(_RemoteHead):
    """The head of a web server, whose 404 cannot be distinguished from a proxy's temporary routing failure."""

    unsure = True


def _last_part(url: str) -> bytes:
    return url.rstrip("/").rpartition("/")[2].encode("utf-8", "surrogateescape")


def _entries(unit: ScanUnit) -> tuple[Entry, ...]:
    assert isinstance(unit.payload, tuple)
    return tuple(Entry(*item) for item in unit.payload)


def _text(entry: Entry) -> bytes:
    version = entry.version or f"read at {os.urandom(16).hex()}"
    return f"{entry.key}\0{entry.size}\0{version}\0".encode("utf-8", "surrogateescape")


def _objects(listed: Iterable[Listed], notes: Counter[str], losses: list[Loss]) -> Iterator[Entry]:
    """Yield the objects of a listing, and collect its notes and losses."""
    for one in listed:
        if isinstance(one, Entry):
            yield one
        elif isinstance(one, Note):
            notes[one.kind] += 1
        else:
            losses.append(one)


def _ends_unit(entry: Entry) -> bool:
    """Whether an object is the last of its unit, whichever objects precede it."""
    return entry.size >= UNIT_BYTES or crc32(entry.key.encode("utf-8", "surrogateescape")) % UNIT_OBJECTS_MEAN == 0


def batched(entries: Iterable[Entry]) -> Iterator[list[Entry]]:
    """Group entries into units of about UNIT_BYTES and at most UNIT_OBJECTS_MAX objects. The object that the target
    itself names always gets its own unit. Entries listed before an error are yielded before it is raised.
    """
    batch: list[Entry] = []
    total = 0
    try:
        for entry in entries:
            if not entry.key:
                yield [entry]
                continue
            batch.append(entry)
            total += max(0, entry.size)
            if _ends_unit(entry) or total >= UNIT_BYTES or len(batch) >= UNIT_OBJECTS_MAX:
                yield batch
                batch, total = [], 0
    except GossipError:
        yield from (batch,) if batch else ()
        raise
    if batch:
        yield batch
