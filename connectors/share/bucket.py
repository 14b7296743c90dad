"""Shared records in an object store (S3, Google Cloud Storage or Azure), through obstore."""

from __future__ import annotations

import re
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, TypeVar

from gossip.connectors.lake.options import WRITE_INTERVAL, StoreClient, as_builtin
from gossip.connectors.lake.profiles import NO_KEYS
from gossip.connectors.lake.storage import NO_BUCKET, LakeMissingError, Storage, classed
from gossip.connectors.share.store import Listed, Record, tag_after_failure
from gossip.schemas.errors import GossipError, MisuseError, RetryableError

_TIMEOUTS = {
    "timeout": "4s",
    "connect_timeout": "3s",
    "max_retries": "3",
    "retry_timeout": "3s",
    "backoff_config.max_backoff": "1s",
}
"""A lease cannot wait for the default three minutes. A put and the read after its failure take 8 s together."""
_NO_RECORD = re.compile(r"NoSuchKey|BlobNotFound|blob does not exist")
"""The stores' own error codes. A bare 404 may come from a gateway whose store is down."""
_TOO_MANY = re.compile(r"429 Too Many Requests")
_ATTEMPTS = 3
"""Most attempts of a write that is answered with 429. The client's own retries are over in less than a second."""
_DELETED_AT_ONCE = 256
_T = TypeVar("_T")


class BucketStore:
    """A `Store` whose tags are ETags. Their quotes are stripped, because Azure omits them in listings."""

    def __init__(self, place: Storage) -> None:
        self.shown = place.shown
        self._place = place
        self._connection = StoreClient(place, _TIMEOUTS)
        self._not_before: dict[str, float] = {}
        """For the records that were just written, the monotonic time from which the store takes the next write."""
        self._noting = threading.Lock()

    def get(self, name: str) -> Record | None:
        """See `Store`."""
        with self._client(f"read {name}") as client:
            found = _if_there(client.get, name)
            if found is None:
                return None
            tag = self._tag(found.meta)
            return Record(bytes(found.bytes()), tag)

    def put(self, name: str, data: bytes, tag: str | None) -> str:
        """See `Store`."""
        return _outlasting_limit(lambda: self._put(name, data, tag))

    def _put(self, name: str, data: bytes, tag: str | None) -> str:
        try:
            with self._client(f"write {name}") as client:
                mode = "create" if tag is None else self._unchanged(client, name, tag)
                with self._paced(name):
                    return self._tag(client.put(name, data, mode=mode, use_multipart=False))
        except RetryableError as err:
            # Only the record tells what happened. S3 says 404 to If-Match where there is none, and 409 while another
            # write is under way that may yet fail, which the client reports as "exists" (apache/arrow-rs-object-store
            # #852; https://docs.aws.amazon.com/AmazonS3/latest/userguide/conditional-writes.html).
            return tag_after_failure(self, name, data, tag, err)

    def listed(self, folder: str) -> dict[str, Listed]:
        """See `Store`."""
        with self._client(f"list {folder or 'it'}") as client:
            return {
                one["path"].rpartition("/")[2]: Listed(self._tag(one), one["last_modified"].timestamp())
                for one in client.list_with_delimiter(folder or None)["objects"]
            }

    def delete(self, name: str) -> None:
        """See `Store`."""
        _outlasting_limit(lambda: self._delete(name))

    def clear(self, folder: str) -> None:
        """See `Store`."""
        with self._client(f"remove {folder}") as client:
            for page in client.list(folder, chunk_size=_DELETED_AT_ONCE):
                client.delete([one["path"] for one in page])

    def _delete(self, name: str) -> None:
        with self._client(f"remove {name}") as client, self._paced(name):
            _if_there(client.delete, name)

    @contextmanager
    def _paced(self, name: str) -> Iterator[None]:
        """Wait until the store takes another write of a record, and note when this one has ended."""
        time.sleep(max(0.0, self._not_before.get(name, 0.0) - time.monotonic()))
        try:
            yield
        finally:
            with self._noting:
                now = time.monotonic()
                recent = {other: due for other, due in self._not_before.items() if due > now}
                self._not_before = recent | {name: now + self._place.write_interval}

    def _tag(self, meta: Any) -> str:
        if not meta["e_tag"]:
            raise MisuseError(f"{self.shown}: the store gives no ETags, without which machines cannot share work")
        return meta["e_tag"].strip('"')

    def _unchanged(self, client: Any, name: str, tag: str) -> dict[str, str]:
        """Return the condition "only if unchanged". Google needs the object's generation, which listings lack, so it is
        fetched here and tags stay comparable (https://cloud.google.com/storage/docs/request-preconditions).
        """
        if not self._place.uri.startswith("gs:"):
            return {"e_tag": f'"{tag}"'}
        now = client.head(name)
        if self._tag(now) != tag:
            raise RetryableError(f"{self.shown}: cannot write {name}: it changed meanwhile; try again")
        return {"e_tag": now["e_tag"], "version": now["version"]}

    @contextmanager
    def _client(self, doing: str) -> Iterator[Any]:
        """Yield obstore's client, and convert its errors to a `GossipError`."""
        from obstore.exceptions import BaseError

        try:
            with self._connection.use(doing) as client:
                yield client
        except (BaseError, OSError, ValueError) as err:
            raise self._converted(err, doing) from err

    def _converted(self, err: Exception, doing: str) -> GossipError:
        from obstore import exceptions

        if NO_BUCKET.search(str(err)):
            return LakeMissingError(f"{self.shown}: no lake there, and no such bucket; check the name")
        if keyless := NO_KEYS.search(str(err)):
            return RetryableError(f"{self.shown}: cannot {doing}: {keyless[0]}; check it, or log in again")
        if isinstance(err, exceptions.AlreadyExistsError | exceptions.PreconditionError):
            return RetryableError(f"{self.shown}: cannot {doing}: another write was under way; try again")
        return classed(as_builtin(err), doing, self.shown)


def _outlasting_limit(write: Callable[[], _T]) -> _T:
    """Repeat a write after a second if it was answered with 429: another machine may have just written that record."""
    for _ in range(_ATTEMPTS - 1):
        try:
            return write()
        except RetryableError as err:
            if not _TOO_MANY.search(str(err.__cause__)):
                raise
        time.sleep(WRITE_INTERVAL)
    return write()


def _if_there(request: Callable[[str], Any], name: str) -> Any:
    """Return the result of a request, or None if the store says that there is no such record."""
    try:
        return request(name)
    except FileNotFoundError as err:
        if not _NO_RECORD.search(str(err)):
            raise
        return None
