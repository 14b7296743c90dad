"""A mock of Gitea's API for issues, releases and CI, whose clock and failures a test controls.

Paths and fields are those of its `swagger.v1.json`. Unlike Gitea, it also sends `ETag`, as other hosts do.
"""

from __future__ import annotations

import json
import time
from collections import defaultdict
from email.utils import formatdate
from urllib.parse import urlencode
from zlib import crc32

from gossip.connectors.content.source import ContentSource
from gossip.flows.targets.copies import with_copy
from gossip.flows.targets.naming import targets_of
from gossip.flows.targets.organisations import expanded, listings_of, with_member_options
from tests.support.stores.service import Reply, Service

DAY = 86400
CONTENT = "issues,pulls,releases,logs,artefacts"
_WRAPPED = {"actions/jobs": "jobs", "actions/artifacts": "artifacts"}


def members(*names):
    """The targets that some names stand for."""
    expansion = expanded(names, (), listings_of(names))
    return with_member_options(targets_of(expansion.names, "history", {}), expansion.listed)


class Tracker(Service):
    """The organisation `acme`. All its repositories have the same content."""

    def __init__(self):
        super().__init__()
        self.now, self.repositories = time.time(), ["app"]
        self.lists = defaultdict(dict)
        self.web = f"{self.address}/acme/app"

    def url(self, path=CONTENT):
        """The name of the organisation with some parts."""
        return f"org+{self.address}/acme?kind=gitea&with={path}"

    def target(self, folder, parts=CONTENT):
        """The target of the first repository, with its copy in a folder."""
        return with_copy(members(self.url(parts))[0], str(folder))

    def source(self, target):
        """A source that goes by this server's clock."""
        return ContentSource(target, lambda: self.now)

    def add(self, path, number, age=3600, **fields):
        """Put an item into a list."""
        moment = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(self.now - age))
        times = dict.fromkeys(("created_at", "updated_at", "completed_at"), moment)
        link = f"{self.web}/{path}/{number}"
        self.lists[path][number] = {"id": number, "number": number, "html_url": link, **times, **fields}

    def log(self, number, data, **fields):
        """Add a job that has ended."""
        self.add("actions/jobs", number, **{"run_id": 7, "run_attempt": 1, "status": "completed", **fields})
        self.put({f"actions/jobs/{number}/logs": data})

    def artefact(self, number, data, **fields):
        """Add an artefact."""
        self.add("actions/artifacts", number, name="build", size_in_bytes=len(data), **fields)
        self.put({f"actions/artifacts/{number}/zip": data})

    def release(self, number, data, server=None):
        """Add a release with one file."""
        url = f"{server or self.address}/attachments/file{number}"
        self.add(
            "releases", number, assets=[{"id": 1, "name": "a.txt", "size": len(data), "browser_download_url": url}]
        )
        self.put({f"file{number}": data})

    def asked(self):
        """The paths below the repository that were requested since the last call, with `?since` if they had it."""
        requests, self.requests = self.requests, []
        return [one.path.split("/", 6)[-1] + "?since" * ("since" in one.query) for one in requests]

    def key_of(self, request):
        """The download that a request asks for."""
        download = request.path.endswith(("/logs", "/zip")) or request.path.startswith("/attachments/")
        return request.path.split("/", 6)[-1] if download else None

    def usual(self, request):
        """A download, or a page of a list."""
        if request.key is not None:
            return Reply(200, {}, self.objects[request.key].data) if request.key in self.objects else Reply(404)
        path, query = request.path.split("/", 6)[-1], request.query
        items = [
            one for one in self.lists[query.get("type", path)].values() if one["updated_at"] >= query.get("since", "")
        ]
        if path == "repos":
            items = [self._repository(*one) for one in enumerate(self.repositories, 1)]
        page = int(query.get("page", 1))
        shown = items[(page - 1) * self.page_keys : page * self.page_keys]
        if request.path == f"/api/v1/repos/acme/{self.repositories[0]}":
            shown = self._repository(1, self.repositories[0])
        body = json.dumps({_WRAPPED[path]: shown} if path in _WRAPPED else shown).encode()
        headers = {"Date": formatdate(self.now, usegmt=True), "ETag": f'"{crc32(body)}"'}
        if len(items) > page * self.page_keys:
            headers["Link"] = f'<{request.path}?{urlencode(query | {"page": page + 1})}>; rel="next"'
        return Reply(304, headers) if request.headers["If-None-Match"] == headers["ETag"] else Reply(200, headers, body)

    def _repository(self, number, name):
        web = f"{self.address}/acme/{name}"
        return {"id": number, "full_name": f"acme/{name}", "html_url": web, "clone_url": f"{web}.git"}
