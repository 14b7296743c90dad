"""GitHub: github.com, Enterprise Cloud at `*.ghe.com`, and Enterprise Server."""

from __future__ import annotations

import os
from collections.abc import Generator, Iterable, Iterator
from dataclasses import replace
from urllib.parse import quote

from gossip.connectors.git.remote.github_app import HEADERS, app_of, github_api, github_path, limit_of
from gossip.connectors.hosts.api import Api, Host
from gossip.connectors.hosts.github_content import CONTENT
from gossip.connectors.objects.failures import NotThereError
from gossip.connectors.rest.pages import Field, Page, Pages, Row
from gossip.schemas.errors import GossipError, MisuseError, PermanentError
from gossip.schemas.repositories import Attached, Repository

_FIELDS: dict[str, Field] = {
    **{name: name for name in ("id", "fork", "archived", "topics", "language")},
    "path": "full_name",
    "url": "clone_url",
    "web": "html_url",
    "created": "created_at",
    "pushed": "pushed_at",
    "api": lambda item: f"/repos/{quote(item['full_name'])}",
    "visibility": lambda item: item.get("visibility") or ("private" if item.get("private") else "public"),
    "size": lambda item: (item.get("size") or 0) * 1024,
    "unreadable": lambda item: "GitHub has disabled it" if item.get("disabled") else "",
    "wiki": "has_wiki",
}
_ORDER, _UNSEEN = "sort=created&direction=asc&per_page=100", (403, 404)
_COUNTS = Pages("/orgs/{owner}", {"public": "public_repos", "private": "total_private_repos"}, None, absent=_UNSEEN)
_OF_ORGANISATION = Pages("/orgs/{owner}/repos?type=all&" + _ORDER, _FIELDS, absent=(404,))
_OF_USER = Pages("/users/{owner}/repos?" + _ORDER, _FIELDS)
_OF_LOGIN = Pages("/user/repos?affiliation={+roles}&" + _ORDER, _FIELDS, absent=_UNSEEN)
_OF_INSTALLATION = Pages("/installation/repositories?per_page=100", _FIELDS, "repositories")
_ONE = Pages("/repos/{owner}/{name}", _FIELDS | {"parent_id": "parent.id"}, None)
_BY_ID = replace(_ONE, path="/repositories/{id}", absent=(404,))
_GIST = {"url": "git_pull_url", "web": "html_url", "owner": "owner.login"}
_PUBLIC_GISTS = Pages("/users/{owner}/gists?per_page=100", _GIST, absent=(404,))
_OWN_GISTS = Pages("/gists?per_page=100", _GIST, absent=_UNSEEN)


def _repositories(api: Api) -> Iterator[Page]:
    owner, name = github_path(api.name.path)
    if owner == "enterprises":
        raise MisuseError(f"{api.name.shown}: name the enterprise's organisations, or no path for all the login sees")
    if name:
        yield from api.pages(_ONE, owner=owner, name=name)
    elif owner:
        counts = api.first(_COUNTS, owner=owner)  # only an organisation's owners are told the private count
        total = sum(count for count in counts.values() if isinstance(count, int))
        exact = counts.get("public" if api.access.anonymous else "private") is not None
        if not (yield from _listed(api, _OF_ORGANISATION, total, exact=exact, owner=owner)):
            yield from _listed(api, _OF_USER, owner=owner)
            for page in () if api.access.anonymous else _private(api):
                yield Page([row for row in page.rows if row["path"].lower().startswith(f"{owner.lower()}/")], {})
    elif api.access.authorization() and api.access.is_app:
        yield from _of_installations(api)
    elif not (yield from _listed(api, _OF_LOGIN, roles="owner,collaborator,organization_member")):
        yield from _listed(api, _OF_INSTALLATION)


def _listed(
    api: Api, pages: Pages, total: int = 0, *, exact: bool = False, **names: str
) -> Generator[Page, None, bool]:
    """Yield the pages of a list, and return whether it exists."""
    marks = []
    for page in api.pages(pages, **names):
        marks.append(page.headers.get("x-github-sso", ""))
        yield page._replace(total=total)
    if len(marks) > 1 and not exact:  # no count would show that a deletion has shifted the pages
        yield from api.pages(pages, **names)
    if any(mark.startswith("partial-results") for mark in marks):
        raise PermanentError("GitHub left out the organisations whose single sign-on (SSO) the token lacks")
    return bool(marks)


def _private(api: Api) -> Iterator[Page]:
    """A user's private repositories are only in the lists of what the login itself may read."""
    if not api.access.is_app and (yield from _listed(api, _OF_LOGIN, roles="owner")):
        yield from api.pages(_OF_LOGIN, roles="collaborator")
    else:
        yield from _listed(api, replace(_OF_INSTALLATION, absent=_UNSEEN))


def _of_installations(api: Api) -> Iterator[Page]:
    failures = []
    for account in app_of(api.access.remote, os.environ).accounts():
        try:
            yield from _listed(Api(replace(api.name, path=account, shown=account)), _OF_INSTALLATION)
        except GossipError as err:
            failures.append(str(err))
    if failures:
        raise PermanentError("; ".join(failures))


def _api_for(api: Api, one: Repository) -> Api:
    """An App has another token for each account."""
    return Api(replace(api.name, path=one.path)) if not api.name.path and api.access.is_app else api


def _by_id(api: Api, one: Repository) -> Row:
    """The path by id is not in GitHub's description. The old name redirects until another repository takes it."""
    api, (owner, name) = _api_for(api, one), github_path(one.path)
    row = api.first(_BY_ID, id=one.id) or api.first(_ONE, owner=owner, name=name)
    if str(row.get("id")) != one.id:
        raise NotThereError(f"{one.url}: another repository has its name now")
    return row


def _wiki(api: Api, one: Repository) -> list[Attached]:
    """`has_wiki` only says that one may be created, and the API knows nothing else about wikis."""
    start = one.url.removesuffix(".git")
    exists = one.wiki and _api_for(api, one).access.has_repository(f"{start}.wiki.git")
    return [Attached("wiki", f"{start}.wiki.git", f"{start}/wiki", one.id)] if exists else []


def _gists(api: Api) -> Iterable[Attached]:
    owner, name = github_path(api.name.path)
    if name or (owner and api.first(_COUNTS, owner=owner)):  # repositories and organisations have none
        return []
    rows = list(api.rows(_PUBLIC_GISTS, owner=owner)) if owner else []
    if not (api.access.anonymous or api.access.is_app):  # without a user, this would list everybody's gists
        rows += (row for row in api.rows(_OWN_GISTS) if owner.lower() in ("", str(row["owner"]).lower()))
    return dict.fromkeys(Attached("snippets", str(row["url"]), row["web"] or "") for row in rows)


HOST = Host(
    title="GitHub",
    base=lambda name: github_api(name.scheme, name.host, name.root),
    repositories=_repositories,
    by_id=_by_id,
    limit=limit_of,
    headers=HEADERS,
    prefix=lambda name: github_path(name.path)[0],
    pull_refs=("refs/pull/*/head",),
    attached={"wiki": _wiki},
    owned={"snippets": _gists},
    content=CONTENT,
)
