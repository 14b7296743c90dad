"""A mock of Azure DevOps."""

from tests.support.hosts.server import CREATED, LOGIN_PAGE, PUSHED, YESTERDAY, MockHost, Repo, basic


class Azure(MockHost):
    """The organisation `acme`, with the projects `My Shop` and `other`."""

    kind, base, place, groups = "azure", "/acme", "acme/My Shop", ("My Shop", "other")
    authorization, refusal = basic(""), (203, {}, LOGIN_PAGE)

    def git_path(self, repo):
        """The path of a repository on the server."""
        return f"{self.base[1:]}/{repo.group}/_git/{repo.name}"

    def _repository(self, repo):
        return (
            {"id": str(repo.id), "name": repo.name, "project": {"name": repo.group, "visibility": "private"}}
            | {"remoteUrl": self.clone_url(repo, "acme@"), "size": 1000 * repo.id, "isDisabled": False}
            | ({"isFork": True} if repo.parent else {})
            | dict(repo.fields)
        )

    def route(self, components, request):
        """The answer to a request for repositories."""
        match components:
            case ["_apis", "projects"]:
                return [{"name": name} for name in dict.fromkeys(one.group for one in self.repos)]
            case [project, "_apis", "git", "repositories"]:
                found = [self._repository(one) for one in self.repos if one.group.lower() == project.lower()]
                return {"count": len(found), "value": found} if found else None
            case [*project, "_apis", "git", "repositories", key]:
                for one in self.repos:
                    if key in (str(one.id), one.name) and project in ([], [one.group]):
                        parent = one.parent and request.query.get("includeParent") == "true"
                        return self._repository(one) | ({"parentRepository": {"id": str(one.parent)}} if parent else {})
        return None

    def page(self, items, request):
        """One page of a list."""
        if request.query.get("api-version") != "7.1":
            return 400, {}, b""
        if not request.path.endswith(("/projects", "/builds", "/pullrequests")):
            return {"count": len(items), "value": items}
        skips = request.path.endswith("/pullrequests")
        page, more = self.cut(items, request.query.get("$skip" if skips else "continuationToken", 0))
        return 200, {"X-MS-ContinuationToken": more} if more and not skips else {}, {"count": len(page), "value": page}

    def fill(self):
        """Plant secrets in all parts of the first repository, and in the wiki, which is a hidden repository."""
        api, web, secret, ada = "/My Shop/_apis", "/acme/My%20Shop", self.secret, {"displayName": "ada"}
        pulls, page, run = f"{api}/git/repositories/1/pullrequests", f"{web}/_git/app/pullrequest", f"{web}/_build/8"
        line = "?path=/a.txt&version=GCCOMMIT&line=1&lineEnd=2&lineStartColumn=1&lineEndColumn=1&_a=contents"
        for ref in ("refs/heads/main", "refs/pull/3/merge"):
            self.commit("acme/My Shop/_git/app", f"{web}/_git/app{line}", ref)
        self.repos.append(Repo(7, "My Shop", "My-Shop.wiki"))
        self.commit("acme/My Shop/_git/My-Shop.wiki", f"{web}/_git/My-Shop.wiki{line}", "refs/heads/wikiMaster")
        texts = {
            1: None,
            2: secret("pulls/2", f"{page}/2"),
            3: "so " * 130 + secret("pulls/3/description", f"{page}/3"),
        }
        closed = {"title": "Help", "createdBy": ada, "creationDate": CREATED, "closedDate": PUSHED}
        listed = [closed | {"pullRequestId": n, "description": text and text[:400]} for n, text in texts.items()]
        comment = secret("pulls/3/comments/5/1", f"{page}/3?discussionId=5")
        build = {"id": 8, "status": "completed", "finishTime": YESTERDAY, "requestedFor": ada, "definition": {"id": 2}}
        build["_links"] = {"web": {"href": self.web + run}}
        log, signed = secret("logs/8/1", run).encode(), secret("artefacts/8/PipelineArtifact", run)
        urls = {"Container": f"{self.web}{web}/_apis/drop", "FilePath": "file://share/drop"}
        urls["PipelineArtifact"] = "https://example.artifacts.visualstudio.com/never-requested"
        self.content |= {
            f"{api}/wiki/wikis": [
                {"name": "Renamed", "type": "projectWiki", "repositoryId": "7"},
                {"name": "Docs", "type": "codeWiki", "repositoryId": "1"},
            ],
            pulls: lambda request: listed if request.query.get("searchCriteria.status") == "all" else [],
            f"{pulls}/3": listed[2] | {"description": texts[3]},
            f"{pulls}/3/threads": [{"id": 5, "comments": [{"id": 1, "content": comment, "author": ada}]}],
            f"{api}/build/builds": lambda request: [build] if request.query["repositoryId"] == "1" else [],
            f"{api}/build/builds/8/logs": [{"id": 1, "lineCount": 1}],
            f"{api}/build/builds/8/logs/1": lambda request: log if request.headers["Accept"] == "text/plain" else {},
            f"{api}/build/builds/8/artifacts": [
                {"name": kind, "resource": {"type": kind, "downloadUrl": url}} for kind, url in urls.items()
            ],
            f"{api}/drop": secret("artefacts/8/Container", run).encode(),
            f"{api}/pipelines/2/runs/8/artifacts": lambda _: {"signedContent": {"url": self.store.signed(signed)}},
        }
