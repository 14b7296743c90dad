"""Gitea and Forgejo."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Any
from urllib.parse import quote

from gossip.connectors.hosts.access import basic
from gossip.connectors.hosts.api import SHA256_REASON, Api, Content, Host
from gossip.connectors.rest.pages import Field, Page, Pages, at, numbered
from gossip.schemas.repositories import Attached, Repository


def _visibility(item: Any) -> str:
    """A repository that is not private is still hidden from whoever cannot see its owner."""
    hidden = item.get("internal") or at(item, "owner.visibility") in ("limited", "private")
    return "private" if item.get("private") else "internal" if hidden else "public"


_FIELDS: dict[str, Field] = {
    **{name: name for name in ("id", "fork", "archived", "topics", "language", "empty")},
    "path": "full_name",
    "url": "clone_url",
    "web": "html_url",
    "api": lambda item: f"/repos/{quote(item['full_name'])}",
    "parent_id": "parent.id",
    "visibility": _visibility,
    "size": lambda item: item.get("size", 0) * 1024,
    "created": "created_at",
    "pushed": "updated_at",
    "unreadable": lambda item: SHA256_REASON if item.get("object_format_name") == "sha256" else "",
}
_ALL = Pages("/repos/search?sort=id&order=asc&limit=50", _FIELDS, "data", total="x-total-count")
_OF_ORGANISATION = Pages("/orgs/{owner}/repos?limit=50", _FIELDS, absent=(403, 404), total="x-total-count")
_OF_USER = Pages("/users/{owner}/repos?limit=50", _FIELDS, total="x-total-count")
_ONE = Pages("/repos/{owner}/{name}", _FIELDS, None)
_BY_ID = Pages("/repositories/{id}", _FIELDS, None)


def _repositories(api: Api) -> Iterator[Page]:
    owner, _, name = api.name.path.partition("/")
    if name or not owner:
        yield from api.pages(_ONE if name else _ALL, owner=owner, name=name)
        return
    # Either path lists an organisation, but each needs another scope of the token.
    page = None
    for page in api.pages(_OF_ORGANISATION, owner=owner):
        yield page
    if page is None:
        yield from api.pages(_OF_USER, owner=owner)


def _wiki(api: Api, repository: Repository) -> Iterator[Attached]:
    """The field `has_wiki` is true even without a wiki. One whose pages were all deleted still has a history."""
    if next(api.pages(Pages("{+api}/wiki/pages?limit=1", {}, absent=(404,)), api=repository.api), None):
        url = f"{repository.url.removesuffix('.git')}.wiki.git"
        yield Attached("wiki", url, f"{repository.web}/wiki", repository.id)


# These lists have no header `Link`. Older servers lack some of them.
_list = partial(Content, next=numbered("page"), absent=(404,))
_TEXT: dict[str, Field] = {"id": "id", "text": "body", "link": "html_url", "author": "user.login", "date": "created_at"}


def _files(key: str) -> Content:
    fields = {"file": "id", "name": "name", "url": "browser_download_url", "size": "size", "version": "uuid"}
    # An external file of Forgejo is only a link to another server.
    external: dict[str, Field] = {"skip": lambda item: item.get("type") == "external"}
    return Content("", fields | external, within="assets", key=key + "/files/{file}/{+name}", download="{+url}")


def _discussions(part: str, *below: Content) -> tuple[Content, ...]:
    """Return the lists of issues or of pull requests. One list has the comments of both."""
    own, comment = part + "/{number}", part + "/{number}/comments/{id}"
    fields = _TEXT | {"number": "number", "title": "title", "updated": "updated_at", "assets": "assets"}
    of_comment: dict[str, Field] = {
        **_TEXT,
        "number": lambda item: (item.get("pull_request_url") or item["issue_url"]).rpartition("/")[2],
        "skip": lambda item: bool(item.get("pull_request_url")) != (part == "pulls"),
        "assets": "assets",
    }
    path = "{+api}/issues?state=all&limit=50&since={since}&type=" + part
    return (
        Content(path, fields, absent=(404,), key=own, each=(_files(own), *below)),
        _list("{+api}/issues/comments?limit=50&since={since}&page=1", of_comment, key=comment, each=(_files(comment),)),
    )


_REVIEW = "pulls/{number}/reviews/{review}"
_REVIEWS = _list(
    "{+api}/pulls/{number}/reviews?limit=50&page=1",
    _TEXT | {"review": "id", "date": "submitted_at", "comments": "comments_count"},
    key=_REVIEW,
    each=(Content(f"{{+api}}/{_REVIEW}/comments", _TEXT, key=_REVIEW + "/comments/{id}", count="comments"),),
)
_RELEASES = Content(
    "{+api}/releases?limit=50",
    _TEXT | {"title": "name", "author": "author.login", "assets": "assets"},
    absent=(404,),
    key="releases/{id}",
    each=(_files("releases/{id}"),),
)
_LOGS = _list(
    "{+api}/actions/jobs?limit=50&page=1",
    {"id": "id", "run": "run_id", "attempt": "run_attempt", "link": "html_url", "date": "completed_at"}
    | {"skip": lambda item: item.get("status") != "completed" or not item.get("run_attempt", 1)},
    "jobs",
    key="logs/{run}/{attempt}/{id}",
    download="{+api}/actions/jobs/{id}/logs",
)
_ARTEFACTS = _list(
    "{+api}/actions/artifacts?limit=50&page=1",
    {"id": "id", "name": "name", "size": "size_in_bytes", "expired": "expired", "date": "created_at"}
    | {"link": "workflow_run.html_url", "version": "updated_at"},
    "artifacts",
    key="artefacts/{id}/{+name}",
    link="{+web}/actions",
    download="{+api}/actions/artifacts/{id}/zip",
)
_SWITCHES: dict[str, Field] = {"pulls": "has_pull_requests", "releases": "has_releases", "actions": "has_actions"}
_SWITCHES["issues"] = lambda item: item.get("has_issues") and not item.get("external_tracker")
_TASKS = Pages("{+api}/actions/tasks?limit=1", {"id": "id"}, "workflow_runs")


def _has_part(api: Api, path: str, part: str) -> bool | None:
    """Only a repository's owners may list its jobs, but the tasks tell every reader whether there are any."""
    switches = api.first(Pages("{+api}", _SWITCHES, None), api=path)
    return switches[part] if part in switches else switches.get("actions") and bool(api.first(_TASKS, api=path))


HOST = Host(
    title="Gitea",
    base=lambda name: f"{name.web}/api/v1",
    repositories=_repositories,
    by_id=lambda api, repository: api.first(_BY_ID, id=repository.id),
    authorization=basic,  # it takes a token as well as a password
    pull_refs=("refs/pull/*/head",),
    attached={"wiki": _wiki},
    content={"issues": _discussions("issues"), "pulls": _discussions("pulls", _REVIEWS), "releases": (_RELEASES,)}
    | {"logs": (_LOGS,), "artefacts": (_ARTEFACTS,)},
    has_part=_has_part,
)
