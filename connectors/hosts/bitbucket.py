"""Bitbucket Cloud. It has no issues, wikis or refs of pull requests, and no API for artefacts."""

from __future__ import annotations

import os
from collections.abc import Iterator
from functools import partial
from typing import Any
from urllib.parse import quote

from gossip.connectors.git.remote.urls import Login
from gossip.connectors.hosts.access import basic, bearer
from gossip.connectors.hosts.addresses import bitbucket_scope
from gossip.connectors.hosts.api import Api, Content, Host
from gossip.connectors.objects.failures import NotThereError
from gossip.connectors.rest.client import Response
from gossip.connectors.rest.pages import Field, Page, Pages, at, numbered, url_at
from gossip.schemas.errors import MisuseError, PermanentError
from gossip.schemas.repositories import Attached


def http_clone_link(item: Any) -> str:
    """Return the URL to clone over HTTP. The name of its link is `http` or `https`, whatever its scheme is."""
    return next((one["href"] for one in at(item, "links.clone") or () if one["href"].startswith("http")), "")


def _next(response: Response, body: Any, count: int) -> str | None:
    """The lists of pipelines may name no next page although there is one."""
    more = "/pipelines" in response.url and body.get("page", 1) * body.get("pagelen", 100) < body.get("size", 0)
    return url_at("next")(response, body, count) or (numbered("page")(response, body, count) if more else None)


_FIELDS: dict[str, Field] = {
    "id": "uuid",
    "path": "full_name",
    "url": http_clone_link,
    "web": "links.html.href",
    "api": lambda item: f"/repositories/{quote(item['full_name'])}",
    "fork": lambda item: bool(item.get("parent")),
    "parent_id": "parent.uuid",
    "visibility": lambda item: "private" if item.get("is_private") else "public",
    "language": "language",
    "size": "size",
    "created": "created_on",
    "pushed": "updated_on",
    "empty": lambda item: item.get("mainbranch", "unknown") is None,
}
_NOT_IN_PLAN = 402
_list = partial(Content, items="values", next=_next, absent=(_NOT_IN_PLAN, 404))
_OF_WORKSPACE = _list("/repositories/{owner}?sort=created_on&pagelen=100", _FIELDS, absent=(), total="size")
_OF_PROJECT = _list(_OF_WORKSPACE.path + "&q=project.key%3D%22{project}%22", _FIELDS, absent=(), total="size")
_ONE = Pages("/repositories/{owner}/{repository}", _FIELDS, None)
_SNIPPETS = _list("/snippets/{owner}?pagelen=100", {"url": http_clone_link, "web": "links.html.href"})


def _repositories(api: Api) -> Iterator[Page]:
    scope, page = bitbucket_scope(api.name), None
    advice = "" if api.name.host == "bitbucket.org" else "; a server of your own needs kind=bitbucket-dc"
    if not scope.owner:
        raise MisuseError(f"{api.name.shown}: name a workspace, as in org://bitbucket.org/acme{advice}")
    pages = _ONE if scope.repository else _OF_PROJECT if scope.project else _OF_WORKSPACE
    try:
        for page in api.pages(pages, **scope._asdict()):
            yield page
    except PermanentError as err:
        if page is not None or not advice:
            raise
        raise (MisuseError if isinstance(err, NotThereError) else PermanentError)(f"{err}{advice}") from err


def _authorization(login: Login) -> str:
    """An API token goes with the mail address of its user, which Git does not need. An access token goes alone."""
    address = login.user if "@" in login.user else os.environ.get("BITBUCKET_EMAIL", "").strip()
    personal = address and login.password and login.user != "x-token-auth"
    return basic(Login(address, login.password)) if personal else bearer(login)


def _snippets(api: Api) -> Iterator[Attached]:
    scope = bitbucket_scope(api.name)
    for row in () if scope.project or scope.repository else api.rows(_SNIPPETS, owner=scope.owner):
        yield Attached("snippets", row["url"], row["web"] or "")


def _has_no_log(item: Any) -> bool:
    """A pipeline that waits for a manual step may never end, so the logs of its ended steps are read."""
    state = at(item, "state.name")
    waits = state == "IN_PROGRESS" and at(item, "state.stage.name") in ("PAUSED", "HALTED")
    return not (waits or state in (None, "COMPLETED")) or at(item, "state.result.name") == "NOT_RUN"


_TEXT: dict[str, Field] = {"link": "links.html.href", "author": "user.display_name", "date": "created_on"}
_COMMENTS = _list(
    "{+api}/pullrequests/{number}/comments?pagelen=100",
    _TEXT | {"id": "id", "text": "content.raw", "skip": "deleted"},
    key="pulls/{number}/comments/{id}",
    link="{+web}/pull-requests/{number}#comment-{id}",
    count="comments",
)
_PULLS = _list(
    "{+api}/pullrequests?state=OPEN&state=MERGED&state=DECLINED&state=SUPERSEDED&pagelen=50&q=updated_on%3E%3D{since}",
    _TEXT
    | {"number": "id", "title": "title", "author": "author.display_name", "updated": "updated_on"}
    | {"comments": "comment_count"}
    | {"text": lambda item: at(item, "summary.raw") or item.get("description")},
    key="pulls/{number}",
    link="{+web}/pull-requests/{number}",
    each=(_COMMENTS,),
)
_DOWNLOADS = _list(
    "{+api}/downloads?pagelen=100",
    {"name": "name", "size": "size", "version": "created_on", "date": "created_on", "author": "user.display_name"},
    key="releases/files/{+name}",
    link="{+web}/downloads/",
    download="{+api}/downloads/{name}",
)
_STEPS = _list(
    "{+api}/pipelines/{pipeline}/steps?pagelen=100",
    {"step": "uuid", "id": lambda item: item["uuid"].strip("{}"), "version": "completed_on", "skip": _has_no_log},
    key="logs/{number}/{id}",
    link="{+web}/pipelines/results/{number}/steps/{step}",
    download="{+api}/pipelines/{pipeline}/steps/{step}/log",
)
_PIPELINES = _list(
    "{+api}/pipelines?sort=-created_on&pagelen=100",
    {"pipeline": "uuid", "number": "build_number", "author": "creator.display_name", "date": "created_on"}
    | {"updated": "completed_on", "skip": _has_no_log},
    each=(_STEPS,),
    newest_first=True,
)

HOST = Host(
    title="Bitbucket Cloud",
    base=lambda name: "https://api.bitbucket.org/2.0" if name.host == "bitbucket.org" else f"{name.web}/2.0",
    repositories=_repositories,
    by_id=lambda api, repository: api.first(_ONE, owner="{}", repository=repository.id),  # in any workspace
    authorization=_authorization,
    prefix=lambda name: bitbucket_scope(name).owner,
    lacks=("topic", "archived"),
    owned={"snippets": _snippets},
    content={"pulls": (_PULLS,), "releases": (_DOWNLOADS,), "logs": (_PIPELINES,)},
)
