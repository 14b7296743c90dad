"""Mocks of Bitbucket Cloud and of Bitbucket Data Center."""

from tests.support.hosts.server import CREATED, PUSHED, YESTERDAY, MockHost


class Cloud(MockHost):
    """The workspaces `acme` and `ada`. Repositories with an odd id are in the project ODD."""

    kind, base, place, groups = "bitbucket", "/2.0", "acme", ("acme", "ada")

    def git_path(self, repo):
        """The path of a repository on the server."""
        return f"{repo.group}/{repo.name}.git"

    def _repository(self, repo):
        path = f"{repo.group}/{repo.name}"
        clone = [{"name": "ssh", "href": f"git@host:{path}"}, {"name": "https", "href": self.clone_url(repo, "ada@")}]
        return (
            {"uuid": f"{{{repo.id}}}", "full_name": path, "is_private": True, "language": "go", "size": 1000 * repo.id}
            | {"links": {"clone": clone, "html": {"href": f"{self.web}/{path}"}}, "mainbranch": {"name": "main"}}
            | {"created_on": CREATED, "updated_on": PUSHED}
            | {"parent": {"uuid": f"{{{repo.parent}}}"} if repo.parent else None}
            | dict(repo.fields)
        )

    def route(self, components, request):
        """The answer to a request for repositories."""
        match components:
            case ["repositories", "acme" | "ada" as workspace]:
                odd = request.query.get("q") == 'project.key="ODD"'
                return [self._repository(one) for one in self.repos if one.group == workspace and one.id % 2 >= odd]
            case ["repositories", workspace, name]:
                for one in self.repos:
                    if (workspace, name) in ((one.group, one.name), ("{}", f"{{{one.id}}}")):
                        return self._repository(one)
        return None

    def page(self, items, request):
        """One page of a list."""
        pulls, number = request.path.endswith("/pullrequests"), int(request.query.get("page", 1))
        if int(request.query.get("pagelen", 10)) > (50 if pulls else 100):
            return 400, {}, {"type": "error", "error": {"message": "Invalid pagelen"}}
        if pulls:
            since = request.query.get("q", "").removeprefix("updated_on>=")
            items = [one for one in items if ("state", one["state"]) in request.pairs and one["updated_on"] >= since]
        page, more = self.cut(items, 2 * number - 2)
        following = (
            {"next": self.next_url(request, page=number + 1)} if more and "/pipelines" not in request.path else {}
        )
        return {"values": page, "size": len(items), "page": number, "pagelen": 2} | following

    def fill(self):
        """Plant secrets in all parts of the first repository."""
        api, secret, page = "/repositories/acme/app", self.secret, "/acme/app/pull-requests/3"
        self.commit("acme/app.git", "/acme/app/src/COMMIT/a.txt#lines-1")
        self.commit("snippets/acme/Xy/a.git", "/snippets/acme/Xy")
        snippet, ada = f"{self.web}/snippets/acme/Xy", {"display_name": "ada"}
        by = {"user": ada, "created_on": CREATED}
        pull = {"id": 3, "state": "DECLINED", "author": ada, "created_on": CREATED, "updated_on": PUSHED}
        comment = secret("pulls/3/comments/5", f"{page}#comment-5")
        run = {"created_on": YESTERDAY, "creator": ada}
        log = self.stored(secret("logs/8/s", "/acme/app/pipelines/results/8/steps/%7Bs%7D"), 307)
        self.content |= {
            "/snippets/acme": [{"links": {"html": {"href": snippet}, "clone": [{"href": f"{snippet}/a.git"}]}}],
            f"{api}/pullrequests": [pull | {"summary": {"raw": secret("pulls/3", page)}, "comment_count": 1}],
            f"{api}/pullrequests/3/comments": [by | {"id": 5, "content": {"raw": comment}, "deleted": False}],
            f"{api}/downloads": [by | {"name": "a b.txt", "size": 15}],
            f"{api}/downloads/a b.txt": self.stored(secret("releases/files/a b.txt", "/acme/app/downloads/")),
            "/repositories/acme/fork/downloads": (402, {}, b""),
            f"{api}/pipelines": [
                run | {"uuid": "{p}", "build_number": 8, "state": {"name": "IN_PROGRESS", "stage": {"name": "PAUSED"}}}
            ],
            f"{api}/pipelines/{{p}}/steps": [
                *({"uuid": n, "state": {"name": "COMPLETED", "result": {"name": "NOT_RUN"}}} for n in ("{q}", "{r}")),
                {"uuid": "{s}", "state": {"name": "COMPLETED", "result": {"name": "SUCCESSFUL"}}},
                {"uuid": "{t}", "state": {"name": "PENDING", "stage": {"name": "PAUSED"}}},
            ],
            f"{api}/pipelines/{{p}}/steps/{{t}}/log": b"GSPTOKEN999999Q",
            f"{api}/pipelines/{{p}}/steps/{{s}}/log": lambda request: (
                log(request) if request.headers["Accept"] == "*/*" else (406, {}, b"")
            ),
        }


