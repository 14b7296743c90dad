"""Credentials and options of object stores, held in this process and inherited by its forks.

They are not part of any target, so they are never stored, hashed or shown. A spawned process must set them again.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from types import MappingProxyType
from typing import Any
from urllib.parse import quote, urlsplit

from gossip.connectors.objects.names import Place

_places: dict[str, Place] = {}
"""The places that were given with a login or a query, by their location."""
_earlier: set[str] = set()
"""The URLs that a state knows with their signature, because an earlier version of Gossip scanned them."""
_options: dict[str, str] = {}

_PREFIXES = MappingProxyType({"AWS_": "s3", "AZURE_": "abfs", "GOOGLE_": "gcs"})
_NAMES = MappingProxyType(
    {
        "AWS_ACCESS_KEY_ID": "key",
        "AWS_ENDPOINT": "endpoint_url",
        "AWS_ENDPOINT_URL": "endpoint_url",
        "AWS_PROFILE": "profile",
        "AWS_SECRET_ACCESS_KEY": "secret",
        "AWS_SESSION_TOKEN": "token",
        "AWS_SKIP_SIGNATURE": "anon",
        "AZURE_STORAGE_ACCOUNT_KEY": "account_key",
        "AZURE_STORAGE_ACCOUNT_NAME": "account_name",
        "AZURE_STORAGE_CONNECTION_STRING": "connection_string",
        "AZURE_STORAGE_SAS_TOKEN": "sas_token",
        "GOOGLE_PROJECT": "project",
        "GOOGLE_SERVICE_ACCOUNT": "token",
    }
)
"""Maps the option names of the lake's store to those of fsspec."""
_ALLOW_METADATA = "USE_INSTANCE_METADATA"
"""Gossip's own option for buckets, with or without a prefix. `logins.py` reads and removes it."""
_LAKE_RETRIES = ("MAX_RETRIES", "RETRY_TIMEOUT", "BACKOFF_CONFIG.")
"""Options of the lake's client, which the clients of scanned buckets would reject."""
_REGIONS = frozenset({"AWS_DEFAULT_REGION", "AWS_REGION"})
_TRUTH = MappingProxyType({"false": False, "true": True})
CONNECT_SECONDS = 10
READ_SECONDS = 30


def remember_login(place: Place) -> None:
    """Keep the credentials of a URL for the sources that open it later."""
    if place.login is not None or place.query != place.shown_query:
        _places[place.location] = place


def with_login(place: Place) -> Place:
    """Return the place of a target's location as it was given, with its credentials."""
    return _places.get(place.location, place)


def logins_digest(locations: Iterable[str]) -> int:
    """Return a number that changes, within this process, when the credentials of one of the targets do."""
    return hash(frozenset(map(_places.get, locations)) - {None})


def keep_identity(place: Place) -> None:
    """Identify a place by its whole URL from now on, as the state does that knows it."""
    _earlier.add(place.url)


def identity_of(place: Place) -> str:
    """Return the URL that identifies a place. It may hold secrets, and is only ever hashed."""
    if place.protocol == "sftp" and place.login is not None and "@" not in place.address.split("/")[2]:
        return place.url.replace("://", f"://{quote(place.login[0])}@", 1)  # a user name that looks like a token
    return place.url if place.url in _earlier else place.address + place.selecting


def use_options(options: Mapping[str, str]) -> None:
    """Keep the options of this run's stores, as `--storage-option` gives them."""
    _options.clear()
    _options.update(options)


def endpoint_of(place: Place) -> str:
    """Return the host and port of a custom S3 endpoint, which is part of a store's identity; else an empty string."""
    if place.protocol != "s3":
        return ""
    named = {_NAMES.get(key.upper(), key): value for key, value in _options.items()}.get("endpoint_url")
    found = named or os.environ.get("AWS_ENDPOINT_URL_S3") or os.environ.get("AWS_ENDPOINT_URL") or ""
    return urlsplit(found).netloc.rpartition("@")[2].lower()


def storage_options(place: Place, permits: int) -> dict[str, Any]:
    """Return the fsspec options for reading a place, with up to `permits` connections. They include secrets."""
    protocol = place.protocol
    found: dict[str, Any] = {}
    for key, value in _options.items():
        upper = key.upper()
        owner = next((name for prefix, name in _PREFIXES.items() if upper.startswith(prefix)), None)
        if owner not in (None, protocol) or (protocol in _PREFIXES.values() and upper.startswith(_LAKE_RETRIES)):
            continue
        if upper in _REGIONS:
            found["client_kwargs"] = {"region_name": value}
        elif upper.endswith(_ALLOW_METADATA):
            found |= {key: value} if protocol in _PREFIXES.values() else {}
        elif owner is None or upper in _NAMES:
            found[_NAMES.get(upper, key)] = _TRUTH.get(value.lower(), value)
    if protocol == "s3":
        timeouts = {"connect_timeout": CONNECT_SECONDS, "read_timeout": READ_SECONDS}
        # Gossip retries by itself, and two layers of retries would multiply.
        found["config_kwargs"] = {**timeouts, "max_pool_connections": permits, "retries": {"max_attempts": 0}}
    elif protocol in ("http", "https"):
        found.setdefault("client_kwargs", {})["timeout"] = _timeouts()
    elif protocol == "gcs":
        found.setdefault("requests_timeout", _timeouts())
    elif protocol == "sftp":
        found.setdefault("timeout", CONNECT_SECONDS)
    login = with_login(place).login
    if login is not None and protocol not in ("http", "https"):
        found |= {"username": login[0], "password": login[1]}
    return found


def _timeouts() -> Any:
    import aiohttp

    return aiohttp.ClientTimeout(total=None, sock_connect=CONNECT_SECONDS, sock_read=READ_SECONDS)
