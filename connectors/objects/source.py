"""A bucket, a prefix, an object, an index of a web server: whatever a URL that fsspec reads names.

The table of stores: protocol to class.
"""

from __future__ import annotations

import os
from collections import Counter
from dataclasses import replace
from types import MappingProxyType
from typing import TYPE_CHECKING
from zlib import crc32

from blake3 import blake3

from gossip.connectors.disk.presence import ReadHead
from gossip.connectors.objects.access import endpoint_of
from gossip.connectors.objects.azure import AzureStore
from gossip.connectors.objects.chains import ARCHIVES, ArchiveStore
from gossip.connectors.objects.entries import Entry, Note
from gossip.connectors.objects.gcs import GcsStore
from gossip.connectors.objects.github import GithubStore
from gossip.connectors.objects.names import Place, check_protocol, parse_url
from gossip.connectors.objects.reading import Reader
from gossip.connectors.objects.requests import Threads
from gossip.connectors.objects.retry_deadline import RetryPolicy, usual_policy
from gossip.connectors.objects.s3 import S3Store
from gossip.connectors.objects.sftp import SftpStore
from gossip.connectors.objects.stores import Store
from gossip.connectors.objects.web import WebStore
from gossip.schemas.errors import GossipError
from gossip.schemas.summary import Loss
from gossip.schemas.units import HistoryUnit, PlanReport, ScanUnit, Target

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gossip.schemas.protocols import Head, Opened

_KINDS: MappingProxyType[str, type[Store]] = MappingProxyType(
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
    """The store of a place. Nothing is connected yet."""
    _, chained, inner = place.url.partition("::")
    if not chained:
        return _KINDS.get(place.protocol, Store)(place, policy)
    if place.protocol in ARCHIVES and "::" not in inner and "://" in inner:
        holder = parse_url(inner)
        if holder.protocol in _KINDS:
            return ArchiveStore(place, policy, open_store(holder, policy))
    return Store(place, policy)


UNIT_BYTES = 4 * 1024 * 1024
UNIT_OBJECTS_MAX = 256
UNIT_OBJECTS_MEAN = 128
READS_AT_ONCE = 16
"""Threads that wait for a store."""
KIND = "objects"


class ObjectSource:
    """Every object below a prefix or folder, or one object. Nothing is connected before it is needed."""

    connector = "objects"
    reach = ""
    """Every object has its place."""

    def __init__(self, target: Target, policy: RetryPolicy | None = None) -> None:
        self._target = target
        self._place = parse_url(target.location)
        check_protocol(self._place)
        self._policy = policy or usual_policy()
        self._store: Store | None = None
        self._process = 0

    @property
    def instance(self) -> bytes:
        """Server and place: two spellings of one bucket are one target."""
        return f"{endpoint_of(self._place)} {self._place.url.rstrip('/')}".encode("utf-8", "surrogateescape")

    def plan(self) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """Objects in key order, batched. Some keys end a unit whatever it holds, so that a new object changes the units
        near it and not all that follow.
        """
        losses: list[Loss] = []
        notes: Counter[str] = Counter()

        def entries() -> Iterator[Entry]:
            for one in self._opened().entries():
                if isinstance(one, Entry):
                    yield one
                elif isinstance(one, Note):
                    notes[one.kind] += 1
                else:
                    losses.append(one)

        units = total = 0
        for batch in batched(entries()):
            size = sum(max(0, entry.size) for entry in batch)
            yield ScanUnit(self._target.index, KIND, tuple(tuple(entry) for entry in batch), size)
            units, total = units + 1, total + size
        yield PlanReport(self._target.index, units, 0, total, tuple(losses), notes=tuple(notes.items()))

    def plan_beyond(self, covered: frozenset[str]) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """As `plan`: whether an object has changed is for its unit's key to say."""
        return self.plan()

    def fresh(self) -> ObjectSource:
        """Nothing is remembered of a plan."""
        return self

    def outdated(self, covered: frozenset[str], missing: Iterable[str]) -> bool:
        """Never: objects are not covered."""
        return False

    def fingerprint(self) -> bytes:
        """Keys, sizes and versions of all objects: the store lists them, and none is read."""
        digest = blake3()
        for one in self._opened().entries():
            digest.update(_text(one) if isinstance(one, Entry) else ascii(one).encode())
        return digest.digest()

    def content_key(self, unit: ScanUnit) -> bytes:
        """Keys, sizes and versions. An object without a version is another one in every run."""
        return b"\0\0".join(map(_text, _entries(unit)))

    def head(self) -> Head:
        """The objects as they are now."""
        return (_WebHead if self._place.protocol in ("http", "https") else _AskedHead)(self._open_path)

    def open(self, unit: ScanUnit) -> Iterator[Opened]:
        """The objects of a unit, read ahead."""
        return self._reader().documents(_entries(unit))

    def reopen(self, path: bytes, object_id: str) -> Iterator[Opened]:
        """An object as it is now."""
        return self._open_path(path)

    def _open_path(self, path: bytes) -> Iterator[Opened]:
        """What is at a path now."""
        store, name = self._opened(), path.decode("utf-8", "surrogateescape")
        for key in store.namesakes(name) if path == self._own_name() else (name,):
            try:
                entry = store.info(key)
            except GossipError as err:
                yield replace(store.lost(key, err), where=name)
            else:
                yield from self._reader().documents((entry,))

    def _own_name(self) -> bytes:
        """The path of the object that the target itself names."""
        return self._place.url.rstrip("/").rpartition("/")[2].encode("utf-8", "surrogateescape")

    def _path(self, key: str) -> bytes:
        return key.encode("utf-8", "surrogateescape") if key else self._own_name()

    def _opened(self) -> Store:
        """This process's store: connections do not survive a fork."""
        if self._store is None or self._process != os.getpid():
            self._process = os.getpid()
            self._store = open_store(self._place, self._policy)
        return self._store

    def _reader(self) -> Reader:
        return Reader(self._opened(), Threads(READS_AT_ONCE), self._path)


class _AskedHead(ReadHead):
    """A `Head` that a server is asked for, one object after the other."""

    asked = True


class _WebHead(_AskedHead):
    """A web server's 404 cannot be told from that of a proxy which has lost its way for a moment."""

    unsure = True


def _entries(unit: ScanUnit) -> tuple[Entry, ...]:
    assert isinstance(unit.payload, tuple)
    return tuple(Entry(*item) for item in unit.payload)


def _text(entry: Entry) -> bytes:
    version = entry.version or f"read at {os.urandom(16).hex()}"
    return f"{entry.key}\0{entry.size}\0{version}\0".encode("utf-8", "surrogateescape")


def batched(entries: Iterable[Entry]) -> Iterator[list[Entry]]:
    """Entries in units of about UNIT_BYTES and at most UNIT_OBJECTS_MAX. The object that the target names itself has
    one of its own, whether there are others or not. What was listed before an error is given too.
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
            last = crc32(entry.key.encode("utf-8", "surrogateescape")) % UNIT_OBJECTS_MEAN == 0
            if last or total >= UNIT_BYTES or len(batch) >= UNIT_OBJECTS_MAX:
                yield batch
                batch, total = [], 0
    except GossipError:
        yield from (batch,) if batch else ()
        raise
    if batch:
        yield batch
