"""Lists the repositories that an `org://` name stands for."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from functools import partial
from urllib.parse import quote, urlsplit

from gossip.connectors.hosts.api import Api, host_of
from gossip.connectors.hosts.names import PARTS, Name, parse_name
from gossip.connectors.objects.failures import ForeignError, NotThereError
from gossip.connectors.rest.connections import server_of
from gossip.connectors.rest.pages import Row
from gossip.schemas.errors import GossipError, MisuseError, PermanentError, RetryableError
from gossip.schemas.repositories import Attached, Listing, Repository
from gossip.schemas.rows import encodable
from gossip.schemas.summary import Loss

REPOSITORIES_MAX = 200_000
NOT_FOUND = "not-found"
"""The kind of the loss of a name that the host does not know."""
WEB_PAGE = re.compile(r"https?://[^/\\@\s]+/")
"""The start of a listed URL that may become a link."""
_PASSES_MAX = 3
_TEXTS = ("id", "path", "url", "web", "api", "parent_id", "visibility", "language", "unreadable")


def checked_name(text: str) -> Name:
    """Parse a name, and check its options against its kind of host. Sends no request. Raises MisuseError."""
    name = parse_name(text)
    host = host_of(name.kind)
    for option in sorted(name.filters.given):
        if option.removeprefix("not-") in host.lacks:
            raise MisuseError(f"{name.shown}: {host.title} does not list what the filter {option} needs")
    if not name.all_parts and (missing := sorted(name.parts - host.parts)):
        offered = ", ".join(part for part in PARTS if part in host.parts)
        raise MisuseError(f"{name.shown}: with={missing[0]} is not available for {host.title}, which has {offered}")
    return name


def listing_of(name: Name, parents: Mapping[str, str] = {}) -> Listing:
    """List the repositories of a name. A failure is a loss of the listing, which then has what was read before it.

    `parents` has the ids of the parents of forks that are already known, since some hosts take a request for each.
    Raises MisuseError if the name cannot be listed by such a host.
    """
    api, found, losses = Api(name), dict[str, Repository](), list[Loss]()
    try:
        _list_all(api, found)
    except MisuseError:
        raise
    except GossipError as err:
        losses.append(_not_found(api) if isinstance(err, NotThereError) and not found else _loss(name, name.shown, err))
    chosen, filtered, now = list[Repository](), list[Repository](), time.time()
    for one in found.values():
        (chosen if name.filters.passes(one, _below(api, one.path), now) else filtered).append(one)
    limited = api.access.anonymous and name.host == "github.com"  # to 60 requests an hour
    if len(found) > 1 and name.parts & {"code", "pull-refs"} and not limited:
        chosen = [_with_parent(api, one, parents) for one in chosen]
    attached = _attached(api, chosen, losses) if found or not losses else []
    return Listing(
        name.shown, name.host, tuple(chosen), tuple(filtered), tuple(attached), tuple(losses), api.access.anonymous
    )


def _list_all(api: Api, found: dict[str, Repository]) -> None:
    """Add the repositories to `found`. A change between two pages shifts the later ones, so they are listed again."""
    for _ in range(_PASSES_MAX):
        ids, totals = set[str](), list[int]()
        for page in api.host.repositories(api):
            totals += [] if page.total is None else [page.total]
            for one in map(partial(repository_of, api.name), page.rows):
                found[one.id] = one
                ids.add(one.id)
            if len(found) > REPOSITORIES_MAX:
                raise PermanentError(f"it has more than {REPOSITORIES_MAX:,} repositories; name its parts one by one")
        if len(ids) >= max(totals, default=0) and totals == sorted(totals):
            for deleted in found.keys() - ids:
                del found[deleted]
            return
    if len(found) < max(totals):
        raise RetryableError(
            f"the server counts {max(totals):,} repositories and lists {len(found):,}; the login may not see the others"
        )


def repository_of(name: Name, row: Row) -> Repository:
    """Convert the fields that a host gives. Raises PermanentError."""
    texts: Row = {key: "" if row.get(key) is None else encodable(str(row[key])) for key in _TEXTS}
    if not (texts["id"] and texts["path"]):
        raise PermanentError(f"{name.shown}: the server lists a repository without an id or a name; check its kind")
    try:
        texts["url"] = clone_url(name, texts["url"])
    except PermanentError as err:
        texts["url"], texts["unreadable"] = f"{name.web}/{quote(texts['path'])}", texts["unreadable"] or str(err)
    texts["web"] = texts["web"] if WEB_PAGE.match(texts["web"]) else ""
    topics, size = row.get("topics"), row.get("size")
    return Repository(
        **texts,
        fork=bool(row.get("fork") or texts["parent_id"]),
        archived=bool(row.get("archived")),
        topics=tuple(encodable(str(one)) for one in topics) if isinstance(topics, list) else (),
        size=size if isinstance(size, int) else None,
        created=unix_time(row.get("created")),
        pushed=unix_time(row.get("pushed")),
        empty=bool(row.get("empty")),
        wiki=row.get("wiki") is not False,
    )


def clone_url(name: Name, url: str, part: str = "code") -> str:
    """Return a listed URL without its user. Raises PermanentError if it is on another server, which gets no login."""
    try:
        server = server_of(url)
    except ForeignError:
        raise PermanentError("the server lists no HTTP URL to clone it from") from None
    own = server_of(name.web)
    gists = (name.kind, part) == ("github", "snippets") and server == own._replace(host=f"gist.{own.host}")
    if server != own and not gists:
        raise PermanentError(f"its URL is on another server, {server.scheme}://{server.name}; scan it by that URL")
    return f"{server.scheme}://{server.name}" + quote(urlsplit(url).path, safe="/%!$&'()*+,;=:")


def unix_time(value: object) -> float | None:
    """Return the Unix time of a time in ISO form, or None."""
    try:
        moment = datetime.fromisoformat(str(value))
        # Hosts write the first or the last year for a time that they do not know.
        return moment.replace(tzinfo=moment.tzinfo or UTC).timestamp() if 1970 < moment.year < 9999 else None
    except (ValueError, OverflowError):
        return None


def _below(api: Api, path: str) -> str:
    """Return the path of a repository below the name. Components are counted, as the owner may have been renamed."""
    prefix = api.host.prefix(api.name)
    return path.split("/", prefix.count("/") + 1)[-1] if prefix else path


def _with_parent(api: Api, one: Repository, parents: Mapping[str, str]) -> Repository:
    if one.fork and not (one.parent_id or one.unreadable):
        with suppress(GossipError):  # without its parent, the fork is scanned in full
            return one._replace(parent_id=str(parents.get(one.id) or api.host.by_id(api, one).get("parent_id") or ""))
    return one


def _attached(api: Api, repositories: list[Repository], losses: list[Loss]) -> list[Attached]:
    """Return the chosen wikis and snippets, and add those that cannot be listed to `losses`."""
    name, found = api.name, list[Attached]()

    def add(where: str, listed: Callable[[], Iterable[Attached]]) -> None:
        try:
            found.extend(one._replace(url=clone_url(name, one.url, one.kind)) for one in listed())
        except GossipError as err:
            losses.append(_loss(name, where, err))

    for part in sorted(name.parts.intersection(api.host.owned)):
        add(f"{name.shown} ({part})", partial(api.host.owned[part], api))
    for part in sorted(name.parts.intersection(api.host.attached)):
        for one in repositories:
            if not one.unreadable:
                add(f"{one.url} ({part})", partial(api.host.attached[part], api, one))
    return found


def _loss(name: Name, where: str, err: GossipError) -> Loss:
    return Loss("unreadable", where, str(err).removeprefix(str(GossipError(f"{name.shown}: "))))


def _not_found(api: Api) -> Loss:
    hidden = f"it needs a login; {api.access.advice}" if api.access.anonymous else "the login may not see it"
    return Loss(NOT_FOUND, api.name.shown, f"{api.host.title} has nothing of that name here, or {hidden}")
