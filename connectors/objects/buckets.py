"""Base class for buckets: paged listings in key order, and flat keys, where one key may be a prefix of another."""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Iterator
from functools import cached_property, partial

from gossip.connectors.objects.entries import Entry, Listed, Note
from gossip.connectors.objects.failures import DeniedError, GoneError, NotThereError
from gossip.connectors.objects.stores import Store
from gossip.schemas.errors import GossipError, PermanentError

PAGE_KEYS = 1000
"""Largest page that S3 returns."""
NOT_THE_STORE = "the answer is not the store's"

Page = tuple[list[Entry], str | None]
"""Objects with their full names, and the token of the next page."""


class BucketStore(Store):
    """A bucket and a prefix. The prefix is a folder, one object, or both."""

    def entries(self) -> Iterator[Listed]:
        """Yield the objects, one page in memory at a time, and then the object that has the prefix as its name."""
        empty = True
        for entry in self.listing():
            empty = False
            if not self.is_marker(entry):
                yield entry
        yield from self.namesake(empty=empty)

    def listing(self, after: str = "") -> Iterator[Entry]:
        """Yield the objects below the prefix, markers included. Most stores leave out those up to `after`."""
        bucket, prefix = self._parts
        if not bucket:
            raise NotThereError(f"{self.place.shown}: name a bucket")
        folder = f"{prefix}/" if prefix else ""
        for entry in self._pages(folder, after and folder + after):
            yield entry._replace(key=entry.key[len(folder) :])

    @staticmethod
    def is_marker(entry: Entry) -> bool:
        """Whether an entry of `listing` is one of the keys that consoles create to show empty folders."""
        return entry.size == 0 and (entry.key.endswith("/") or not entry.key)

    def namesake(self, *, empty: bool) -> Iterator[Listed]:
        """Yield the object that has the prefix as its name. It must exist if the listing was `empty`."""
        prefix = self._parts[1]
        if prefix and empty:
            yield self._one()
        elif prefix and not self.place.url.endswith("/"):
            yield from self._beside()

    def _pages(self, prefix: str, after: str = "") -> Iterator[Entry]:
        token = None
        while True:
            entries, following = self.ask("", partial(self._page, self._parts[0], prefix, token, after))
            if following and following == token:
                raise PermanentError(f"{self.place.shown}: the store gives one page of its listing again and again")
            yield from entries
            if not (token := following):
                return

    def _one(self) -> Entry:
        try:
            return self.info("")
        except GoneError as err:
            raise NotThereError(f"{self.place.shown}: nothing there; check the name") from err

    def _beside(self) -> Iterator[Listed]:
        """Yield the object `logs` if it exists beside `logs/...`. An empty one is a folder marker and is skipped."""
        try:
            if (entry := self.info("")).size:
                yield entry
        except GoneError:
            return
        except DeniedError:  # users who may read only `logs/*` get this whether or not the object exists
            yield Note("beside-prefix")
        except GossipError as err:
            yield self.lost("", err)

    def info(self, key: str) -> Entry:
        """Return the current size and version of an object."""
        return self.ask(key, lambda: self._head(*self._named(key))._replace(key=key), listed=True)

    def namesakes(self, name: str) -> tuple[str, ...]:
        """Both may exist. The listing comes first: a user who may read one object may not request keys below it."""
        prefix = self._parts[1]
        if not prefix:
            return (name,)
        return ("", name) if next(self._pages(f"{prefix}/"), None) else ("",)

    def _path(self) -> str:
        """Return `bucket/prefix`. fsspec is not used, since it would read some keys as patterns or versions."""
        return self.place.url.partition("://")[2]

    @cached_property
    def _parts(self) -> tuple[str, str]:
        """The bucket, and the prefix without a trailing slash."""
        bucket, _, prefix = self._path().rstrip("/").partition("/")
        return bucket, prefix

    def _named(self, key: str) -> tuple[str, str]:
        bucket, prefix = self._parts
        return bucket, "/".join(part for part in (prefix, key) if part)

    @abstractmethod
    def _page(self, bucket: str, prefix: str, token: str | None, after: str = "") -> Page:
        """Return one page of the objects whose names start with `prefix`, in a listing that begins near `after`."""

    @abstractmethod
    def _head(self, bucket: str, name: str) -> Entry:
        """Return one object's entry. A 404 counts only with the store's error code, since a proxy can send one too."""
