"""Shared records in an object store: S3, Google's or Azure's, through obstore.

A client of obstore from the options and the environment that the Delta library takes.
"""

from __future__ import annotations

import os
import re
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from datetime import timedelta
from typing import Any
from urllib.parse import unquote, urlsplit

from gossip.connectors.lake.storage import NO_BUCKET, LakeMissingError, Storage, classed
from gossip.connectors.share.profiles import NO_KEYS, from_profile
from gossip.connectors.share.store import Listed, Record, tag_after_failure
from gossip.schemas.errors import GossipError, MisuseError, PermanentError, RetryableError

_KINDS = {"s3": "aws_", "s3a": "aws_", "gs": "google_", "abfs": "azure_", "abfss": "azure_", "az": "azure_"}
"""What the keys of each kind of store may begin with."""
_DEFAULTS = {
    "timeout": "4s",
    "connect_timeout": "3s",
    "max_retries": "3",
    "retry_timeout": "3s",
    "backoff_config.init_backoff": "100ms",
    "backoff_config.max_backoff": "1s",
    "backoff_config.base": "2",
}
"""A lease cannot wait for the client's own three minutes. A put and the read after its failure take 8 s together."""
_OF_THE_CONNECTION = set(
    "allow_http allow_invalid_certificates connect_timeout default_content_type http1_only http2_keep_alive_interval "
    "http2_keep_alive_timeout http2_keep_alive_while_idle http2_max_frame_size http2_only pool_idle_timeout "
    "pool_max_idle_per_host proxy_ca_certificate proxy_excludes proxy_url randomize_addresses read_timeout timeout "
    "user_agent".split()
)
_ALIASES = {
    "aws_": {"endpoint_url": "endpoint", "token": "session_token"},
    "google_": {"service_account_path": "service_account"},
    "azure_": {"access_key": "account_key", "master_key": "account_key", "sas_token": "sas_key"},
}
"""obstore refuses a setting that is given under two names."""
_SECONDS = {"ms": 0.001, "msec": 0.001, "millis": 0.001, "s": 1, "sec": 1, "second": 1, "m": 60, "min": 60}
_SECONDS |= {"minute": 60, "h": 3600, "hr": 3600, "hour": 3600}


def client_of(place: Storage) -> Any:
    """One for the objects under a URI; it asks nothing yet. Raises MisuseError."""
    from obstore.exceptions import BaseError
    from obstore.store import AzureStore, GCSStore, S3Store

    prefix = _KINDS.get(urlsplit(place.uri).scheme)
    if prefix is None:
        raise MisuseError(f"{place.shown}: machines cannot share work there; use a folder, s3://, gs:// or abfs://")
    kind: Any = {"aws_": S3Store, "google_": GCSStore, "azure_": AzureStore}[prefix]
    named = {key: value for key, value in os.environ.items() if key.startswith(prefix.upper())}
    settings = _DEFAULTS | _plain(named, prefix) | _plain(place.options, prefix)
    more: dict[str, Any] = {}
    if prefix == "aws_":
        settings, more["credential_provider"] = from_profile(settings)
        # Delta's commits may go through a lock table instead; records cannot. Without the second, a removal is a POST.
        settings |= {"conditional_put": "etag", "disable_bulk_delete": "true"}
    if not re.fullmatch(r"https?://\S+", settings.get("endpoint", "https://usual"), re.IGNORECASE):
        raise MisuseError(f"{place.shown}: the store's endpoint is no URL; give it as https://host:port")
    try:
        # Apart, for obstore 0.12 panics at a setting of the connection among those of S3.
        more["client_options"] = {key: settings.pop(key) for key in settings.keys() & _OF_THE_CONNECTION}
        config = {known: value for key, value in settings.items() if (known := _known(kind, prefix, key, value))}
        if prefix == "azure_":  # its URIs may name the account too
            return kind.from_url(place.uri, config=config, retry_config=_retries(settings), **more)
        parts = urlsplit(place.uri)
        return kind(parts.netloc, prefix=unquote(parts.path), config=config, retry_config=_retries(settings), **more)
    except (BaseError, ValueError, KeyError, OSError) as err:
        # Its own words may quote a key.
        raise MisuseError(f"{place.shown}: cannot open it with these storage options; check their values") from err


def _plain(options: Mapping[str, str], prefix: str) -> dict[str, str]:
    """Each setting under one name."""
    short = {key.lower().removeprefix(prefix).removeprefix("storage_"): value for key, value in options.items()}
    return {_ALIASES[prefix].get(key, key): value for key, value in short.items()}


