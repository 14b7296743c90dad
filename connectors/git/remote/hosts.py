"""Recognises the kinds of Git hosts, and the different URLs that such a host accepts for one repository."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator
from types import MappingProxyType
from urllib.parse import unquote

from gossip.connectors.git.remote.urls import DEFAULT_PORTS, Remote, parse_remote
from gossip.schemas import lazy
from gossip.schemas.errors import MisuseError

PUBLIC = lazy.regex(r"(?:(?:alt)?ssh\.|www\.)?(github\.com|gitlab\.com|bitbucket\.org|codeberg\.org)(?:[-_][\w-]+)?")
"""A public host, also under its name for port 443, or under an SSH alias such as `github.com-work`."""
HOST = lazy.regex(r"([a-z0-9._-]+|\[[0-9a-f:]+\])(?::(\d+))?")

_KINDS = MappingProxyType(
    {name: name for name in ("github", "gitlab", "gitea", "bitbucket")}
    | {"ghe": "github", "forgejo": "gitea", "codeberg": "gitea"}
)
"""The kind of host that a word in its name implies."""
_NAMED_KINDS = MappingProxyType(_KINDS | {"azure": "azure", "other": ""})
_WORD = lazy.regex(r"[a-z]+")
_AZURE = lazy.regex(r"(?:ssh\.)?dev\.azure\.com|[^.]+\.visualstudio\.com")
_TENANT = lazy.regex(r"[a-z0-9-]+\.(ghe|visualstudio)\.com")
"""A customer's host at GitHub or Azure DevOps. Deeper names, such as those of tunnels, may lead to anybody's server."""
_PORT = lazy.regex(r"^([^/]*):\d+/")
_RESPELLINGS = MappingProxyType(
    {
        # Legacy hosts include the organisation; a repository named after its project may omit the project.
        "azure": (
            (lazy.regex(r"^(?:ssh\.dev\.azure|vs-ssh\.visualstudio)\.com/v3/"), "dev.azure.com/"),
            (lazy.regex(r"^([^./]+)\.visualstudio\.com/"), r"dev.azure.com/\1/"),
            (lazy.regex(r"^(dev\.azure\.com/[^/]+)/defaultcollection/"), r"\1/"),
            (lazy.regex(r"/_(?:git|ssh)/(?:_full/|_optimized/)?"), "/"),
            (lazy.regex(r"^(dev\.azure\.com/[^/]+)/([^/]+)$"), r"\1/\2/\2"),
        ),
        # Data Center: web pages, and HTTP URLs, which unlike SSH URLs may have a context path.
        "bitbucket": (
            (lazy.regex(r"/(?:[^/]+/)?projects/([^/]+)/repos/([^/]+)(?:/browse)?$"), r"/\1/\2"),
            (lazy.regex(r"/(?:[^/]+/)?users/([^/]+)/repos/([^/]+)(?:/browse)?$"), r"/~\1/\2"),
            (lazy.regex(r"/(?:[^/]+/)?scm/([^/]+/[^/]+)$"), r"/\1"),
        ),
    }
)


def origin_remote(url: str) -> Remote | None:
    """Parse the URL of a clone's origin, or return None if it is not a URL."""
    try:
        return parse_remote(url.replace(" ", "%20"))  # Azure DevOps allows spaces in names
    except MisuseError:
        return None


def repository_key(url: str) -> str:
    """Return a key that is equal for the URLs that a host treats alike, or "" if the kind of the host is unknown.

    Raises MisuseError if GOSSIP_GIT_HOSTS is invalid.

    >>> repository_key("ssh://git@gitlab.example.org:2222/Team/App.git"), repository_key("git@example.org:Team/App")
    ('gitlab.example.org/team/app', '')
    """
    remote = origin_remote(url)
    host = HOST.fullmatch(remote.host) if remote else None
    # Keys are stored, and a path with one of these characters may hold a part of a login.
    if remote is None or host is None or any(mark in remote.path for mark in "?#@"):
        return ""
    name, port = host[1], host[2] or ""
    named = {its_port: kind for its_name, its_port, kind in _named() if its_name == name}
    if remote.scheme not in {"http", "https"}:
        if len(named) > 1:
            return ""  # the host runs several servers, and nothing says which of them has this port
        port = next(iter(named), "")
    kind = named.get(port, named.get("", "azure" if _AZURE.fullmatch(name) else kind_by_name(name)))
    if not kind:
        return ""
    if public := PUBLIC.fullmatch(name):
        name = public[1]
    path = unquote(remote.path, errors="surrogateescape").lower().strip("/").removesuffix(".git")
    return _respelled(f"{name}{port and ':'}{port}/{path}", (kind,))


