"""GitLab."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import Any
from urllib.parse import urljoin

from gossip.connectors.hosts.addresses import gitlab_path
from gossip.connectors.hosts.api import SHA256_REASON, Api, Content, Host
from gossip.connectors.rest.pages import Field, Page, Pages, Row, at
from gossip.schemas.repositories import Attached, Repository


def _unreadable(item: Any) -> str:
    other = SHA256_REASON if item.get("repository_object_format") == "sha256" else ""
    return "its repository is disabled" if item.get("repository_access_level") == "disabled" else other


_FIELDS: dict[str, Field] = (
    {"id": "id", "path": "path_with_namespace", "url": "http_url_to_repo", "web": "web_url", "empty": "empty_repo"}
    | {"parent_id": "forked_from_project.id", "visibility": "visibility", "archived": "archived", "topics": "topics"}
    | {"size": "statistics.repository_size", "created": "created_at", "pushed": "last_activity_at"}
    | {"api": lambda item: f"/projects/{item['id']}", "unreadable": _unreadable}
)
_ORDER = "order_by=id&sort=asc&per_page=100"
_list, _projects = partial(Content, absent=(404,)), partial(Pages, fields=_FIELDS, total="x-total")
_ALL = _projects("/projects?pagination=keyset&membership={own}&" + _ORDER)
_OF_GROUP = _projects("/groups/{id}/projects?include_subgroups=true&with_shared=false&" + _ORDER, absent=(404,))
_OF_USER = _projects("/users/{id}/projects?" + _ORDER)
_ONE = Pages("/projects/{id}?statistics=true", _FIELDS, None)
_FEATURES = {"pulls": "merge_requests", "logs": "builds", "artefacts": "builds"}
_SUBGROUPS = _list("/groups/{id}/descendant_groups?all_available=true&per_page=100", {"path": "full_path"})
_GROUP_WIKI = Pages("/groups/{id}/wikis", {"page": "slug"}, absent=(403, 404))  # it needs a paid plan
_SNIPPET = {"url": "http_url_to_repo", "web": "web_url", "author": "author.username", "project": "project_id"}
_SNIPPETS, _OWN_SNIPPETS = _list("{+api}/snippets?per_page=100", _SNIPPET), _list("/snippets?per_page=100", _SNIPPET)


def _repositories(api: Api) -> Iterator[Page]:
    path, page = gitlab_path(api.name), None
    for pages in (_OF_GROUP, _ONE if "/" in path else _OF_USER) if path else (_ALL,):
        for page in api.pages(pages, id=path, own=str(api.name.host == "gitlab.com").lower()):
            for row in page.rows if "max-size" in api.name.filters.given else ():  # a group's list has no sizes
                row["size"] = row["size"] or api.first(replace(_ONE, absent=(403, 404)), id=row["id"]).get("size")
            yield page
        if page is not None:
            return


def _has_part(api: Api, path: str, part: str) -> bool | None:
    """Without a login, no access level is shown."""
    project = _list("{+api}", {"level": f"{_FEATURES.get(part, part)}_access_level"}, None)
    level = api.first(project, api=path).get("level")
    return False if level == "disabled" or not (level or api.access.anonymous) else None


def _wiki(api: Api, repository: Repository) -> Iterator[Attached]:
    """Git is asked instead of the API, because a wiki without pages may have a history."""
    with api.unless_turned_off(repository.api, "wiki"):
        if api.access.has_repository(url := f"{repository.url.removesuffix('.git')}.wiki.git"):
            yield Attached("wiki", url, f"{repository.web}/-/wikis", repository.id)


def _group_wikis(api: Api) -> Iterator[Attached]:
    web, top = api.name.web, gitlab_path(api.name)
    for path in [top, *(row["path"] for row in api.rows(_SUBGROUPS, id=top))] if top else ():
        if api.first(_GROUP_WIKI, id=path):
            yield Attached("wiki", f"{web}/{path}.wiki.git", f"{web}/groups/{path}/-/wikis")


def _snippet(row: Row, project_id: str = "") -> Attached:
    return Attached("snippets", row["url"] or f"{row['web']}.git".replace("/-/", "/"), row["web"] or "", project_id)


def _snippets(api: Api, repository: Repository) -> Iterator[Attached]:
    with api.unless_turned_off(repository.api, "snippets"):
        yield from (_snippet(row, repository.id) for row in api.rows(_SNIPPETS, api=repository.api))


def _personal_snippets(api: Api) -> Iterator[Attached]:
    """Only those of the login can be listed."""
    for row in () if api.access.anonymous else api.rows(_OWN_SNIPPETS):
        if not row["project"] and gitlab_path(api.name).lower() in ("", str(row["author"]).lower()):
            yield _snippet(row)


_TEXT: dict[str, Field] = {"text": "description", "author": "author.username", "date": "created_at"}


def _discussions(part: str, path: str) -> tuple[Content, ...]:
    """Return the list of issues or of merge requests, each with its comments."""
    key, url, page = part + "/{number}", "{+api}/" + path, "{+web}/-/" + path + "/{number}"
    notes = _list(url + "/{number}/notes?sort=asc&per_page=100", _TEXT | {"id": "id", "text": "body", "skip": "system"})
    notes = replace(notes, key=key + "/comments/{id}", link=page + "#note_{id}", count="notes")
    fields = {"number": "iid", "title": "title", "link": "web_url", "updated": "updated_at"}
    url += "?state=all&sort=asc&per_page=100&updated_after={since}"
    return (_list(url, _TEXT | fields | {"notes": "user_notes_count"}, key=key, link=page, each=(notes,)),)


def _release_file(row: Row) -> Row:
    """A link may lead anywhere. The web addresses of uploads and artefacts take no token, so the API's are used."""
    url, server = str(row["url"]), urljoin(row["web"], "/")
    below = url.removeprefix(row["web"]).removeprefix(f"{server}-/project/{row['repository_id']}")
    below = re.sub(r"^/-(/jobs/\d+/artifacts)/(?:raw|file|download|browse$)", r"\1", below)
    in_api = below.startswith(("/uploads/", "/jobs/"))
    return {"skip": not url.startswith(server), "url": row["api"] + below if in_api else url}


