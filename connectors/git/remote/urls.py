"""Recognising, parsing and normalising the URLs of remote repositories.

>>> remote = parse_remote("https://bot:word@Example.org:443/team/app.git")
>>> remote.url, remote.identity, remote.login
('https://example.org/team/app.git', 'example.org/team/app', Login(user='bot', password='word'))
"""

from __future__ import annotations

import os
import re
from dataclasses import dataclass, field, replace
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.git.identity import KNOWN_AS, kept_identity
from gossip.schemas import lazy
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from gossip.schemas.units import Target

DEFAULT_PORTS = MappingProxyType({"file": 0, "git": 9418, "http": 80, "https": 443, "ssh": 22})
"""The URL schemes of Git repositories, with their default ports."""

SERVER = "server"
"""The option of an organisation's member that has the kind and the root of its server, such as `gitlab/git`."""
URL_CHARS_MAX = 4096
FORGES = frozenset({"bitbucket.org", "codeberg.org", "gitea.com", "github.com", "gitlab.com"})
"""Hosts on which every path of one or two components is a repository, even if it looks like a file name."""
_GIT_OVER = lazy.regex(r"git\+(?=[a-z]+://)", re.IGNORECASE)
"""The prefix `git+`, which marks an HTTP URL as a repository even if it looks like a file or an index page."""
_FILE_NAME = lazy.regex(r"/|[^/]*\.[a-z0-9]{1,10}", re.IGNORECASE)
_URL = lazy.regex(r"([a-z][a-z0-9+.-]*)://(?:([^/]*)@)?([^/]*)(.*)", re.IGNORECASE | re.DOTALL)
_SCP_LIKE = lazy.regex(r"(?:([^/@:]+)@)?(\[[^\]/]+\]|[^/:@\[]+):(?!//)(.*)", re.DOTALL)
_HOST = lazy.regex(r"(\[[0-9a-z:.%]+\]|[^:\[\]]*)(?::(\d{0,9}))?", re.IGNORECASE)
_UNPRINTABLE = lazy.regex(r"[\x00-\x20\x7f]")


class Login(NamedTuple):
    """A user name with a password or token. Never stored or shown."""

    user: str
    password: str

    def basic(self) -> str:
        """Return the value of the header `Authorization` that Git sends."""
        from base64 import b64encode

        return f"Basic {b64encode(':'.join(self).encode('utf-8', 'surrogateescape')).decode()}"


@dataclass(frozen=True, slots=True)
class Remote:
    """A repository on another machine."""

    url: str
    """The URL to connect to. It has no password, and a user name only for SSH, where that is not a secret."""
    scheme: str
    host: str
    """The host in lower case, with its port unless that is the default. Empty for `file`."""
    path: str
    user: str = ""
    """The SSH user; empty for other schemes."""
    login: Login | None = field(default=None, repr=False)
    """The login that was part of the URL."""
    known_as: str = field(default="", repr=False)
    """The identity that a state has for the repository, which may be that of another URL."""
    kind: str = field(default="", repr=False)
    """The kind of its host, if it is a member of an organisation. It decides which tokens the host gets."""
    root: str = field(default="", repr=False)
    """The path below which that host's server lies, such as `/git`."""

    def of(self, target: Target) -> Remote:
        """This remote on its target's server, with the identity, and so the mirror, that a state has given it."""
        remote = self.on(target.option(SERVER))
        if not target.option(KNOWN_AS):
            return remote
        kept = kept_identity(target, self.identity.encode("utf-8", "surrogateescape"))
        return replace(remote, known_as=kept.decode("utf-8", "surrogateescape"))

    def on(self, server: str) -> Remote:
        """This remote with the kind and the root that a value of the option `SERVER` gives, unless that is empty."""
        kind, slash, root = server.partition("/")
        return replace(self, kind=kind, root=slash + root) if server else self

    @property
    def identity(self) -> str:
        """`host/path`, which identifies the repository in every clone and over any protocol."""
        return self.known_as or normal_url(self.url)

    @property
    def name(self) -> str:
        """The URL for display, without a user name."""
        return self.url.replace(f"{self.user}@", "", 1) if self.user else self.url


def is_remote(text: str) -> bool:
    """Whether a target names a remote repository, by URL or as `user@host:path`. An existing local path never does."""
    if os.path.lexists(text):
        return False
    found = _URL.fullmatch(text)
    if found:
        scheme = found[1].lower()
        if scheme in ("http", "https"):
            return not _is_web(found[3].lower(), found[4])
        return scheme.removeprefix("git+") in DEFAULT_PORTS
    scp = _SCP_LIKE.fullmatch(text)
    return scp is not None and bool(scp[3]) and (scp[1] is not None or "." in scp[2].strip("."))


