"""The lists of a GitHub repository that are not in Git."""

from __future__ import annotations

from functools import partial
from typing import Any

from gossip.connectors.hosts.api import Content
from gossip.connectors.rest.pages import Field, Row, at

_list = partial(Content, absent=(404, 410))
_TEXT: dict[str, Field] = {"id": "id", "text": "body", "link": "html_url", "author": "user.login", "date": "created_at"}
_CHANGED = "sort=created&direction=asc&per_page=100&since={since}"
_ATTEMPTS_MAX = 1000


def _number(field: str, comment: Any) -> str:
    return str(comment.get(field) or comment["html_url"]).partition("#")[0].rpartition("/")[2]


def _is_on_pull(item: Any) -> bool:
    """Only the address of its page shows that a comment belongs to a pull request."""
    return str(item.get("html_url")).split("/")[-2:-1] == ["pull"]


def _discussions(part: str, *below: Content) -> tuple[Content, ...]:
    """Return the lists of issues or of pull requests. GitHub has both in the same lists."""
    pulls, own = part == "pulls", _TEXT | {"number": "number", "title": "title", "updated": "updated_at"}
    own["skip"] = lambda item: (item.get("pull_request") is not None) != pulls
    comment: dict[str, Field] = {**_TEXT, "number": partial(_number, "issue_url")}
    comment["skip"] = lambda item: _is_on_pull(item) != pulls
    return (
        _list("{+api}/issues?state=all&" + _CHANGED, own, key=part + "/{number}", each=below),
        _list("{+api}/issues/comments?" + _CHANGED, comment, key=part + "/{number}/comments/{id}"),
    )


def _ended_attempts(run: Any) -> list[Row]:
    last = min(run.get("run_attempt") or 1, _ATTEMPTS_MAX) - (run.get("status") != "completed")
    return [{"attempt": number + 1} for number in range(last)]


_REVIEWS = _list(
    "{+api}/pulls/{number}/reviews?per_page=100", _TEXT | {"date": "submitted_at"}, key="pulls/{number}/reviews/{id}"
)
_ON_LINES = _list(
    "{+api}/pulls/comments?" + _CHANGED,
    _TEXT | {"number": partial(_number, "pull_request_url")},
    key="pulls/{number}/review-comments/{id}",
)
_ON_COMMITS = _list(
    "{+api}/comments?per_page=100", _TEXT | {"commit": "commit_id"}, key="commits/{commit}/comments/{id}"
)
_FILE: dict[str, Field] = {
    "file": "id",
    "name": "name",
    "date": "created_at",
    "version": lambda item: item.get("digest") or item.get("updated_at"),
}
_ASSETS = Content(
    "",
    _FILE | {"size": "size", "author": "uploader.login", "skip": lambda x: x.get("state", "uploaded") != "uploaded"},
    within="assets",
    key="releases/{id}/files/{file}/{+name}",
    download="{+api}/releases/assets/{file}",
    accept="application/octet-stream",
)
_RELEASES = _list(
    "{+api}/releases?per_page=100",
    _TEXT | {"title": "name", "author": "author.login", "assets": "assets"},
    key="releases/{id}",
    each=(_ASSETS,),
)
_ATTEMPTS = Content(
    "",
    {"attempt": "attempt"},
    within="attempts",
    key="logs/{id}/{attempt}",
    link="{+web}/actions/runs/{id}/attempts/{attempt}",
    download="{+api}/actions/runs/{id}/attempts/{attempt}/logs",
)
_RUNS = _list(
    "{+api}/actions/runs?per_page=100",  # with a filter by date or status, GitHub would list only 1,000
    {"id": "id", "link": "html_url", "author": "actor.login", "date": "created_at", "attempts": _ended_attempts},
    "workflow_runs",
    each=(_ATTEMPTS,),
    newest_first=True,
)
_ARTEFACTS = _list(
    "{+api}/actions/artifacts?per_page=100",
    _FILE | {"size": "size_in_bytes", "expired": "expired", "run": lambda item: at(item, "workflow_run.id") or ""},
    "artifacts",
    key="artefacts/{file}/{+name}",
    link="{+web}/actions/runs/{run}",
    download="{+api}/actions/artifacts/{file}/zip",
    newest_first=True,
)
CONTENT = {
    "issues": _discussions("issues"),
    "pulls": (*_discussions("pulls", _REVIEWS), _ON_LINES, _ON_COMMITS),
    "releases": (_RELEASES,),
    "logs": (_RUNS,),
    "artefacts": (_ARTEFACTS,),
}