class DataCenter(MockHost):
    """The project ACME and the user `ada`. The fifth repository is archived."""

    kind, base, place, groups = "bitbucket-dc", "/rest/api/latest", "projects/ACME", ("ACME", "~ADA")

    def git_path(self, repo):
        """The path of a repository on the server."""
        return f"scm/{repo.group.lower()}/{repo.name}.git"

    def _repository(self, repo):
        clone = [{"name": "ssh", "href": "ssh://git@host:7999/a.git"}, {"name": "http", "href": self.clone_url(repo)}]
        return (
            {"id": repo.id, "slug": repo.name, "project": {"key": repo.group, "public": False}, "public": False}
            | {"state": "AVAILABLE", "archived": repo.id == 5, "links": {"clone": clone}}
            | ({"origin": {"id": repo.parent}} if repo.parent else {})
            | dict(repo.fields)
        )

    def route(self, components, request):
        """The answer to a request for repositories."""
        every = [self._repository(one) for one in self.repos]
        match components:
            case ["repos"]:
                return [one for one in every if request.query.get("archived") == "ALL" or not one["archived"]]
            case ["projects", key, "repos", *slug] if key.upper() in self.groups:
                found = [one for one in every if one["project"]["key"] == key.upper()]
                return next((one for one in found if [one["slug"]] == slug), None) if slug else found
        return None

    def page(self, items, request):
        """One page of a list."""
        page, more = self.cut(items, request.query.get("start", 0))
        return {"values": page, "size": len(page), "isLastPage": not more} | ({"nextPageStart": more} if more else {})

    def fill(self):
        """Plant secrets in all parts of the first repository."""
        app, ada, times = "/projects/ACME/repos/app", {"name": "ada"}, {"createdDate": 1577836800000, "updatedDate": 1}
        page, replies = f"{app}/pull-requests/3/overview", []
        for ref in ("refs/heads/main", "refs/pull-requests/3/from"):
            self.commit("scm/acme/app.git", f"{app}/browse/a.txt?at=COMMIT#1", ref)

        def comment(number, replies):
            text = self.secret(f"pulls/3/comments/{number}", f"{page}?commentId={number}")
            return times | {"id": number, "text": text, "author": ada, "comments": replies}

        for number in (7, 6):
            replies = [comment(number, replies)]
        pull = times | {"id": 3, "author": {"user": ada}, "description": self.secret("pulls/3", page)}
        added = {"action": "COMMENTED", "commentAction": "ADDED"}
        self.content[f"{app}/pull-requests"] = lambda request: [pull] if request.query.get("state") == "ALL" else []
        self.content[f"{app}/pull-requests/3/activities"] = [
            added | {"id": 13, "comment": comment(8, [])},
            added | {"id": 12, "comment": comment(5, replies)},
            {"id": 11, "action": "OPENED"},
        ]
