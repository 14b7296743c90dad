"""Listing and reading through fsspec: what every kind of store has in common."""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable, Generator, Iterator
from contextlib import closing
from typing import Any, TypeVar

from blake3 import blake3

from gossip.connectors.objects.access import endpoint_of, storage_options
from gossip.connectors.objects.entries import Entry, Listed, size_of, version_of
from gossip.connectors.objects.failures import CHANGED, ChangedError, CutShortError, GoneError, judged
from gossip.connectors.objects.names import Place
from gossip.connectors.objects.requests import Asking
from gossip.connectors.objects.retry_deadline import REQUESTS_AT_ONCE, RetryPolicy
from gossip.schemas.errors import GossipError, PermanentError, RetryableError
from gossip.schemas.summary import Loss

FOLDERS_DEEP_MAX = 64
"""Deeper than any store that people made; servers can make up folders for ever."""
SHARED_BY_THREADS = frozenset({"abfs", "gcs", "github", "http", "https", "memory", "s3"})
"""Whose file systems several threads may use at once."""
STREAM_BYTES = 1024 * 1024
"""Of an object that comes in one answer, so much is taken at once."""

T = TypeVar("T")
Children = list[tuple[str, dict[str, Any] | None]]
"""Keys in a folder and what is told of them, in key order; None for a folder, whose key ends with a slash."""

# What libraries log of an error, with its traceback, would go to stderr as long as nobody else takes it.
for _library in ("adlfs", "azure", "fsspec", "gcsfs", "google", "paramiko"):
    logging.getLogger(_library).addHandler(logging.NullHandler())


class WholeOnlyError(RetryableError):
    """A server gives no parts of an object, or another length than it listed: `Store.stream` reads it."""

    def __init__(self, where: str) -> None:
        super().__init__(f"{where}: the server no longer gives parts of it; try again")


