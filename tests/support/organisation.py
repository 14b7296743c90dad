"""Fills a Gitea with a made-up organisation of 30 repositories and 61 secrets.

Eight are forks: two add nothing, and the parents of two have gone far ahead. One is empty, and one is archived.
Eight of the secrets are outside the branches: in a closed pull request, an issue, the wiki and a release.
"""

import base64
import string
from itertools import count
from random import Random

from tests.support import tokens
from tests.support.realgit import git
from tests.support.streaming import eventually


class Organisation:
    """`scale` multiplies the lengths of the histories: at 20, the packs have about 135 MB."""

    def __init__(self, gitea, folder, *, scale, private):
        self._gitea, self._folder, self._rng, self._clock = gitea, folder, Random(7), count(1_700_000_000, 600)
        self._words = [tokens.chars(self._rng, 3 + number % 7, string.ascii_lowercase) for number in range(3000)]
        self._lines = 15 * scale
        self.name = gitea.organisation()
        self.in_code, self.elsewhere = set(), set()
        self.repositories = [f"app-{number:02}" for number in range(22)] + [f"fork-{number}" for number in range(8)]
        git(folder, "init", "-q", "--bare")
        for number, name in enumerate(self.repositories[:22]):
            gitea.create(f"{self.name}/{name}", private=private and number % 2 == 1)
        for number, name in enumerate(self.repositories[:21]):
            self._commit(name, None, scale * (30 if number < 8 else 5), secrets=2)
        for number in range(8):
            parent, fork = f"app-{number:02}", f"fork-{number}"
            self._await(parent, "main")
            self._api("POST", f"{parent}/forks", {"organization": self.name, "name": fork})
            if number >= 2:
                self._commit(fork, parent, 10)
            if number >= 4:
                self._commit(parent, parent, scale * (20 if number >= 6 else 1))
        self._commit("app-10", "app-10", 1, secrets=0, message=self._secret(self.in_code))
        self._add_other_content("app-10")
        self._api("PUT", "app-11/topics", {"topics": ["payments", "java"]})
        self._api("PATCH", "app-12", {"archived": True})

    @property
    def urls(self):
        """The URLs of all repositories."""
        return [self._gitea.url(f"{self.name}/{name}") for name in self.repositories]

    def _api(self, method, path, *body):
        return self._gitea.api(method, f"/repos/{self.name}/{path}", *body)

    def _await(self, name, branch):
        """Wait until Gitea has processed a push, which it does in a queue."""
        assert eventually(lambda: branch in [one["name"] for one in self._api("GET", f"{name}/branches") or ()])

    def _secret(self, kind):
        kind.add(token := tokens.github(self._rng).decode())
        return f"GITHUB_TOKEN={token}\n"

    def _line(self):
        return "    {} = {}({}, {})\n".format(*self._rng.choices(self._words, k=4))

    def _commit(self, name, after, commits, *, secrets=1, message="Change"):
        """Push commits to `repository` or `repository+branch`, on top of what was last pushed to `after`."""
        repository, _, branch = name.partition("+")
        files, stream = {}, [f"reset refs/made/{name}\nfrom refs/made/{after}^0\n" if after else ""]
        for number in range(commits):
            changed = {}
            for part in self._rng.sample(range(40), 2):
                lines = files[part] = files.get(part) or [self._line() for _ in range(self._lines)]
                for place in self._rng.sample(range(self._lines), 12):
                    lines[place] = self._line()
                changed[f"src/part{part}.py"] = "".join(lines)
            if number < secrets:
                changed[f"conf/{self._rng.choice(self._words)}.env"] = self._secret(
                    self.elsewhere if branch else self.in_code
                )
            stream.append(f"commit refs/made/{name}\ncommitter Ada <ada@example.org> {next(self._clock)} +0000\n")
            stream.append(f"data {len(message)}\n{message}\n")
            stream += [f"M 100644 inline {path}\ndata {len(text)}\n{text}\n" for path, text in changed.items()]
        git(self._folder, "fast-import", "--quiet", data="".join(stream).encode())
        self._gitea.push(self._folder, f"{self.name}/{repository}", f"refs/made/{name}:refs/heads/{branch or 'main'}")

    def _add_other_content(self, name):
        def post(path, **fields):
            return self._api("POST", f"{name}/{path}", {"body": self._secret(self.elsewhere), **fields})

        self._commit(f"{name}+proposal", name, 1)
        self._await(name, "proposal")
        pull = post("pulls", head="proposal", base="main", title="Proposal")["number"]
        post(f"pulls/{pull}/reviews", event="COMMENT")
        self._api("PATCH", f"{name}/pulls/{pull}", {"state": "closed"})
        self._api("DELETE", f"{name}/branches/proposal")
        post(f"issues/{post('issues', title='It fails')['number']}/comments")
        page = base64.b64encode(self._secret(self.elsewhere).encode()).decode()
        self._api("POST", f"{name}/wiki/new", {"title": "Home", "content_base64": page})
        assets = f"{name}/releases/{post('releases', tag_name='v1', name='v1')['id']}/assets?name=a.txt"
        self._api("POST", assets, self._secret(self.elsewhere).encode(), "application/octet-stream")
