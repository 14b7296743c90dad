"""Bitbucket Data Center. Beside code, it has only pull requests."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime
from functools import partial
from typing import Any
from urllib.parse import quote

from gossip.connectors.hosts.addresses import data_center_scope
from gossip.connectors.hosts.api import Api, Content, Host
from gossip.connectors.hosts.bitbucket import http_clone_link
from gossip.connectors.objects.failures import NotThereError
from gossip.connectors.rest.client import Response
from gossip.connectors.rest.pages import Field, Page, Pages, Row, at, cursor
from gossip.schemas.repositories import Repository


def _next(response: Response, body: Any, count: int) -> str | None:
    return None if body.get("isLastPage") is True else cursor("nextPageStart", "start")(response, body, count)


_FIELDS: dict[str, Field] = {
    "id": "id",
    "path": lambda item: f"{item['project']['key']}/{item['slug']}",
    "url": http_clone_link,
    "api": lambda item: quote(f"/projects/{item['project']['key']}/repos/{item['slug']}"),
    "parent_id": "origin.id",
    "visibility": lambda item: "public" if item.get("public") or at(item, "project.public") else "private",
    "archived": "archived",
    "unreadable": lambda item: "" if item.get("state") in (None, "AVAILABLE") else f"its state is {item['state']}",
}
_list = partial(Content, items="values", next=_next)
_ALL = _list("/repos?archived=ALL&limit=1000", _FIELDS)
_OF_PROJECT = _list("/projects/{project}/repos?limit=1000", _FIELDS)
_ONE = Pages("/projects/{project}/repos/{repository}", _FIELDS, None)


def _with_page(api: Api, row: Row) -> Row:
    return row | {"web": api.name.web + row["api"].replace("/projects/~", "/users/", 1)}


def _repositories(api: Api) -> Iterator[Page]:
    scope = data_center_scope(api.name)
    pages = _ONE if scope.repository else _OF_PROJECT if scope.project else _ALL
    return (Page([_with_page(api, row)], {}) for row in api.all_rows(pages, "id", **scope._asdict()))


def _by_id(api: Api, repository: Repository) -> Row:
    """No request takes an id, and the old name may now belong to another repository."""
    for row in api.rows(_ALL):
        if str(row["id"]) == repository.id:
            return _with_page(api, row)
    raise NotThereError(f"{api.name.shown}: the server no longer lists {repository.path}")


def _created(item: Any) -> str | None:
    with suppress(TypeError, ValueError, OverflowError, OSError):
        return datetime.fromtimestamp(item.get("createdDate") // 1000, UTC).isoformat()
    return None


def _thread(activity: Any) -> list[Any]:
    """Return a comment and its replies, which are nested in it."""
    found, waiting = [], [activity["comment"]] if activity.get("comment") else []
    while waiting:
        found.append(waiting.pop())
        waiting += found[-1].get("comments") or ()
    return found


_COMMENTS = Content(
    "",
    {"id": "id", "text": "text", "author": "author.name", "date": _created},
    within="thread",
    key="pulls/{number}/comments/{id}",
    link="{+web}/pull-requests/{number}/overview?commentId={id}",
)
_ACTIVITIES = _list(
    "{+api}/pull-requests/{number}/activities?limit=500",
    {
        "id": "comment.id",
        "thread": _thread,
        "skip": lambda item: not item.get("comment") or item.get("commentAction") not in (None, "ADDED"),
    },
    absent=(404,),
    each=(_COMMENTS,),
)
_PULLS = _list(
    "{+api}/pull-requests?state=ALL&order=OLDEST&limit=1000",
    {
        "number": "id",
        "title": "title",
        "text": "description",
        "author": "author.user.name",
        "date": _created,
        "updated": lambda item: item.get("updatedDate") and (item["updatedDate"], at(item, "properties.commentCount")),
    },
    absent=(404,),
    key="pulls/{number}",
    link="{+web}/pull-requests/{number}/overview",
    each=(_ACTIVITIES,),
)

HOST = Host(
    title="Bitbucket Data Center",
    base=lambda name: f"{name.web}/rest/api/latest",
    repositories=_repositories,
    by_id=_by_id,
    prefix=lambda name: data_center_scope(name).project,
    lacks=("topic", "language", "max-size", "pushed"),
    pull_refs=("refs/pull-requests/*/from",),
    content={"pulls": (_PULLS,)},
)