class Store:
    """One place, opened in one process. `read` may be called from several threads.

    All methods raise errors of ours alone.
    """

    def __init__(self, place: Place, policy: RetryPolicy | None = None) -> None:
        self.place = place
        self._lock = threading.Lock()
        self._opened: tuple[Any, str] | None = None
        self._alone = place.protocol not in SHARED_BY_THREADS or "::" in place.url
        self._asking = Asking(
            f"{place.protocol}://{endpoint_of(place)}/{place.url.partition('://')[2].partition('/')[0]}",
            policy,
            one_at_a_time=self._alone,
        )

    @property
    def fs(self) -> Any:
        """The file system of fsspec, made by the first request that needs it: some connect at once."""
        return self._open()[0]

    def _open(self) -> tuple[Any, str]:
        with self._lock:
            if self._opened is None:
                try:
                    self._opened = self._connect()
                except FileNotFoundError as err:
                    # A file of credentials or an archive is missing, which says nothing of what was asked for.
                    problem = judged(err, listed=False)
                    if problem.transient:
                        raise
                    raise problem.error(self.place.shown) from err
            return self._opened

    def _connect(self) -> tuple[Any, str]:
        """The file system, and the target's name inside it."""
        from fsspec.core import url_to_fs

        options = storage_options(self.place, REQUESTS_AT_ONCE)
        fs, root = url_to_fs(self.place.url, skip_instance_cache=True, **options)
        if hasattr(getattr(fs, "dircache", None), "use_listings_cache"):
            fs.dircache.use_listings_cache = False  # ten million keys would stay in memory
        return fs, root.rstrip("/") or root[:1] or fs.root_marker

    def ask(self, what: str, request: Callable[[], T], *, listed: bool = False) -> T:
        """The answer to a request about `what`, a key or nothing."""

        def attempt() -> T:
            try:
                return request()
            except Exception as err:
                if self._alone and judged(err).transient:
                    self._opened = None  # it has one connection, and makes no other by itself
                raise

        return self._asking(self.shown(what), attempt, listed=listed)

    def shown(self, key: str) -> str:
        """How messages name an object, or the place itself."""
        return f"{self.place.shown.rstrip('/')}/{key}" if key else self.place.shown

    def lost(self, key: str, err: GossipError) -> Loss:
        """An error about a key, as a loss."""
        return Loss(err.loss_kind, key or self.place.shown, str(err).removeprefix(f"{self.shown(key)}: "))

    def _full(self, key: str) -> str:
        """An object's name inside the file system."""
        root = self._open()[1]
        return f"{root}/{key}" if key and root.strip("/") else root + key

    def entries(self) -> Iterator[Listed]:
        """Every object, in key order, and what kept some from being listed. The base walks folder by folder: only those
        on the way are in memory.
        """
        info = self._info("", listed=False)
        if info.get("type") == "file":
            yield Entry("", size_of(info), version_of(info))
        else:
            yield from self._walk("")

    def _walk(self, folder: str) -> Iterator[Listed]:
        if folder.count("/") > FOLDERS_DEEP_MAX:
            raise PermanentError(f"{self.shown(folder)}: folders more than {FOLDERS_DEEP_MAX} deep")
        for key, info in self._children(folder):
            if info is not None:
                yield Entry(key, size_of(info), version_of(info))
                continue
            try:
                yield from self._walk(key)
            except GossipError as err:
                yield self.lost(key, err)

    def _children(self, folder: str) -> Children:
        found: Children = []
        for info in self.ask(folder, lambda: self.fs.ls(self._full(folder[:-1]), detail=True), listed=bool(folder)):
            name = str(info["name"]).rstrip("/").rpartition("/")[2]
            if info.get("type") == "directory":
                found.append((f"{folder}{name}/", None))
            elif info.get("type") == "file":
                found.append((folder + name, info))
        return sorted(found, key=lambda one: one[0])

    def _info(self, key: str, *, listed: bool) -> dict[str, Any]:
        return self.ask(key, lambda: self.fs.info(self._full(key)), listed=listed)

    def info(self, key: str) -> Entry:
        """What the store tells of one object now. Raises GoneError only where it says that there is none."""
        info = self._info(key, listed=True)
        if info.get("type") == "directory":
            raise GoneError(f"{self.shown(key)}: a folder")
        return Entry(key, size_of(info), version_of(info))

    def namesakes(self, name: str) -> tuple[str, ...]:
        """The keys of the objects whose path may be the target's own name: the target, or an object in it."""
        return ("",) if self._info("", listed=False).get("type") == "file" else (name,)

    def read(self, entry: Entry, start: int, end: int) -> bytes:
        """Bytes of an object of known size, from `start` up to `end`, which lies within it. Raises WholeOnlyError."""

        def request() -> bytes:
            data = self._get(entry, start, end)
            if len(data) > end - start:
                raise ChangedError(f"{self.shown(entry.key)}: grew while it was read")
            if len(data) < end - start:
                raise self._short(entry, len(data), end - start)
            return data

        return self.ask(entry.key, request, listed=True) if start < end else b""

    def _short(self, entry: Entry, came: int, wanted: int) -> Exception:
        """Why less came than was asked for: an object that has shrunk is not waited for."""
        if not entry.strong and size_of(self.fs.info(self._full(entry.key))) != entry.size:
            return ChangedError(f"{self.shown(entry.key)}: {CHANGED}")
        return CutShortError(f"{came} of {wanted} bytes came")

    def _get(self, entry: Entry, start: int, end: int) -> bytes:
        data: bytes = self.fs.cat_file(self._full(entry.key), start=start, end=end)
        return data

    def stream(self, entry: Entry) -> Iterator[bytes]:
        """The content in sequence, however long it is. Where it breaks off it is asked for again."""
        body: Generator[bytes, None, None] | None = None
        came, seen = 0, blake3()

        def following() -> bytes:
            nonlocal body
            running, body = body or self._after(entry, came, seen.digest()), None
            piece = next(running, b"")
            body = running
            return piece

        try:
            while piece := self.ask(entry.key, following, listed=True):
                came += len(piece)
                seen.update(piece)
                yield piece
        finally:
            if body is not None:
                body.close()

    def _after(self, entry: Entry, start: int, digest: bytes) -> Generator[bytes, None, None]:
        """The content from `start` on, if what comes before still has that digest."""
        left, before = start, blake3()
        with closing(self._body(entry)) as body:
            for piece in body:
                old, new = piece[:left], piece[left:]
                before.update(old)
                left -= len(old)
                if not left and before.digest() != digest:
                    break
                if new:
                    yield new
        if before.digest() != digest:
            raise ChangedError(f"{self.shown(entry.key)}: {CHANGED}")

    def _body(self, entry: Entry) -> Generator[bytes, None, None]:
        """All of the content, by one request."""
        with self.fs.open(self._full(entry.key), "rb") as file:
            while piece := file.read(STREAM_BYTES):
                yield piece

    def unchanged(self, entry: Entry) -> None:
        """Raises ChangedError for an object with a weak version that has another one now. A strong one is compared in
        each request.
        """
        if entry.version and not entry.strong and self.info(entry.key).version != entry.version:
            raise ChangedError(f"{self.shown(entry.key)}: {CHANGED}")
