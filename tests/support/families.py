"""An organisation with forks, served by Git's own HTTP server and listed as Gitea lists it."""

import json
import shutil
from collections import Counter

import pygit2

from tests.support.forge import MAIN, Forge
from tests.support.realgit import git
from tests.support.repo_base import EPOCH


def text(draw, lines=60):
    """A file without secrets that compresses badly."""
    return b"".join(b"%d %d\n" % (draw.getrandbits(28), draw.getrandbits(28)) for _ in range(lines))


def add_commits(path, changes, *, ref=MAIN, parents=None, message=b"Change", when=lambda: EPOCH):
    """Add one commit for each mapping from paths to content, in which None deletes. By default all have one date."""
    if parents is None:
        found = pygit2.Repository(path).references.get(ref)
        parents = [] if found is None else [str(found.target)]
    stream = []
    for files in changes:
        who = b"committer Ada <ada@example.com> %d +0000" % when()
        stream.append(b"commit %s\n%s\ndata %d\n%s\n" % (ref.encode(), who, len(message), message))
        stream += (f"{word} {parent}\n".encode() for word, parent in zip(("from", "merge"), parents, strict=False))
        parents = []
        for name, data in files.items():
            stream.append(
                b"D %s\n" % name if data is None else b"M 100644 inline %s\ndata %d\n%s\n" % (name, len(data), data)
            )
    git(path, "fast-import", "--quiet", "--force", data=b"".join(stream))


class FamilyForge(Forge):
    """Serves the organisation `acme`, and counts the bytes that each repository's fetches get."""

    def __init__(self, folder):
        super().__init__(folder)
        self.listed, self.sent = {}, Counter()
        self.name = f"org+http://127.0.0.1:{self.server_port}/acme?kind=gitea"
        self.before = lambda _name, _body: None
        """Called for each request of Git. It may return the status of a failure."""

    def path(self, name):
        """The bare repository."""
        return self.folder / f"{name}.git"

    def create(self, name, parent=None):
        """Add an empty repository or a fork, and return its path."""
        self.listed[name] = {"id": name, "parent": parent and {"id": self.listed[parent]["id"]}}
        if parent:
            shutil.copytree(self.path(parent), self.path(name))
        else:
            pygit2.init_repository(self.path(name), bare=True, initial_head="main")
        return self.path(name)

    def answer(self, request, body):
        """Status, headers and body of a response. Forks are listed before their parents."""
        if request.path.startswith("/api/v1/orgs/acme/repos"):
            rows = [{**row, "full_name": f"acme/{n}", "clone_url": self.url(n)} for n, row in self.listed.items()]
            return 200, {"Content-Type": "application/json"}, json.dumps(rows[::-1]).encode()
        name = request.path[1:].partition(".git/")[0]
        if status := self.before(name, body):
            return status, {}, b""
        status, headers, content = super().answer(request, body)
        self.sent[name] += len(content) if body else 0
        return status, headers, content
