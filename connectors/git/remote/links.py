"""Links from findings to their lines on the web pages of a Git host. They are built without any request."""

from __future__ import annotations

import os
import re
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple
from urllib.parse import quote

from gossip.connectors.disk.presence import raw_paths
from gossip.connectors.git.refs.selection import OPTION_ATTACHED
from gossip.connectors.git.remote.hosts import HOST, PUBLIC, kind_by_name, named_hosts, origin_remote
from gossip.connectors.git.remote.urls import SERVER, Remote
from gossip.schemas.git_messages import is_message

if TYPE_CHECKING:
    from gossip.schemas.finding import Finding
    from gossip.schemas.units import Target

OPTION_WEB = "web"
"""The target option with the URL of the page of a wiki or a snippet."""


class _Routes(NamedTuple):
    """The templates that follow the address of a repository."""

    commit: str
    file: str
    line: str
    source: str = ""
    """The query that shows the lines of a file that the host would otherwise render."""


_ROUTES = MappingProxyType(
    {
        "github": _Routes("/commit/{commit}", "/blob/{commit}/{path}", "#L{line}", "?plain=1"),
        "gitlab": _Routes("/-/commit/{commit}", "/-/blob/{commit}/{path}", "#L{line}", "?plain=1"),
        "gitea": _Routes("/commit/{commit}", "/src/commit/{commit}/{path}", "#L{line}", "?display=source"),
        "bitbucket": _Routes("/commits/{commit}", "/src/{commit}/{path}", "#lines-{line}"),
        "bitbucket-server": _Routes("/commits/{commit}", "/browse/{path}?at={commit}", "#{line}"),
        "azure": _Routes(
            "/commit/{commit}",
            "?path=/{path}&version=GC{commit}",
            "&line={line}&lineEnd={next}&lineStartColumn=1&lineEndColumn=1&_a=contents",
        ),
    }
)
_ATTACHED_ROUTES = MappingProxyType(
    {
        ("github", "wiki"): _Routes("/_compare/{commit}", "/{title}/{commit}", ""),
        ("gitlab", "wiki"): _Routes("/pages", "/{page}?version_id={commit}", ""),
        ("gitea", "wiki"): _Routes("/commit/{commit}", "/commit/{commit}", ""),  # it shows no old version of a page
        ("github", "snippets"): _Routes("/{commit}", "/{commit}#file-{anchor}", "-L{line}"),
    }
)
_FRONT_PAGE = _Routes("", "", "")
_RENDERED = frozenset(
    "adoc asc asciidoc csv ipynb markdown md mdown mdx mediawiki mkd org pod rdoc rst svg textile tsv wiki".split()
)
_BITBUCKET_SSH_PORT = "7999"
_AZURE_SSH = frozenset({"ssh.dev.azure.com", "vs-ssh.visualstudio.com"})


class Links(NamedTuple):
    """Builds the links of one repository."""

    base: str
    routes: _Routes

    @property
    def kind(self) -> str:
        """The kind of the host, such as `gitlab`."""
        return next((kind for kind, routes in _ROUTES.items() if routes == self.routes), "")

    def of(self, finding: Finding) -> str:
        """Return the link to a finding in its commit, or an empty string if the host has no page for it."""
        message = is_message(finding.path)
        if not finding.commit or finding.unreachable or (message and finding.path.startswith("<tag ")):
            return ""
        routes = self.routes
        *_, path = raw_paths(finding.path)
        # A crafted tree can have `..` in a path, which a browser would follow to another page of the host.
        route = routes.commit if message or not path or b".." in path.split(b"/") else routes.file
        if "{title}" in route and finding.path.rpartition(".")[2].lower() not in _RENDERED:
            route = routes.commit  # this file of a wiki is no page
        if route == routes.file and finding.end > finding.start and not finding.container_path:
            route += (routes.source if finding.path.rpartition(".")[2].lower() in _RENDERED else "") + routes.line
        page = quote(os.path.splitext(path)[0])
        return self.base + route.format(
            commit=finding.commit,
            path=quote(path),
            line=finding.line,
            next=finding.line + 1,
            page=page,
            title=page.rpartition("/")[2],
            anchor=re.sub(rb"\W+", b"-", path.lower()).strip(b"-").decode(),
        )


def links_for(target: Target, url: str) -> Links | None:
    """Return the links of a target whose origin is at `url`, using what the listing of its organisation has said."""
    kind, attached = target.option(SERVER).partition("/")[0], target.option(OPTION_ATTACHED)
    if not attached or kind == "azure":  # its wikis have the pages of a repository too
        return links_of(url, kind)
    web = quote(target.option(OPTION_WEB), safe="%/:?&=[]", errors="replace")
    return Links(web, _ATTACHED_ROUTES.get((kind, attached), _FRONT_PAGE)) if re.match("https?://", web) else None


def links_of(url: str, kind: str = "") -> Links | None:
    """Return the links of the repository at a remote's URL, or None if the kind of its host is unknown.

    >>> links_of("git@gitlab.example.org:team/app.git").base
    'https://gitlab.example.org/team/app'
    """
    remote = origin_remote(url)
    if remote is None:
        return None
    # A query may hold a token, and an `@` in the path is the end of a password with a slash in it.
    path, host = remote.path.partition("?")[0].partition("#")[0], HOST.fullmatch(remote.host)
    if host is None or "@" in remote.path:
        return None
    parts = quote(os.fsencode(path), safe="/%").strip("/").removesuffix(".git").split("/")
    site = _site(remote, host[1])
    cloud = kind == "bitbucket" or site == "https://bitbucket.org"
    kind = kind.removesuffix("-dc") or _kind(host[1], host[2], parts)
    if host[1] == "gist.github.com" or (parts[-1].endswith(".wiki") and kind in {"github", "gitlab", "gitea"}):
        return None  # gists and wikis have no such pages
    if host[1] in _AZURE_SSH and parts[0] == "v3":
        site, parts = "https://dev.azure.com", [*parts[1:-1], "_git", parts[-1]]
    elif host[1] in _AZURE_SSH:
        return None  # the older form has the organisation only as its user name, and no login goes into a link
    elif kind == "bitbucket" and not cloud and len(parts) > 1:
        *context, owner, name = parts
        owners = ("users", owner[1:]) if owner.startswith("~") else ("projects", owner.upper())
        kind, parts = (
            "bitbucket-server",
            [*(context[:-1] if context[-1:] == ["scm"] else context), *owners, "repos", name],
        )
    return Links("/".join((site, *parts)), _ROUTES[kind]) if kind and site else None


def _site(remote: Remote, name: str) -> str:
    """Return the address of a host's web pages. An SSH host without a dot is an alias that no browser knows."""
    if public := PUBLIC.fullmatch(name):
        return f"https://{public[1]}"
    if remote.scheme in {"http", "https"}:
        return f"{remote.scheme}://{remote.host}"
    return f"https://{name}" if "." in name else ""


def _kind(name: str, port: str | None, parts: list[str]) -> str:
    if (kind := named_hosts().get(name)) is not None:
        return kind
    if name in _AZURE_SSH or ("_git" in parts[:-1] and not PUBLIC.fullmatch(name)):
        return "azure"
    otherwise = "bitbucket" if port == _BITBUCKET_SSH_PORT or parts[-3:-2] == ["scm"] else ""
    return kind_by_name(name) or otherwise