def one_spelling(identity: str) -> str:
    """Reduce a URL from `normal_url` to host/owner/name, whatever the kind of its host.

    Different repositories can collide, so use it only where that costs no more than an extra poll.

    >>> one_spelling("ada.visualstudio.com/DefaultCollection/My%20Project/_git/App")
    'dev.azure.com/ada/my project/app'
    >>> one_spelling("example.org/bitbucket/scm/KEY/app"), one_spelling("example.org:7999/key/app")
    ('example.org/key/app', 'example.org/key/app')
    """
    return _respelled(_PORT.sub(r"\1/", unquote(identity).lower()).replace("/defaultcollection/", "/", 1), _RESPELLINGS)


def _respelled(text: str, kinds: Iterable[str]) -> str:
    for kind in kinds:
        for pattern, replacement in _RESPELLINGS.get(kind, ()):
            text = pattern.sub(replacement, text, count=1)
    return text


def kind_by_name(name: str) -> str:
    """Return the kind that a word in the name of a host implies, or an empty string."""
    return next((_KINDS[word] for word in _WORD.findall(name) if word in _KINDS), "")


def stated_kind(host: str) -> str:
    """Return the kind that the environment gives a host with its port, or an empty string. Raises MisuseError."""
    found = HOST.fullmatch(host)
    kinds = {port: kind for name, port, kind in _named() if found and name == found[1]}
    return kinds.get(_name_and_port(host)[1], kinds.get("", ""))


def hosted_kind(name: str) -> str:
    """Return `github` or `azure` for the name of a host that these services run, and otherwise an empty string."""
    if tenant := _TENANT.fullmatch(name):
        return "github" if tenant[1] == "ghe" else "azure"
    return {"github.com": "github", "dev.azure.com": "azure"}.get(name, "")


def named_hosts() -> dict[str, str]:
    """Return the kinds of the hosts that GOSSIP_GIT_HOSTS or a CI job names, without ports. Raises MisuseError."""
    return {name: kind for name, _, kind in _named() if name}


def _named() -> Iterator[tuple[str, str, str]]:
    """Yield the name, the HTTP port and the kind of each host that the environment names."""
    if url := os.environ.get("GITHUB_SERVER_URL"):
        gitea = os.environ.get("GITEA_ACTIONS") or os.environ.get("FORGEJO_ACTIONS")
        yield *_name_and_port(url), "gitea" if gitea else "github"
    if url := os.environ.get("CI_SERVER_URL"):
        yield *_name_and_port(url), "gitlab"
    for entry in os.environ.get("GOSSIP_GIT_HOSTS", "").lower().replace(",", " ").split():
        host, _, kind = entry.partition("=")
        name, port = _name_and_port(host)
        if not name or kind not in _NAMED_KINDS:
            raise MisuseError(
                "GOSSIP_GIT_HOSTS: write HOST=KIND for each host, such as git.example.org=gitlab; KIND is github, "
                "gitlab, gitea, bitbucket, azure or other"
            )
        yield name, port, _NAMED_KINDS[kind]


def _name_and_port(address: str) -> tuple[str, str]:
    """Split a host or a URL. The name is empty if there is none, and the port if it is a default one."""
    found = HOST.fullmatch(address.lower().rpartition("://")[2].partition("/")[0].rpartition("@")[2])
    if found is None:
        return "", ""
    return found[1], "" if found[2] in (None, *map(str, DEFAULT_PORTS.values())) else found[2]
