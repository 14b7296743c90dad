"""Recursive expansion of a root (outermost) archive into the files inside it."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from functools import cache
from importlib import import_module
from typing import BinaryIO

from gossip.engine.decode.archives.budget import ARCHIVE, Budget, Fault, Layer
from gossip.engine.decode.archives.kinds import SINGLE, UNSUPPORTED, archive_kind
from gossip.engine.decode.archives.model import ArchiveLimits, Entry, Member, Problem, Trouble
from gossip.engine.decode.archives.source import Source, root_source

_HEAD_BYTES = 1024

_Reader = Callable[[Source, str, Layer], Iterator[Entry | Trouble]]
_READERS = {
    "7z": "sevenzip:read_sevenzip",
    "ar": "ar:read_ar",
    "bzip2": "compressed:read_bzip2",
    "cpio": "cpio:read_cpio",
    "git-bundle": "git:read_bundle",
    "git-object": "git:read_loose",
    "git-pack": "git:read_pack",
    "gzip": "compressed:read_gzip",
    "lzma": "compressed:read_lzma",
    "rpm": "cpio:read_rpm",
    "tar": "tar:read_tar",
    "xz": "compressed:read_xz",
    "zip": "zipfile_:read_zip",
    "zip-behind": "zipfile_:read_zip_behind",
    "zstd": "compressed:read_zstd",
}
"""The reader of each kind, as `module:function` in this package. A module is imported on first use."""


@cache
def _reader(kind: str) -> _Reader:
    module, _, name = _READERS[kind].partition(":")
    found: _Reader = getattr(import_module(f"gossip.engine.decode.archives.{module}"), name)
    return found


def expand(
    kind: str, name: str, stream: BinaryIO, limits: ArchiveLimits, clock: Callable[[], float], *, nested: bool = True
) -> Iterator[Member | Problem]:
    """Yield the files in the archive `stream`, and a Problem for whatever is unreadable. `kind` is `archive_kind`'s.

    A seekable stream is read from its beginning, with random access if the format needs it; any other is read forward.
    Bad content never raises. A Gossip error from the stream itself propagates, and an OSError becomes a Problem.
    `clock` returns monotonic seconds. Without `nested`, an archive inside is yielded as a file, and hard links are
    yielded too.
    """
    budget = Budget(limits, clock)
    yield from _Expansion(budget, nested=nested).archive(kind, name, root_source(stream, budget), _Place((), (), 1))


class _Place:
    """The position of an archive within the root."""

    __slots__ = ("counted", "depth", "path", "raw_path")

    def __init__(self, path: tuple[str, ...], raw_path: tuple[str, ...], depth: int, *, counted: bool = True) -> None:
        self.path = path
        """The path prefix of its members."""
        self.raw_path = raw_path
        """Its own path, used if it has to be yielded raw."""
        self.depth = depth
        self.counted = counted
        """False if its output was already counted as the output of the compression around it."""


class _Feed:
    """The content of an entry, metered as it is passed to a consumer or to the reader of a nested archive."""

    def __init__(self, entry: Entry, path: tuple[str, ...], layer: Layer) -> None:
        self.path = path
        self.fault: Fault | None = None
        self.leaf = False
        self.given = 0
        self._entry = entry
        self._layer = layer
        self._ahead: deque[bytes] = deque()
        self._done = False

    def pull(self) -> bytes:
        """Return the next chunk, or no bytes at the end. After a Fault, every call raises that Fault again."""
        return self._ahead.popleft() if self._ahead else self._fresh()

    def _fresh(self) -> bytes:
        if self.fault is not None:
            raise self.fault
        if self._done:
            return b""
        try:
            self._layer.budget.tick()
            chunk = next(self._entry.chunks, b"")
            self._done = not chunk
        except Fault as fault:
            self._fail(fault)
            raise
        self.given += len(chunk)
        passed = self._layer.charge(len(chunk)) or self._over()
        if passed is not None:
            self._fail(passed)
        return chunk

    def _over(self) -> Fault | None:
        """Return the fault for a size or ratio limit that this entry has exceeded, or None."""
        limits = self._layer.limits
        if self.leaf and self.given > limits.entry_bytes_max:
            return Fault("too-large", f"more than {limits.entry_bytes_max} bytes in one file")
        if self._entry.packed is not None and self.given > limits.ratio_floor_bytes:
            packed = self._entry.packed()
            if self.given > limits.ratio_max * max(packed, 1):
                return Fault("ratio", f"{self.given} bytes out of {packed}")
        return None

    def _fail(self, fault: Fault) -> None:
        if fault.path is None:
            fault.path = self.path
        self.fault = fault

    def head(self) -> bytes:
        """Return the first bytes without consuming them."""
        taken: list[bytes] = []
        size = 0
        try:
            while size < _HEAD_BYTES and (chunk := self.pull()):
                taken.append(chunk)
                size += len(chunk)
        except Fault:
            pass
        self._ahead.extend(taken)
        return b"".join(taken)[:_HEAD_BYTES] if len(taken) != 1 else taken[0][:_HEAD_BYTES]

    def chunks(self) -> Iterator[bytes]:
        """Yield the content for a consumer. A Fault ends the iteration silently."""
        self.leaf = True
        try:
            while chunk := self.pull():
                yield chunk
        except Fault:
            return


class _Expansion:
    """One run of `expand`."""

    def __init__(self, budget: Budget, *, nested: bool) -> None:
        self._budget, self._nested = budget, nested

    def archive(self, kind: str, name: str, source: Source, place: _Place) -> Iterator[Member | Problem]:
        """Yield all files and problems of one archive."""
        try:
            yield from self._inside(kind, name, source, place)
        finally:
            source.release()

    def _inside(self, kind: str, name: str, source: Source, place: _Place) -> Iterator[Member | Problem]:
        if kind in UNSUPPORTED:
            yield from self._raw(source, place)
            yield Problem(place.raw_path, "unsupported", f"archives of kind {kind} are not read")
            return
        layer = Layer(self._budget, counted=place.counted)
        opened = False
        fault: Fault | None = None
        try:
            for item in _reader(kind)(source, name, layer):
                if isinstance(item, Trouble):
                    inside = () if item.name is None else (item.name,)
                    yield Problem(place.path + inside, item.reason, item.detail)
                    continue
                if item.link:
                    if not self._nested:
                        yield Member((*place.path, item.name), item.chunks, link=item.link)
                    continue
                feed = _Feed(item, (*place.path, item.name), layer)
                head = feed.head()
                if not opened and not head and feed.fault is not None and kind in SINGLE:
                    feed.fault.path = None
                    raise feed.fault
                opened = True
                source.commit()
                yield from self._entry(kind, item, feed, head, place)
                if self._ends(feed):
                    break
        except Fault as caught:
            fault = caught
        if not opened and fault is not None and fault is not self._budget.halt:
            yield from self._raw(source, place)
        fault = fault or self._budget.halt
        if fault is not None and not fault.reported:
            fault.reported = True
            yield Problem(fault.path if fault.path is not None else place.raw_path, fault.reason, fault.detail)

    def _ends(self, feed: _Feed) -> bool:
        """Whether an entry's fault ends its archive too."""
        return self._budget.halt is not None or (feed.fault is not None and feed.fault.scope >= ARCHIVE)

    def _entry(self, kind: str, entry: Entry, feed: _Feed, head: bytes, place: _Place) -> Iterator[Member | Problem]:
        """Yield one entry as a file or, if it is an archive, yield its contents."""
        name = entry.name
        inner = archive_kind(name, head) if entry.may_nest else None
        same_level = kind in SINGLE and inner in {"tar", "cpio"}
        if inner is None or not (same_level or self._nested):
            yield Member(feed.path, feed.chunks(), entry.size)
        elif same_level:
            inside = _Place(place.path, feed.path, place.depth, counted=False)
            yield from self.archive(inner, name, Source(feed.pull, self._budget), inside)
        elif place.depth >= self._budget.limits.depth_max:
            yield Member(feed.path, feed.chunks())
            yield Problem(feed.path, "too-deep", f"archives inside one another, more than {place.depth}")
        else:
            inside = _Place(feed.path, feed.path, place.depth + 1)
            yield from self.archive(inner, name, Source(feed.pull, self._budget), inside)
        fault = feed.fault
        if fault is not None and not fault.reported:
            fault.reported = True
            yield Problem(fault.path if fault.path is not None else feed.path, fault.reason, fault.detail)

    def _raw(self, source: Source, place: _Place) -> Iterator[Member]:
        """Yield content that could not be opened as an archive as a plain file."""
        chunks = source.raw()
        if chunks is not None:
            yield Member(place.raw_path, _quiet(chunks))


def _quiet(chunks: Iterator[bytes]) -> Iterator[bytes]:
    """Yield chunks until a Fault occurs. The archive or entry that owns the fault reports it."""
    try:
        yield from chunks
    except Fault:
        return
