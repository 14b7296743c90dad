"""How to reach an object store: the endpoint, keys and timeouts that all of its clients use.

The Delta library writes a lake. obstore reads its Parquet files and stores the records of a share. Both are built on
Rust's `object_store` and take the same settings, from storage options first and then from the environment. The Delta
library also reads AWS profiles, so this module reads them for obstore:
https://docs.aws.amazon.com/sdkref/latest/guide/file-format.html
"""

from __future__ import annotations

import configparser
import os
import re
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from functools import partial
from importlib.util import find_spec
from typing import Any
from urllib.parse import unquote, urlsplit

from gossip.engine.durations import parse_duration
from gossip.schemas.credentials import without_credentials
from gossip.schemas.errors import MisuseError, PermanentError, RetryableError
from gossip.schemas.packages import missing

NO_KEYS = re.compile(r"AWS profile \S+ gives no keys \(\w+\)")
"""Finds a credential provider's error in obstore's, which keeps only its text."""
_PREFIXES = {"s3": "aws_", "s3a": "aws_", "gs": "google_", "abfs": "azure_", "abfss": "azure_", "az": "azure_"}
"""By URI scheme, the optional prefix of that store's settings."""
_OTHER_SCHEME = "cannot keep a lake there; use a folder, s3://, gs:// or abfs://"
_RETRIES = {
    "max_retries": "10",
    "retry_timeout": "3m",
    "backoff_config.init_backoff": "100ms",
    "backoff_config.max_backoff": "15s",
    "backoff_config.base": "2",
}
"""The Delta library's defaults."""
_HTTP_SETTINGS = set(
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
_OVERRIDE_PROFILES = {"access_key_id", "web_identity_token_file"}
_INDIRECT = {"role_arn", "credential_process", "sso_session", "sso_start_url", "login_session"}
"""Settings of a profile that say how to obtain keys."""
_KEY_LIFETIME = timedelta(minutes=10)
"""Keys are rotated while a watch runs for months. obstore fetches them again five minutes before they expire."""
_obstore_users: set[int] = set()
"""The id of the process that has started obstore's threads."""


@dataclass(frozen=True)
class StoreOptions:
    """A URI and the user's storage options for it (region, endpoint, keys). No message shows the options."""

    uri: str
    """Absolute, without a trailing slash: `file:///...`, `s3://bucket/prefix`, ..."""
    options: Mapping[str, str] = field(default_factory=dict, repr=False)

    @property
    def local(self) -> str | None:
        """The folder, if the URI is on this machine; else None."""
        parts = urlsplit(self.uri)
        return unquote(parts.path) if parts.scheme == "file" else None

    @property
    def shown(self) -> str:
        """The name for messages, without credentials."""
        return self.local or without_credentials(self.uri)

    def for_delta(self) -> dict[str, str]:
        """Return the `storage_options` of the Delta library, which adds the environment and profiles itself."""
        return dict(self.options)

    def arrow_filesystem(self) -> tuple[Any, str] | None:
        """Return pyarrow's own file system and the URI's folder in it, if obstore cannot reach the store; else None.

        That is so for other schemes, such as `hdfs://`, and for an AWS profile that needs botocore where it is not
        installed. Raises MisuseError.
        """
        import pyarrow.fs as pa_fs

        parts = urlsplit(self.uri)
        if parts.scheme not in _PREFIXES:
            try:
                return pa_fs.FileSystem.from_uri(self.uri)
            except (ValueError, OSError) as err:
                raise MisuseError(f"{self.shown}: {_OTHER_SCHEME}") from err
        settings = self._settings("aws_")
        profile = _profile(settings.get("profile", "default"))
        indirect = profile.keys() & _INDIRECT and not _overrides_profile(settings)
        if _PREFIXES[parts.scheme] != "aws_" or not indirect or find_spec("botocore"):
            return None
        region = settings.get("region") or settings.get("default_region")
        return pa_fs.S3FileSystem(region=region, endpoint_override=settings.get("endpoint")), parts.netloc + parts.path

    def _settings(self, prefix: str) -> dict[str, str]:
        named = {key: value for key, value in os.environ.items() if key.startswith(prefix.upper())}
        return _canonical(named, prefix) | _canonical(self.options, prefix)

    def new_client(self, defaults: Mapping[str, str]) -> Any:
        """Return an obstore client for the objects under the URI; it has sent nothing yet. Raises MisuseError.

        `defaults` are settings that apply unless the user or the environment gives them.
        """
        from obstore.exceptions import BaseError
        from obstore.store import AzureStore, GCSStore, S3Store

        parts = urlsplit(self.uri)
        prefix = _PREFIXES.get(parts.scheme)
        if prefix is None:
            raise MisuseError(f"{self.shown}: {_OTHER_SCHEME}")
        kind: Any = {"aws_": S3Store, "google_": GCSStore, "azure_": AzureStore}[prefix]
        settings = {**_RETRIES, **defaults} | self._settings(prefix)
        more: dict[str, Any] = {}
        if prefix == "aws_":
            settings, more["credential_provider"] = _with_profile(settings)
            # Records need conditional puts whatever Delta's commits use. A bulk delete would be a POST.
            settings |= {"conditional_put": "etag", "disable_bulk_delete": "true"}
        if not re.fullmatch(r"https?://\S+", settings.get("endpoint", "https://usual"), re.IGNORECASE):
            raise MisuseError(f"{self.shown}: the store's endpoint is no URL; give it as https://host:port")
        try:
            # Passed separately, because obstore 0.12 panics at an HTTP setting among those of S3.
            more["client_options"] = {key: settings.pop(key) for key in settings.keys() & _HTTP_SETTINGS}
            config = {known: value for key, value in settings.items() if (known := _known(kind, prefix, key, value))}
            more |= {"config": config, "retry_config": _retries(settings)}
            if prefix == "azure_":  # its URIs may name the account too
                return kind.from_url(self.uri, **more)
            return kind(parts.netloc, prefix=unquote(parts.path), **more)
        except (BaseError, ValueError, OverflowError, OSError) as err:
            # obstore's message may quote a key.
            raise MisuseError(f"{self.shown}: cannot open it with these storage options; check their values") from err


class StoreClient:
    """An obstore client that is created at its first use, so that a process can fork until then. Thread-safe."""

    def __init__(self, store: StoreOptions, defaults: Mapping[str, str]) -> None:
        self._store = store
        self._defaults = defaults
        self._client: Any = None
        self._creating = threading.Lock()

    @contextmanager
    def use(self, doing: str) -> Iterator[Any]:
        """Yield the client. Raises MisuseError for bad options and PermanentError in a fork; obstore's errors pass."""
        shown = self._store.shown
        if _obstore_users - {os.getpid()}:
            # It would wait forever for threads that the child lacks (developmentseed/obstore#441).
            raise PermanentError(f"{shown}: cannot {doing} in a fork of a process that has used an object store")
        _obstore_users.add(os.getpid())
        with self._creating:
            if self._client is None:
                self._client = self._store.new_client(self._defaults)
        try:
            yield self._client
        except BaseException as err:
            # Rust panics at a key or region that is not valid in a request. The class cannot be imported.
            if type(err).__name__ != "PanicException":
                raise
            raise MisuseError(f"{shown}: cannot {doing} with these storage options; check their values") from err


def as_builtin(err: Exception) -> Exception:
    """Return an error of obstore as a built-in exception, without the dump of Rust structures that ends its text."""
    from obstore.exceptions import PermissionDeniedError, UnauthenticatedError

    if isinstance(err, PermissionDeniedError | UnauthenticatedError):
        return PermissionError("permission denied")
    return (type(err) if isinstance(err, OSError) else Exception)(str(err).partition("\n\nDebug source")[0])


def _canonical(options: Mapping[str, str], prefix: str) -> dict[str, str]:
    """Return the settings, each under a single name: in lower case, without prefix, and not an alias."""
    short = {key.lower().removeprefix(prefix).removeprefix("storage_"): value for key, value in options.items()}
    return {_ALIASES[prefix].get(key, key): value for key, value in short.items()}


def _known(kind: Any, prefix: str, key: str, value: str) -> str | None:
    """Return obstore's name of a setting, or None if it has none. Found by trial: obstore does not list its names."""
    from obstore.exceptions import BaseError, UnknownConfigurationKeyError

    for name in (f"{prefix}{key}", f"{prefix}storage_{key}", key):
        try:
            # The invalid URL ends the call after the settings are parsed and before a client is built.
            kind.from_url("none://", config={name: value})
        except UnknownConfigurationKeyError:
            continue
        except (BaseError, ValueError):
            pass
        return name
    return None


def _retries(settings: Mapping[str, str]) -> dict[str, Any]:
    def duration(key: str) -> timedelta:
        return timedelta(seconds=parse_duration(settings[key]))

    return {
        "max_retries": int(settings["max_retries"]),
        "retry_timeout": duration("retry_timeout"),
        "backoff": {
            "init_backoff": duration("backoff_config.init_backoff"),
            "max_backoff": duration("backoff_config.max_backoff"),
            "base": float(settings["backoff_config.base"]),
        },
    }


def _with_profile(settings: dict[str, str]) -> tuple[dict[str, str], Callable[[], dict[str, Any]] | None]:
    """Return the settings completed from the AWS profile, and its credential provider if needed. Raises MisuseError."""
    name = settings.get("profile", "default")
    profile = _profile(name)
    region = settings.get("region") or settings.get("default_region") or profile.get("region")
    added = {"region": region, "endpoint": settings.get("endpoint") or profile.get("endpoint_url")}
    settings = settings | {key: value for key, value in added.items() if value}
    if _overrides_profile(settings):
        return settings, None
    if profile.keys() & _INDIRECT:
        return settings, _by_botocore(name)
    return settings, partial(_written_keys, name) if "aws_access_key_id" in profile else None


def _overrides_profile(settings: Mapping[str, str]) -> bool:
    return bool(settings.keys() & _OVERRIDE_PROFILES) or settings.get("skip_signature", "").lower() == "true"


def _profile(name: str) -> dict[str, str]:
    found: dict[str, str] = {}
    for variable, usual, sections in (
        ("AWS_CONFIG_FILE", "~/.aws/config", ("default" if name == "default" else "", f"profile {name}")),
        ("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials", (name,)),
    ):
        parser = configparser.RawConfigParser(strict=False)
        with suppress(configparser.Error, UnicodeError):  # their messages would quote the line
            parser.read(os.path.expanduser(os.environ.get(variable, usual)), encoding="utf-8")
            for section in filter(parser.has_section, sections):
                found |= parser[section]
    return found


def _written_keys(name: str) -> dict[str, Any]:
    found: Mapping[str, str] = _profile(name)
    key, secret = found.get("aws_access_key_id", ""), found.get("aws_secret_access_key", "")
    return _keys(key, secret, found.get("aws_session_token"))


def _by_botocore(name: str) -> Callable[[], dict[str, Any]]:
    """Return a credential provider that leaves roles, single sign-on and external programs to AWS's own library."""
    try:
        from botocore.session import Session
    except ImportError as err:
        raise missing(f"without keys, the AWS profile {name}", ["botocore"], "s3") from err
    session = Session(profile=name)

    def keys() -> dict[str, Any]:
        try:
            return _keys(*session.get_credentials().get_frozen_credentials()[:3])
        except Exception as err:  # of many kinds, and they may quote what a program has printed
            raise RetryableError(f"AWS profile {name} gives no keys ({type(err).__name__})") from None

    return keys


def _keys(key: str, secret: str, token: str | None) -> dict[str, Any]:
    expiry = datetime.now(UTC) + _KEY_LIFETIME
    return {"access_key_id": key, "secret_access_key": secret, "token": token, "expires_at": expiry}
