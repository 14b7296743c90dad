"""An archive in a store, as in `zip://::s3://bucket/backup.zip`. fsspec parses it, and a `Store` reads its bytes.

So all bytes come from one version, the retry deadline applies, and errors report their real cause.
"""

from __future__ import annotations

from typing import Any

from gossip.connectors.objects.entries import Entry
from gossip.connectors.objects.failures import GoneError, NotThereError
from gossip.connectors.objects.names import Place
from gossip.connectors.objects.reading import by_position
from gossip.connectors.objects.retry_deadline import RetryPolicy
from gossip.connectors.objects.stores import Store
from gossip.schemas.errors import PermanentError


class ArchiveStore(Store):
    """The members of an archive that is itself an object in another store."""

    def __init__(self, place: Place, policy: RetryPolicy | None, inner: Store) -> None:
        super().__init__(place, policy)
        self._inner = inner

    def _connect(self) -> tuple[Any, str]:
        from fsspec import get_filesystem_class

        kind = get_filesystem_class(self.place.protocol)
        fs = kind(fo=by_position(self._inner, self._archive()), skip_instance_cache=True)
        return fs, kind._strip_protocol(self.place.url.partition("::")[0]).rstrip("/")  # noqa: SLF001 - as fsspec does

    def _archive(self) -> Entry:
        try:
            entry = self._inner.info("")
        except GoneError as err:
            raise NotThereError(f"{self.place.shown}: nothing there; check the name") from err
        if entry.size < 0:
            raise PermanentError(f"{self.place.shown}: the server does not say how long it is; name the file alone")
        return entry
