"""A Git server with Gitea's list of the organisation `acme`, which a test can change and break at any moment."""

from __future__ import annotations

import json

from tests.support.gitserver import GitServer
from tests.support.repo_base import RepoWriter, body
from tests.support.repos import plain_token


class ListedServer(GitServer):
    """`items` are the listed repositories by name. `refusal` is a status with headers that the API gives instead."""

    def __init__(self, root):
        super().__init__(root)
        self.root, self.items, self.refusal, self.hidden, self.listings = root, {}, None, set(), 0
        self.name = f"org+{self.url('acme')}?kind=gitea"

    def push(self, name, number, *, listed=True):
        """Commit a secret in a file that is named by the number. Unless `listed`, the listing does not show that."""
        writer = RepoWriter.create(self.root / "acme" / f"{name}.git", bare=True)
        commit = writer.commit({b"%d" % number: body(plain_token(number))}, ref="refs/heads/main")
        item = self.items.get(name, {"id": number, "full_name": f"acme/{name}", "clone_url": self.clone(name)})
        self.items[name] = item | ({"updated_at": f"2020-01-01T00:00:{number:02}Z"} if listed else {})
        return str(commit)

    def clone(self, name):
        """The URL of a repository."""
        return self.url(f"acme/{name}.git")

    def _answer(self, environ, start):
        if not environ["PATH_INFO"].startswith("/api/"):
            return super()._answer(environ, start)
        known, items = environ["PATH_INFO"].endswith("/acme/repos"), dict(self.items)
        self.listings += known
        status, headers = self.refusal or ("200 OK" if known else "404 Not Found", [])
        start(status, [*headers, ("Content-Type", "application/json"), ("X-Total-Count", str(len(items)))])
        return [json.dumps([item for name, item in items.items() if name not in self.hidden]).encode()]