def _known(kind: Any, prefix: str, key: str, value: str) -> str | None:
    """The name under which obstore takes a setting; None for one of Delta's or another program's. It has no list."""
    from obstore.exceptions import BaseError, UnknownConfigurationKeyError

    for name in (f"{prefix}{key}", f"{prefix}storage_{key}", key):
        try:
            # A URL that is none ends the call when the keys are read, before a client is built.
            kind.from_url("none://", config={name: value})
        except UnknownConfigurationKeyError:
            continue
        except (BaseError, ValueError):
            pass
        return name
    return None


def _retries(settings: Mapping[str, str]) -> dict[str, Any]:
    return {
        "max_retries": int(settings["max_retries"]),
        "retry_timeout": _duration(settings["retry_timeout"]),
        "backoff": {
            "init_backoff": _duration(settings["backoff_config.init_backoff"]),
            "max_backoff": _duration(settings["backoff_config.max_backoff"]),
            "base": float(settings["backoff_config.base"]),
        },
    }


def _duration(text: str) -> timedelta:
    """Of `100ms` or `1m 30s`. Raises ValueError and KeyError."""
    parts = re.findall(r"([0-9.]+) *([a-z]+)", text)
    if not parts:
        raise ValueError("no duration")
    return timedelta(seconds=sum(float(n) * (_SECONDS.get(unit) or _SECONDS[unit.rstrip("s")]) for n, unit in parts))


_NO_RECORD = re.compile(r"NoSuchKey|BlobNotFound|blob does not exist")
"""The store's own words. A bare 404 is what a gateway says of a store that is away."""
_users: set[int] = set()
"""The process that has started obstore's threads."""


class BucketStore:
    """A `Store` whose tags are ETags, without the quotes that Azure leaves out in listings alone."""

    def __init__(self, place: Storage) -> None:
        self.shown = place.shown
        self._place = place
        self._made: Any = None
        self._making = threading.Lock()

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
        try:
            with self._client(f"write {name}") as client:
                mode = "create" if tag is None else self._unchanged(client, name, tag)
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
        with self._client(f"remove {name}") as client:
            _if_there(client.delete, name)

    def _tag(self, said: Any) -> str:
        if not said["e_tag"]:
            raise MisuseError(f"{self.shown}: the store gives no ETags, without which machines cannot share work")
        return said["e_tag"].strip('"')

    def _unchanged(self, client: Any, name: str, tag: str) -> dict[str, str]:
        """The condition. Google's is the object's generation, which the client's listings lack: so it is asked for,
        and tags stay comparable (https://cloud.google.com/storage/docs/request-preconditions).
        """
        if not self._place.uri.startswith("gs:"):
            return {"e_tag": f'"{tag}"'}
        now = client.head(name)
        if self._tag(now) != tag:
            raise RetryableError(f"{self.shown}: cannot write {name}: it changed meanwhile; try again")
        return {"e_tag": now["e_tag"], "version": now["version"]}

    @contextmanager
    def _client(self, doing: str) -> Iterator[Any]:
        """The client, made at the first use; what it raises becomes an error of ours."""
        from obstore.exceptions import BaseError

        if _users - {os.getpid()}:
            # It would wait for ever for threads that the child lacks (developmentseed/obstore#441).
            raise PermanentError(f"{self.shown}: cannot {doing} in a fork of a process that has used a shared store")
        _users.add(os.getpid())
        with self._making:
            if self._made is None:
                self._made = client_of(self._place)
        try:
            yield self._made
        except (BaseError, OSError, ValueError) as err:
            raise self._ours(err, doing) from err
        except BaseException as err:
            # Rust's way to refuse a key or a region that cannot stand in a request. The class cannot be imported.
            if type(err).__name__ != "PanicException":
                raise
            raise MisuseError(f"{self.shown}: cannot {doing} with these storage options; check their values") from err

    def _ours(self, err: Exception, doing: str) -> GossipError:
        from obstore import exceptions

        if NO_BUCKET.search(str(err)):
            return LakeMissingError(f"{self.shown}: no lake there, and no such bucket; check the name")
        if keyless := NO_KEYS.search(str(err)):
            return RetryableError(f"{self.shown}: cannot {doing}: {keyless[0]}; check it, or log in again")
        if isinstance(err, exceptions.PermissionDeniedError | exceptions.UnauthenticatedError):
            return classed(PermissionError(), doing, self.shown)
        if isinstance(err, exceptions.AlreadyExistsError | exceptions.PreconditionError):
            return RetryableError(f"{self.shown}: cannot {doing}: another write was under way; try again")
        # After an empty line comes the same again, as a dump of Rust's structures.
        said = str(err).partition("\n\nDebug source")[0]
        return classed(OSError(said) if isinstance(err, OSError) else Exception(said), doing, self.shown)


def _if_there(ask: Callable[[str], Any], name: str) -> Any:
    """The answer; None where the store says that there is no such record."""
    try:
        return ask(name)
    except FileNotFoundError as err:
        if not _NO_RECORD.search(str(err)):
            raise
        return None
