"""The description of a kind of Git host, and the API of one such host."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from importlib import import_module
from typing import Any

from gossip.connectors.git.remote.urls import Login
from gossip.connectors.hosts.access import HostAccess, bearer
from gossip.connectors.hosts.names import Name
from gossip.connectors.objects.failures import DeniedError
from gossip.connectors.rest.client import Client, Limit, usual_limit
from gossip.connectors.rest.pages import Page, Pages, Row, pages_of, rows_of
from gossip.schemas.repositories import Attached, Repository

SHA256_REASON = "it has SHA-256 object ids, which cannot be fetched; clone it with Git, and scan the clone"


@dataclass(frozen=True)
class Content(Pages):
    """A list of things that belong to a repository and are not in Git, such as issues or the files of releases.

    Templates are filled with the repository's `api`, `web`, `path` and `repository_id`, with `since` (a time in ISO
    form), and with the fields of the item and of the items above it. These fields have a meaning:

    - `title` and `text` are scanned, and `link`, `author` and `date` describe a finding.
    - `updated` changes whenever a list below the item changes. Without it, those lists are read every time.
    - `version`, `size` and `expired` describe a download.
    - `skip`, if true, leaves out the item and the lists below it.

    A complete listing leaves out a parameter whose whole value is `{since}`. Only logs and artefacts can be too old.
    """

    key: str = ""
    """The template of the path of an item's findings. Without one, the item only leads to the lists below it."""
    link: str = ""
    """The template of an item's page, if it has no field `link`."""
    download: str = ""
    """The template of the URL of a file to scan."""
    accept: str = "*/*"
    each: tuple[Content, ...] = ()
    """The lists below each item."""
    newest_first: bool = False
    """Whether the items are sorted by `date`, so that the rest is not read after one that is too old."""
    within: str = ""
    """The field of the item above that holds this list, which then has no path and costs no request."""
    count: str = ""
    """The field of the item above that has the length of this list, so that an empty one costs no request."""
    derived: Callable[[Row], Row] = lambda _names: {}
    """Gives further or other fields of an item from all the names that fill its templates."""


@dataclass(frozen=True)
class Host:
    """The API of one kind of host. The fields of a repository have the names of `Repository`, and times in ISO form."""

    title: str
    base: Callable[[Name], str]
    """Gives the URL of the API."""
    repositories: Callable[[Api], Iterable[Page]]
    """Lists the repositories of a name. If it raises GossipError, the earlier pages are still used."""
    by_id: Callable[[Api, Repository], Row]
    """Requests a repository again, whatever its name is now, with its `parent_id`. Raises NotThereError."""
    authorization: Callable[[Login], str] = bearer
    limit: Limit = usual_limit
    headers: Mapping[str, str] = field(default_factory=dict)
    prefix: Callable[[Name], str] = lambda name: name.path
    """Gives the start that the `path` of all repositories of a name has."""
    lacks: tuple[str, ...] = ()
    """The filters for which the listing has no field."""
    pull_refs: tuple[str, ...] = ()
    """The patterns of the refs of pull requests."""
    attached: Mapping[str, Callable[[Api, Repository], Iterable[Attached]]] = field(default_factory=dict)
    """For the parts `wiki` and `snippets`: gives those of a repository."""
    owned: Mapping[str, Callable[[Api], Iterable[Attached]]] = field(default_factory=dict)
    """For the same parts: gives those of the organisation itself."""
    content: Mapping[str, tuple[Content, ...]] = field(default_factory=dict)
    """The lists of the parts `issues`, `pulls`, `releases`, `logs` and `artefacts`."""
    has_part: Callable[[Api, str, str], bool | None] = lambda _api, _path, _part: None
    """Tells whether the repository with an `api` path has a part, or None if that is unknown.

    If it has none, a refusal is no loss. If it has one, a list that is `absent` is a loss.
    """
    located: Callable[[Api, str], str] = lambda _api, url: url
    """Gives a signed URL for a download, if the host names that in a response and not by a redirect."""

    @property
    def parts(self) -> set[str]:
        """The values of `with` that this host has."""
        return {"code", *self.attached, *self.owned, *self.content, *(["pull-refs"] if self.pull_refs else [])}


def host_of(kind: str) -> Host:
    """Return the description of a kind of host, which is `HOST` in the module of that name."""
    host: Host = import_module(f"{__package__}.{kind.replace('-', '_')}").HOST
    return host


class Api:
    """The API that a name refers to. Safe to use from several threads. Its methods raise GossipError."""

    def __init__(self, name: Name) -> None:
        """Sends no request."""
        self.name, self.host = name, host_of(name.kind)
        base = self.host.base(name)
        self.access = HostAccess(name, self.host.authorization)
        self.client = Client(base, self.access, self.host.limit, self.host.headers)

    def pages(self, pages: Pages, **names: Any) -> Iterator[Page]:
        """Yield the pages of a list, whose path is filled with `names`."""
        return pages_of(self.client, pages, names, self.name.shown)

    def rows(self, pages: Pages, **names: Any) -> Iterator[Row]:
        """Yield the items of a list."""
        return rows_of(self.client, pages, names, self.name.shown)

    def all_rows(self, pages: Pages, key: str, **names: Any) -> Iterator[Row]:
        """Yield each item of a list without a total once. Several pages are read twice, as a deletion shifts them."""
        seen, count = set[str](), 0
        for _ in range(2):
            for page in self.pages(pages, **names):
                new = {str(row[key]): row for row in page.rows if str(row[key]) not in seen}
                seen.update(new)
                count += 1
                yield from new.values()
            if count <= 1:
                return

    @contextmanager
    def unless_turned_off(self, path: str, part: str) -> Iterator[None]:
        """Suppress a DeniedError if the repository at this path of the API has turned the part off."""
        try:
            yield
        except DeniedError:
            if self.host.has_part(self, path, part) is not False:
                raise

    def first(self, pages: Pages, **names: Any) -> Row:
        """Return the first or only item. It is empty if there is none."""
        return next(self.rows(pages, **names), {})