def _has_no_archive(job: Any) -> bool:
    """The time of expiry does not tell whether an archive still exists, since the newest ones are kept."""
    kinds = [one.get("file_type") for one in job.get("artifacts") or ()]
    return not (at(job, "artifacts_file") or at(job, "artifacts_expire_at") or "archive" in kinds)


_FILES = Content("", {"id": "id", "name": "name", "url": "url", "version": "url"}, within="links", download="{+url}")
_RELEASES = _list(
    "{+api}/releases?per_page=100",
    _TEXT | {"tag": "tag_name", "title": "name", "links": "assets.links"},
    key="releases/{tag}",
    link="{+web}/-/releases/{tag}",
    each=(replace(_FILES, key="releases/{tag}/files/{id}/{+name}", derived=_release_file),),
)
_JOB: dict[str, Field] = {"id": "id", "link": "web_url", "author": "user.username", "date": "created_at"}
_JOBS = "{+api}/jobs?pagination=keyset&order_by=id&sort=desc&per_page=100"
_jobs = partial(_list, _JOBS, link="{+web}/-/jobs/{id}", newest_first=True)
_ENDED = _JOB | {"skip": lambda job: job.get("status") not in ("success", "failed", "canceled")}
_LOGS = _jobs(_ENDED, key="logs/{id}", download="{+api}/jobs/{id}/trace")
_ARTEFACTS = _jobs(_JOB | {"skip": _has_no_archive}, key="artefacts/{id}", download="{+api}/jobs/{id}/artifacts")

HOST = Host(
    title="GitLab",
    base=lambda name: f"{name.web}/api/v4",
    repositories=_repositories,
    by_id=lambda api, repository: api.first(_ONE, id=repository.id),
    prefix=gitlab_path,
    lacks=("language",),
    pull_refs=("refs/merge-requests/*/head",),
    attached={"wiki": _wiki, "snippets": _snippets},
    owned={"wiki": _group_wikis, "snippets": _personal_snippets},
    content={"issues": _discussions("issues", "issues"), "pulls": _discussions("pulls", "merge_requests")}
    | {"releases": (_RELEASES,), "logs": (_LOGS,), "artefacts": (_ARTEFACTS,)},
    has_part=_has_part,
)