def _is_web(host: str, path: str) -> bool:
    """Whether a URL of a web server names a file, or an index of files, rather than a repository.

    >>> [_is_web("example.org", path) for path in ("/t/a", "/t/a.git", "/dump.sql", "/dumps/", "/a?raw=1")]
    [False, False, True, True, True]
    >>> _is_web("github.com", "/mrdoob/three.js"), _is_web("github.com", "/a/b/raw/main/x.txt")
    (False, True)
    """
    plain = path.partition("?")[0].partition("#")[0]
    if (
        plain.rstrip("/").endswith(".git")
        or not plain
        or (path == plain and plain.rstrip("/").rpartition("/")[0].endswith("/_git"))  # Azure DevOps
        or (host.partition(":")[0] in FORGES and plain.strip("/").count("/") <= 1)
    ):
        return False
    return "?" in path or plain.endswith("/") or _FILE_NAME.fullmatch(plain.rpartition("/")[2]) is not None


def parse_remote(text: str) -> Remote:
    """Parse a target's URL. Raises MisuseError, whose message omits anything before an `@`."""
    from urllib.parse import unquote

    text = _without_over(text)
    shown = text.rpartition("@")[2][:200]
    if _UNPRINTABLE.search(text) or len(text) > URL_CHARS_MAX:
        raise MisuseError(f"a URL with white space or control characters in it, or over {URL_CHARS_MAX} characters")
    found = _URL.fullmatch(text)
    if found is None:
        scp = _SCP_LIKE.fullmatch(text)
        if scp is None or not scp[3]:
            raise MisuseError(f"{shown}: not a URL of a Git repository")
        user = scp[1] or "git"
        host = scp[2].lower()
        # Not converted to ssh://, where the path would be absolute instead of relative to the user's home.
        return Remote(f"{user}@{host}:{scp[3]}", "ssh", host, scp[3], user)
    scheme = found[1].lower()
    if scheme not in DEFAULT_PORTS:
        raise MisuseError(f"{shown}: Git is not spoken over {scheme}; use one of {', '.join(sorted(DEFAULT_PORTS))}")
    if scheme == "file":
        return Remote(f"file://{found[4]}", scheme, "", unquote(found[4]))
    host = _normal_host(found[3], DEFAULT_PORTS[scheme])
    if host is None or not found[4].strip("/"):
        raise MisuseError(f"{shown}: a URL needs a host and a path, as https://example.org/team/app.git")
    user, _, password = (found[2] or "").partition(":")
    if scheme == "ssh":
        user = unquote(user) or "git"
        return Remote(f"ssh://{user}@{host}{found[4]}", scheme, host, found[4], user)
    login = Login(unquote(user), unquote(password)) if found[2] else None
    return Remote(f"{scheme}://{host}{found[4]}", scheme, host, found[4], login=login)


def organisation_advice(url: str) -> str:
    """Say what to write instead of the URL of an organisation at a public host. Empty for any other URL.

    >>> organisation_advice("https://github.com/acme/"), organisation_advice("https://github.com/acme/app")
    ('not a repository; for all repositories of an organisation, write org://github.com/acme', '')
    """
    host, _, path = normal_url(url).removeprefix("www.").partition("/")
    owner = path.removeprefix("orgs/") if host == "github.com" else path
    if host not in {*FORGES, "dev.azure.com"} or not re.fullmatch(r"[\w.-]+", owner) or not is_remote(url):
        return ""
    return f"not a repository; for all repositories of an organisation, write org://{host}/{owner}"


def _without_over(text: str) -> str:
    over = _GIT_OVER.match(text)
    return text[over.end() :] if over else text


def _normal_host(text: str, default_port: int) -> str | None:
    """The host in lower case, with its port unless that is the default; None if there is no valid host."""
    found = _HOST.fullmatch(text)
    if found is None or not found[1]:
        return None
    port = found[2] if found[2] and int(found[2]) != default_port else ""
    return found[1].lower() + (f":{int(port)}" if port else "")


def normal_url(url: str) -> str:
    """host/path of a remote's URL: one form for https, ssh and scp-like spellings, without credentials.

    >>> normal_url("git@Example.org:team/app.git"), normal_url("https://bot:pw@example.org:443/team/app/")
    ('example.org/team/app', 'example.org/team/app')
    """
    from urllib.parse import unquote

    found = _URL.fullmatch(_without_over(url))
    if found and found[1].lower() != "file":
        host = _normal_host(found[3], DEFAULT_PORTS.get(found[1].lower(), 0)) or found[3].lower()
        path = found[4]
    else:
        scp = _SCP_LIKE.fullmatch(url)
        if found or not scp:
            path = unquote(found[4]) if found else url
            return os.path.realpath(path).removesuffix("/").removesuffix(".git")
        host, path = scp[2].lower(), scp[3]
    return f"{host}/{path.strip('/').removesuffix('.git')}"
