"""Azure DevOps Services and Server. The `api` of a repository is that of its project, which has the builds."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Any
from urllib.parse import quote

from gossip.connectors.git.remote.urls import Login
from gossip.connectors.hosts.access import basic, bearer
from gossip.connectors.hosts.addresses import AZURE_CLOUD, azure_scope
from gossip.connectors.hosts.api import Api, Content, Host
from gossip.connectors.objects.failures import NotThereError
from gossip.connectors.rest.pages import Field, Page, Row, cursor, filled, offset
from gossip.schemas.errors import GossipError, PermanentError
from gossip.schemas.repositories import Attached


def _list(path: str, fields: Mapping[str, Field], **others: Any) -> Content:
    usual: Row = {"items": "value", "absent": (404,)}
    return Content(f"{path}{'&' if '?' in path else '?'}api-version=7.1", fields, **usual | others)


_CONTINUED = cursor("x-ms-continuationtoken", "continuationToken")
_REASONS = {"isDisabled": "it is disabled", "isInMaintenance": "it is in maintenance"}
_FIELDS: dict[str, Field] = (
    {"id": "id", "name": "name", "project": "project.name", "url": "remoteUrl", "size": "size", "fork": "isFork"}
    | {"parent_id": "parentRepository.id", "visibility": "project.visibility"}
    | {"empty": lambda item: item.get("size") == 0 and not item.get("defaultBranch")}
    | {"unreadable": lambda item: next((reason for field, reason in _REASONS.items() if item.get(field)), "")}
)
_PROJECTS = _list("/_apis/projects?$top=500", {"name": "name"}, next=_CONTINUED, absent=())
_OF_PROJECT = _list("/{project}/_apis/git/repositories?includeHidden=true", _FIELDS, absent=())
_ONE = _list("{+api}/git/repositories/{id}?includeParent=true", _FIELDS, items=None)
_WIKIS = _list("/{project}/_apis/wiki/wikis", {"id": "repositoryId", "name": "name", "type": "type"})


def _in_projects(read: Callable[[Api, str], Iterator[Any]], api: Api) -> Iterator[Any]:
    named, failures = azure_scope(api.name).project, []
    yield from read(api, named) if named else ()
    for row in () if named else api.all_rows(_PROJECTS, "name"):
        try:
            yield from read(api, str(row["name"]))
        except GossipError as err:
            failures.append(f"the project {row['name']} cannot be listed: {str(err).partition(': ')[2]}")
    if failures:
        raise PermanentError("; ".join(failures))


def _placed(api: Api, row: Row, project: str = "") -> Row:
    """Add the addresses of a repository. The cloud has two host names, and may list URLs with the other one."""
    project, url = row.get("project") or project, str(row.get("url") or "")
    web = api.client.base + quote(f"/{project}/_git/{row.get('name')}")
    other = AZURE_CLOUD.match(url) and AZURE_CLOUD.match(web) and api.name.host not in url.lower()
    path = f"{azure_scope(api.name).owner}/{project}/{row.get('name')}".lstrip("/")
    row |= {"visibility": "internal"} if row.get("visibility") == "organization" else {}
    return row | {"path": path, "url": web if other or not url else url, "web": web, "api": quote(f"/{project}/_apis")}


def _repositories(api: Api, project: str) -> Iterator[Page]:
    wanted = azure_scope(api.name).repository.casefold()  # a request for a disabled repository would give 404
    for page in api.pages(_OF_PROJECT, project=project):
        rows = [row for row in page.rows if wanted in ("", str(row["name"]).casefold(), row["id"])]
        if wanted and not rows:
            raise NotThereError(f"{api.name.shown}: the project has no such repository")
        yield page._replace(rows=[_placed(api, row, project) for row in rows])


def _by_id(api: Api, path: str, its_id: str) -> Row:
    found = path and api.first(_ONE, api=path, id=its_id)  # the project may have another name by now
    return _placed(api, found or api.first(replace(_ONE, absent=()), api="/_apis", id=its_id))


def _wikis(api: Api, project: str) -> Iterator[Attached]:
    for wiki in () if azure_scope(api.name).repository else api.rows(_WIKIS, project=project):
        if wiki["type"] != "codeWiki":  # that is a folder of an ordinary repository
            row = _placed(api, api.first(_ONE, api=quote(f"/{project}/_apis"), id=wiki["id"]) or wiki, project)
            yield Attached("wiki", row["url"], row["web"])


def _artefact(row: Row) -> Row:
    """The listed URL of a pipeline's artefact would need the token on another host, so a signed URL is asked for."""
    elsewhere = AZURE_CLOUD.match(url := str(row["url"])) and row["type"] == "PipelineArtifact"
    return {"url": filled(_SIGNED.path, row) if elsewhere else url, "skip": not url.startswith("http")}


