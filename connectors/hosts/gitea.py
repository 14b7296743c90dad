"""Gitea and Forgejo."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any
from urllib.parse import quote

from gossip.connectors.hosts.access import basic
from gossip.connectors.hosts.api import Api, Host
from gossip.connectors.rest.pages import Field, Page, Pages, at

_SHA256 = "it has SHA-256 object ids, which cannot be fetched; clone it with Git, and scan the clone"


def _visibility(item: Any) -> str:
    """A repository that is not private is still hidden from whoever cannot see its owner."""
    hidden = item.get("internal") or at(item, "owner.visibility") in ("limited", "private")
    return "private" if item.get("private") else "internal" if hidden else "public"


_FIELDS: dict[str, Field] = {
    "id": "id",
    "path": "full_name",
    "url": "clone_url",
    "web": "html_url",
    "api": lambda item: f"/repos/{quote(item['full_name'])}",
    "fork": "fork",
    "parent_id": "parent.id",
    "visibility": _visibility,
    "archived": "archived",
    "topics": "topics",
    "language": "language",
    "size": lambda item: item.get("size", 0) * 1024,
    "created": "created_at",
    "pushed": "updated_at",
    "empty": "empty",
    "unreadable": lambda item: _SHA256 if item.get("object_format_name") == "sha256" else "",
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


HOST = Host(
    title="Gitea",
    base=lambda name: f"{name.web}/api/v1",
    repositories=_repositories,
    by_id=lambda api, repository: api.first(_BY_ID, id=repository.id),
    authorization=basic,  # it takes a token as well as a password
    pull_refs=("refs/pull/*/head",),
)
