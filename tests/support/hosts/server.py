"""The common part of the mocks of Git hosts: logins, Git, faults, and a store for downloads on a second port.

Each mock is written from its host's published description, and never from Gossip's own description of that host.
"""

import base64
import json
import time
from dataclasses import dataclass
from types import SimpleNamespace
from urllib.parse import parse_qsl, quote, unquote, urlencode

import pygit2

from tests.support.forge import Forge, Loopback
from tests.support.repo_base import RepoWriter

TOKEN = "let-me-in"
CREATED, PUSHED = "2020-01-01T00:00:00.000Z", "2021-01-01T00:00:00.000000+00:00"
YESTERDAY = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - 86400))
LOGIN_PAGE = b"<!DOCTYPE html><title>Sign in</title>"
MISSING = 404, {}, {"message": "not found"}


def basic(user, password=TOKEN):
    """The value of the header `Authorization`."""
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


@dataclass
class Repo:
    """A repository. `group` is its group, workspace or project, and `fields` replace those that the host lists."""

    id: int
    group: str
    name: str
    parent: int = 0
    fields: tuple = ()


class Store(Loopback):
    """Another server. It serves each signed URL once, and records the logins that it gets."""

    def __init__(self):
        super().__init__()
        self.web, self.files, self.logins = f"http://127.0.0.1:{self.server_port}", {}, []
        self.expired = 0
        """How many of the next signed URLs have expired when they are used."""

    def signed(self, text):
        """Return a new URL for a text."""
        path = f"/file?signature={time.monotonic_ns()}"
        self.files[path], self.expired = None if self.expired else text.encode(), max(self.expired - 1, 0)
        return self.web + path

    def answer(self, request, _body):
        """Status, headers and body of a response."""
        self.logins.append(request.headers.get("Authorization"))
        return (200, {}, data) if (data := self.files.pop(request.path, None)) else (403, {}, b"")


class MockHost(Forge):
    """A host with five repositories in one group, the second a fork of the first, and a sixth in another group.

    A subclass has `kind`, `base` (the path of its API), `place` (the path of the first group), `groups`, and the methods
    `git_path(repo)`, `route(components, request)`, `page(items, request)` and `fill()`, which plants secrets.
    """

    authorization, refusal = f"Bearer {TOKEN}", (401, {}, {})

    def __init__(self, folder, store):
        super().__init__(folder)
        self.store, self.root, self.token = store, "", TOKEN
        self.web = f"http://127.0.0.1:{self.server_port}"
        names = ("app", "fork", "Web.Site", "tail-", "last", "other")
        self.repos = [Repo(n, self.groups[n == 6], name, parent=int(n == 2)) for n, name in enumerate(names, 1)]
        self.content = {}
        """For a path in the API: a list to page, a response, or a function of the request that gives one of these."""
        self.planted = {}
        """The path and the link that the finding of each secret should have."""
        self.asked, self.next_server = [], self.web
        self.before = lambda _path: None
        """Called before each request to the API. A response that it returns is sent instead."""

    def name(self, path=None, options=""):
        """The `org://` name of a path."""
        query = "&".join(filter(None, (f"kind={self.kind}", self.root and f"root={self.root}", options)))
        return f"org+{self.web}/{self.place if path is None else path}?{query}"

    def clone_url(self, repo, user=""):
        """The URL of a repository."""
        return self.web.replace("://", f"://{user}") + "/" + quote(self.git_path(repo))

    def secret(self, path, link):
        """Return a new secret that should be found at a path, with a link to a page of this server."""
        secret = f"GSPTOKEN{len(self.planted):06}Q"
        self.planted[secret] = path, self.web + link
        return secret

    def commit(self, path, link, ref="refs/heads/main"):
        """Commit a secret to the repository at a path. COMMIT in the link stands for the commit's id."""
        secret, place = self.secret("a.txt", link), self.folder / path
        writer = RepoWriter(pygit2.Repository(place)) if place.exists() else RepoWriter.create(place, bare=True)
        commit = writer.commit({b"a.txt": secret.encode()}, (), ref=ref)
        self.planted[secret] = "a.txt", self.web + link.replace("COMMIT", commit)

    def stored(self, text, status=302):
        """A download that redirects to the store."""
        return lambda _request: (status, {"Location": self.store.signed(text)}, b"")

    def cut(self, items, start):
        """Return a page, which is shorter than was asked for, and the start of the next one or None."""
        end = int(start) + 2
        return items[int(start) : end], end if end < len(items) else None

    def next_url(self, request, **changed):
        """The URL of a request with other parameters."""
        pairs = [pair for pair in request.pairs if pair[0] not in changed]
        return f"{self.next_server}{request.path}?{urlencode([*pairs, *changed.items()])}"

    def answer(self, request, body):
        """Status, headers and body of a response."""
        path, _, query = request.path.removeprefix(self.root).partition("?")
        if path.endswith(("/info/refs", "/git-upload-pack")):
            request.path = f"{unquote(path)}?{query}"
            return super().answer(request, body)
        self.asked.append(inner := unquote(path.removeprefix(self.base)))
        pairs = parse_qsl(query)
        asked = SimpleNamespace(path=path, pairs=pairs, query=dict(pairs), headers=request.headers)
        found = self.before(inner) if request.path.startswith(f"{self.root}{self.base}/") else MISSING
        if found is None and request.headers.get("Authorization") != self.authorization:
            found = self.refusal
        if found is None and (found := self.content.get(inner)) is None:
            found = self.route([unquote(one) for one in path.removeprefix(self.base).split("/")[1:]], asked)
        found = found(asked) if callable(found) else found
        found = self.page(found, asked) if isinstance(found, list) else found
        status, headers, data = (200, {}, found) if isinstance(found, dict | bytes) else found or MISSING
        return status, headers, data if isinstance(data, bytes) else json.dumps(data).encode()