def _located(api: Api, url: str) -> str:
    return str(api.first(replace(_SIGNED, path=url, absent=())).get("url")) if "=signedContent&" in url else url


def _short_description(row: Row) -> Row:
    """The list cuts descriptions after 400 units of UTF-16, so a long one is read by a request of its own."""
    cut = abs(len(str(row["text"]).encode("utf-16-le", "replace")) // 2 - 400) <= 3
    return {"text": "" if cut else row["text"], "cut": int(cut)}


_PULL, _BUILD = "{+api}/git/repositories/{repository_id}/pullrequests", "{+api}/build/builds/{build}"
_COMMENT = {"id": "id", "text": "content", "author": "author.displayName", "date": "publishedDate", "skip": "isDeleted"}
_COMMENTS = Content("", _COMMENT, within="comments", key="pulls/{number}/comments/{thread}/{id}")
_THREADS = _list(_PULL + "/{number}/threads", {"thread": "id", "comments": "comments"}, each=(_COMMENTS,))
_DESCRIPTION = _list(_PULL + "/{number}", {"text": "description"}, items=None, absent=(), count="cut")
_PULLS = _list(
    _PULL + "?searchCriteria.status=all&$top=500",
    {"number": "pullRequestId", "title": "title", "text": "description", "author": "createdBy.displayName"}
    | {"date": "creationDate", "updated": "closedDate"},
    next=offset("$skip"),
    key="pulls/{number}",
    link="{+web}/pullrequest/{number}",
    derived=_short_description,
    each=(
        replace(_DESCRIPTION, key="pulls/{number}/description"),
        replace(_THREADS, link="{+web}/pullrequest/{number}?discussionId={thread}"),
    ),
)
_BUILDS = _list(
    "{+api}/build/builds?repositoryId={repository_id}&repositoryType=TfsGit&statusFilter=completed&minTime={since}"
    "&queryOrder=finishTimeDescending",
    {"build": "id", "pipeline": "definition.id", "link": "_links.web.href", "author": "requestedFor.displayName"}
    | {"date": "finishTime", "updated": "finishTime"}
    | {"skip": lambda one: one.get("status") not in (None, "completed")},
    next=_CONTINUED,
)
_LOGS = _list(_BUILD + "/logs", {"id": "id", "version": "lastChangedOn"}, key="logs/{build}/{id}", accept="text/plain")
_RUN = "{+api}/pipelines/{pipeline}/runs/{build}"
_SIGNED = _list(_RUN + "/artifacts?artifactName={name}&$expand=signedContent", {"url": "signedContent.url"}, items=None)
_FILE: dict[str, Field] = {"name": "name", "version": "id", "url": "resource.downloadUrl", "type": "resource.type"}
_FILES = _list(_BUILD + "/artifacts", _FILE, key="artefacts/{build}/{+name}", download="{+url}", derived=_artefact)

HOST = Host(
    title="Azure DevOps",
    base=lambda name: f"{name.web}/{quote(azure_scope(name).owner)}".rstrip("/"),
    repositories=partial(_in_projects, _repositories),
    by_id=lambda api, repository: _by_id(api, repository.api, repository.id),
    # A JWT of Microsoft Entra has dots, and a personal access token has none.
    authorization=lambda one: bearer(one) if "." in one.password else basic(Login("", one.password or one.user)),
    headers={"X-TFS-FedAuthRedirect": "Suppress"},  # status 401 instead of a redirect to the login page
    prefix=lambda name: "/".join(filter(None, azure_scope(name)[:2])),
    lacks=("topic", "language", "pushed", "archived"),
    pull_refs=("refs/pull/*/merge",),
    owned={"wiki": partial(_in_projects, _wikis)},
    content={"pulls": (_PULLS,), "artefacts": (replace(_BUILDS, each=(_FILES,)),)}
    | {"logs": (replace(_BUILDS, each=(replace(_LOGS, download=_BUILD + "/logs/{id}?api-version=7.1"),)),)},
    located=_located,
)
