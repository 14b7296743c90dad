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
from dataclasses import dataclass, field, replace
from types import MappingProxyType
from urllib.parse import quote, unquote

from gossip.schemas.credentials import Url, is_token, public_part, split_url, without_credentials
from gossip.schemas.errors import MisuseError
from gossip.schemas.queries import Query

URL_CHARS_MAX = 4096
_URL = re.compile(r"([a-z][a-z0-9+.-]*)://(.*)", re.IGNORECASE | re.DOTALL)
_LINK = re.compile(r"::(?=[a-z][a-z0-9+.-]*(?:://|::))", re.IGNORECASE)
_FILE_NAME = re.compile(r"(?:/raw|\.(?!(?:action|as[hp]x?|cfm|cgi|do|jsp|php|pl)\Z)[a-z0-9]{1,10})\Z", re.IGNORECASE)
"""The end of a path that names a file, and not a script that serves many."""
ARCHIVES = frozenset({"tar", "zip"})
"""Archive protocols whose file systems accept an open file."""
_ALIASES = MappingProxyType(
    {"abfss": "abfs", "adl": "abfs", "az": "abfs", "gs": "gcs", "s3a": "s3", "s3n": "s3", "ssh": "sftp"}
)
"""Maps protocol aliases to one name, so that a place has one identity."""
_SHOWN = MappingProxyType({"abfs": "az", "gcs": "gs"})
"""The usual spellings of protocols, used in findings and messages."""
LIBRARIES = MappingProxyType(
    {
        "abfs": "adlfs",
        "ftp": "aiohttp",
        "gcs": "gcsfs",
        "github": "requests",
        "http": "aiohttp",
        "https": "aiohttp",
        "s3": "s3fs",
        "sftp": "paramiko",
    }
)
"""The module that reads each protocol. An extra installs it."""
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

    address: str
    """The URL up to its query: without user and password, and with the canonical protocol name."""
    protocol: str
    """The protocol; in a chain the outermost one, such as `zip` in `zip://*::s3://bucket/x.zip`."""
    login: tuple[str, str] | None = field(default=None, repr=False)
    """User and password that the URL carried."""
    query: str = field(default="", repr=False)
    """The query and the fragment as they were given, with any signature."""
    selecting: str = field(default="", repr=False)
    """The part of `query` that selects the object. It stays the same when a link is signed again."""
    shown_query: str = ""
    """`selecting` without the values that may be secrets."""

    @property
    def url(self) -> str:
        """The URL for fsspec. It may hold a signature, so it is never shown or stored."""
        return self.address + self.query

    @property
    def location(self) -> str:
        """The URL as targets have it, without any secret."""
        return self.address + self.shown_query

    @property
    def shown(self) -> str:
        """The URL as findings and messages show it."""
        return _SHOWN.get(self.protocol, self.protocol) + self.location.removeprefix(self.protocol)

    @property
    def inner(self) -> str:
        """In a chain, the URL after the first `::`; else empty."""
        return "" if self.protocol in _LOGINS or "::" not in self.address else self.url.partition("::")[2]


def has_scheme(text: str) -> bool:
    """Whether a target has the form of a URL, and is no existing path."""
    return _URL.fullmatch(text) is not None and not os.path.lexists(text)


def parse_url(text: str, *, exact: bool = False) -> Place:
    """Parse an object URL; see `Query` for `exact`. Raises MisuseError, whose message holds no credentials."""
    found = _URL.fullmatch(text)
    if found is None or _CONTROL.search(text) or len(text) > URL_CHARS_MAX:
        shown = without_credentials(_CONTROL.sub("", text), message=True)[:200]
        raise MisuseError(f"{shown!r}: not a URL of objects, such as s3://bucket/prefix")
    protocol = _ALIASES.get(found[1].lower(), found[1].lower())
    if protocol not in _LOGINS and "::" in found[2]:
        return _chain(protocol, found[2], exact=exact)
    url = split_url(protocol, found[2])
    if protocol in _LOGINS:
        check_login(text)
    user, login = _login(protocol, url)
    names_file = _FILE_NAME.search(url.place.partition("/")[2]) is not None
    query = Query(url.query, names_file=names_file, exact=exact)
    return Place(f"{protocol}://{user}{url.place}", protocol, login, url.query, query.identity(), query.shown())


