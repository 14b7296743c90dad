"""Parses `org://` names: the address of an organisation's page, with options as its query.

>>> name = parse_name("org://GitHub.com/acme/?forks=no&with=code,wiki")
>>> name.kind, name.web, name.path, sorted(name.parts)
('github', 'https://github.com', 'acme', ['code', 'wiki'])
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from difflib import get_close_matches
from urllib.parse import quote, unquote

from gossip.connectors.git.remote.hosts import HOST, hosted_kind, stated_kind
from gossip.connectors.git.remote.urls import URL_CHARS_MAX, Login, parse_remote
from gossip.connectors.hosts.filters import FILTERS, Filters, age, filters_of, single
from gossip.connectors.objects.names import check_login
from gossip.schemas.errors import MisuseError

KINDS = ("github", "gitlab", "gitea", "bitbucket", "bitbucket-dc", "azure")
PARTS = ("code", "pull-refs", "wiki", "issues", "pulls", "releases", "snippets", "logs", "artefacts")
SINCE_SECONDS = 30 * 86400.0
_OPTIONS = ("kind", "root", "with", "since", *FILTERS)
_PUBLIC = {
    "github.com": "github",
    "gitlab.com": "gitlab",
    "gitea.com": "gitea",
    "codeberg.org": "gitea",
    "bitbucket.org": "bitbucket",
    "dev.azure.com": "azure",
}
_SPELLINGS = {"forgejo": "gitea", "artifacts": "artefacts", "wikis": "wiki", "gists": "snippets"}


@dataclass(frozen=True)
class Name:
    """An organisation, a group, a user or one repository at a Git host."""

    shown: str
    """The name without its login."""
    kind: str
    scheme: str
    host: str
    """The host in lower case, with its port unless that is the default."""
    root: str
    """The quoted path below which the server lies, such as `/git`; usually empty."""
    path: str
    """The unquoted path below the root, without slashes at its ends. Empty means all that the login sees."""
    filters: Filters
    parts: frozenset[str]
    """The parts to scan, from `PARTS`."""
    all_parts: bool = False
    """Whether `with=all` was given, which leaves out the parts that a host does not have."""
    since: float = SINCE_SECONDS
    """The greatest age of the logs and artefacts to scan, in seconds."""
    login: Login | None = field(default=None, repr=False)

    @property
    def web(self) -> str:
        """The URL of the server."""
        return f"{self.scheme}://{self.host}{self.root}"

    @property
    def components(self) -> list[str]:
        """The components of the path."""
        return self.path.split("/") if self.path else []


def parse_name(text: str) -> Name:
    """Parse a name that begins with `org://` or `org+http://`. Raises MisuseError, which shows no login."""
    if len(text) > URL_CHARS_MAX or not text.isprintable():
        raise MisuseError(f"an org:// name with control characters in it, or over {URL_CHARS_MAX} characters")
    check_login(text)
    prefix, _, rest = text.strip().partition("://")
    scheme = "http" if prefix.lower() == "org+http" else "https"
    place, _, query = rest.partition("?")
    authority, _, path = place.partition("/")
    found = HOST.fullmatch(authority.rpartition("@")[2].lower())
    if found is None or int(found[2] or 0) > 65535 or "@" in query:
        raise MisuseError("write an organisation as org://HOST/NAME, such as org://github.com/acme")
    server = parse_remote(f"{scheme}://{authority}/-")
    host = bare if (bare := server.host.removeprefix("www.")) in _PUBLIC else server.host
    shown = f"{'org+http' if scheme == 'http' else 'org'}://{host}/{path.strip('/')}"
    try:
        options = _options(query)
        root = single(options, "root").strip("/")
        chosen = _parts(options.get("with", ["code"]))
        return Name(
            shown=shown + (query and f"?{query}"),
            kind=_kind(host, single(options, "kind").lower()),
            scheme=scheme,
            host=host,
            root=root and f"/{quote(root)}",
            path=_path(path, root),
            filters=filters_of(options),
            parts=frozenset(PARTS) if "all" in chosen else chosen,
            all_parts="all" in chosen,
            since=SINCE_SECONDS if (since := age(options, "since")) is None else since,
            login=server.login,
        )
    except MisuseError as err:
        raise MisuseError(f"{shown}: {err}") from err


def _path(quoted: str, root: str) -> str:
    components = [one for one in unquote(quoted.partition("#")[0]).split("/") if one]
    if {".", ".."} & {*components}:
        raise MisuseError("its path must not have . or .. in it")
    if "*" in quoted:
        raise MisuseError("choose repositories with the option name, as in name=app-*")
    return f"{'/'.join(components)}/".removeprefix(f"{root}/").rstrip("/").removesuffix(".git")


def _options(query: str) -> dict[str, list[str]]:
    """Return the values of each option. `+` is no space here, so that `language=C++` works."""
    options = defaultdict(list)
    for pair in filter(None, query.split("&")):
        typed, _, value = map(unquote, pair.partition("="))
        if (key := typed.lower().replace("_", "-")) not in _OPTIONS:
            # Without a value, the text may be a misplaced token.
            raise MisuseError(_unknown("option", key if value else "without a value", _OPTIONS))
        if not value.strip():
            raise MisuseError(f"{key} needs a value (is a variable unset?)")
        options[key].append(value.strip())
    return dict(options)


def _parts(values: list[str]) -> frozenset[str]:
    parts = [_SPELLINGS.get(one, one) for one in map(str.strip, ",".join(values).lower().split(","))]
    for part in parts:
        if part not in (*PARTS, "all"):
            raise MisuseError(_unknown("part", repr(part), (*PARTS, "all")))
    return frozenset(parts)


def _kind(host: str, given: str) -> str:
    """Return the kind of a host. It is never found out by requests, which would send a login to an unknown API."""
    name = host.rpartition(":")[0] or host
    kind = _SPELLINGS.get(given, given) or _PUBLIC.get(host) or stated_kind(host) or hosted_kind(name)
    if not given and kind == "bitbucket" and host not in _PUBLIC:
        return "bitbucket-dc"
    if not kind and name == os.environ.get("CI_SERVER_HOST"):
        return "gitlab"
    if not kind and "." not in name and name == host:
        raise MisuseError(f"begin with the host, as in org://github.com/{name}; a server of your own needs ?kind=")
    if not kind:
        raise MisuseError(f"say which kind of server this is: add ?kind= with one of {', '.join(KINDS)}")
    if kind not in KINDS:
        raise MisuseError(_unknown("kind", kind, KINDS))
    return kind


def _unknown(what: str, given: str, known: Sequence[str]) -> str:
    close = get_close_matches(given, known, 1, 0.7)
    advice = f"did you mean {close[0]}?" if close else f"use one of {', '.join(known)}"
    return f"there is no {what} {given}; {advice}"
