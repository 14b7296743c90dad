"""Recognises and parses object URLs, and separates the credentials that some of them carry.

>>> place = parse_url("s3a://Logs/2026//app/")
>>> place.url, place.protocol, place.login
('s3://Logs/2026//app/', 's3', None)
>>> parse_url("sftp://ada:word@example.org/srv").shown
'sftp://ada@example.org/srv'
"""

from __future__ import annotations

import os
import re
from dataclasses import dataclass, field
from types import MappingProxyType
from urllib.parse import quote, unquote

from gossip.connectors.git.remote.urls import is_remote
from gossip.schemas.credentials import without_credentials
from gossip.schemas.errors import MisuseError

URL_CHARS_MAX = 4096
_URL = re.compile(r"([a-z][a-z0-9+.-]*)://(?:([^/@]*)@)?(.*)", re.IGNORECASE | re.DOTALL)
_ALIASES = MappingProxyType(
    {"abfss": "abfs", "adl": "abfs", "az": "abfs", "gs": "gcs", "s3a": "s3", "s3n": "s3", "ssh": "sftp"}
)
"""Maps protocol aliases to one name, so that a place has one identity."""
_SHOWN = MappingProxyType({"abfs": "az", "gcs": "gs"})
"""The usual spellings of protocols, used in findings and messages."""
EXTRAS = MappingProxyType(
    {
        "abfs": "azure",
        "ftp": "http",
        "gcs": "gcs",
        "github": "github",
        "http": "http",
        "https": "http",
        "s3": "s3",
        "sftp": "sftp",
    }
)
"""The package extra that installs each protocol's library."""
_NO_STORES = frozenset(
    {"asynclocal", "blockcache", "cached", "data", "dir", "file", "filecache", "generic", "git", "hg", "local"}
    | {"reference", "simplecache"}
)
"""fsspec protocols that are wrappers or local, and so do not name a store."""
_LOGINS = frozenset({"ftp", "http", "https", "sftp", "smb", "webdav"})
"""Protocols in whose URLs the text before an `@` is a user name."""
_CONTROL = re.compile(r"[\x00-\x1f\x7f]")


@dataclass(frozen=True, slots=True)
class Place:
    """A parsed object URL."""

    url: str
    """The URL for fsspec: without credentials, and with the canonical protocol name."""
    protocol: str
    """The protocol; in a chain the outermost one, such as `zip` in `zip://*::s3://bucket/x.zip`."""
    shown: str
    """The URL as findings and messages show it."""
    login: tuple[str, str] | None = field(default=None, repr=False)
    """User and password that the URL carried."""


def is_objects(text: str) -> bool:
    """Whether a target is an object URL: a URL that is neither a Git remote nor an existing path."""
    return _URL.fullmatch(text) is not None and not os.path.lexists(text) and not is_remote(text)


def parse_url(text: str) -> Place:
    """Parse an object URL. Raises MisuseError, whose message holds no credentials."""
    outer, chained, inner = text.partition("::")
    found = _URL.fullmatch(outer)
    if found is None or _CONTROL.search(text) or len(text) > URL_CHARS_MAX:
        raise MisuseError(f"{without_credentials(text)[:200]!r}: not a URL of objects, such as s3://bucket/prefix")
    protocol = _ALIASES.get(found[1].lower(), found[1].lower())
    before, rest = found[2], found[3]
    shown = _SHOWN.get(protocol, protocol)
    if chained:
        # Credentials inside a chain would have to be passed to another protocol; storage options do that.
        if without_credentials(inner) != inner:
            raise MisuseError(f"{without_credentials(text)}: no login fits into a chain; use --storage-option")
        return Place(f"{protocol}://{rest}::{inner}", protocol, f"{shown}://{rest}::{inner}")
    if before is None:
        return Place(f"{protocol}://{rest}", protocol, f"{shown}://{rest}")
    if protocol not in _LOGINS:
        if protocol == "s3" or (":" in before and protocol not in ("abfs", "github")):
            raise MisuseError(f"{shown}://{rest}: no login fits into its URL; use the environment or --storage-option")
        return Place(f"{protocol}://{before}@{rest}", protocol, f"{shown}://{before}@{rest}")
    user, _, password = before.partition(":")
    login = unquote(user), unquote(password)
    if protocol == "sftp":  # the user name is not secret, and identifies whose files these are
        name = f"{protocol}://{quote(login[0])}@{rest}"
        return Place(name, protocol, name, login if password else None)
    return Place(f"{protocol}://{rest}", protocol, f"{shown}://{rest}", login)


def check_protocol(place: Place) -> None:
    """Raise MisuseError, with installation advice, if no installed library reads the place's protocols."""
    from fsspec import get_filesystem_class

    names = [place.protocol]
    names += [part.partition("://")[0].lower() for part in place.url.split("::")[1:] if "://" in part]
    for name in names:
        try:
            if name in _NO_STORES:
                raise ValueError
            get_filesystem_class(name)
        except ImportError as err:
            extra = EXTRAS.get(_ALIASES.get(name, name))
            how = f"pip install 'gossip-scan[{extra}]'" if extra else f"install what fsspec needs for it: {err}"
            raise MisuseError(f"{place.shown}: the library that reads {name}:// is not installed; {how}") from err
        except ValueError as err:
            raise MisuseError(
                f"{place.shown}: nothing here reads {name}://; use a path, a Git URL, s3://, gs://, az://, https://, "
                "sftp://, github://, or install a connector (docs/use/connectors.md)"
            ) from err