def check_login(text: str) -> None:
    """Raise MisuseError if it is not certain where the login of a URL ends, since a wrong guess would disclose it."""
    if found := _URL.fullmatch(text):
        url = split_url(found[1], found[2])
        if "/" in (url.login or ""):
            raise MisuseError(f"{found[1]}://{url.place}: in a login write / as %2F; in a path write @ as %40")
        if url.lacks_at:
            raise MisuseError(f"{found[1]}://...: its port is no number; if that is a password, put @ before the host")


def _chain(protocol: str, rest: str, *, exact: bool) -> Place:
    """Parse a chain. Its query is that of its last URL."""
    links = _LINK.split(f"{protocol}://{rest}")
    for found in filter(None, map(_URL.fullmatch, links)):
        scheme, url = found[1].lower(), split_url(found[1], found[2])
        # Credentials inside a chain would have to be passed to another protocol; storage options do that.
        if scheme not in ARCHIVES and url.login is not None and public_part(scheme, url.login) != url.login:
            raise MisuseError(f"{protocol}://{rest}: no login fits into a chain; use --storage-option")
    last = _URL.fullmatch(links[-1])
    if len(links) == 1 or last is None:
        return Place("::".join(links), protocol)
    held = parse_url(links[-1], exact=exact) if split_url(last[1], last[2]).query else Place("", "")
    return replace(held, address="::".join(links).removesuffix(held.query), protocol=protocol)


def _login(protocol: str, url: Url) -> tuple[str, tuple[str, str] | None]:
    """Return what stays before the host, with its `@`, and the user and password. Raises MisuseError."""
    if url.login is None:
        return "", None
    user, colon, password = url.login.partition(":")
    if protocol not in _LOGINS:
        unknown = protocol not in LIBRARIES and not (colon or is_token(user))
        if not unknown and public_part(protocol, url.login) != url.login:
            where = f"{_SHOWN.get(protocol, protocol)}://{url.place}"
            raise MisuseError(f"{where}: no login fits into its URL; use the environment or --storage-option")
        return f"{url.login}@", None
    login = unquote(user), unquote(password)
    if protocol == "sftp" and not is_token(user):  # the user name is not secret, and identifies whose files these are
        return f"{quote(login[0])}@", login if password else None
    return "", login


def check_protocol(place: Place) -> None:
    """Raise MisuseError, with installation advice, if no installed library reads the place's protocols."""
    from fsspec import get_filesystem_class

    names = [place.protocol]
    names += [part.partition("://")[0].lower() for part in place.inner.partition("?")[0].split("::") if "://" in part]
    for name in names:
        try:
            if name in _NO_STORES:
                raise ValueError
            get_filesystem_class(name)
        except ImportError as err:
            if library := LIBRARIES.get(_ALIASES.get(name, name)):
                from gossip.schemas.packages import missing

                raise missing(f"{place.shown}: {name}://", [library]) from err
            how = f"install what fsspec needs for it: {err}"
            raise MisuseError(f"{place.shown}: the library that reads {name}:// is not installed; {how}") from err
        except ValueError as err:
            if name.startswith("docker"):
                advice = "name a container image like oci://docker.io/alpine:3, or scan the file of `docker save`"
                raise MisuseError(f"{place.shown}: {advice}") from err
            raise MisuseError(
                f"{place.shown}: nothing here reads {name}://; use a path, a Git URL, s3://, gs://, az://, https://, "
                "sftp://, github://, or install a connector (docs/use/connectors.md)"
            ) from err
