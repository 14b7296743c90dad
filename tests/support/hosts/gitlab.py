"""A mock of GitLab."""

from tests.support.hosts.server import CREATED, PUSHED, YESTERDAY, MockHost
from tests.support.repo_base import RepoWriter

_BY = {"author": {"username": "ada"}, "created_at": CREATED, "updated_at": PUSHED}


class GitLab(MockHost):
    """The group `acme` with the subgroup `acme/team`, and the user `ada`."""

    kind, base, place, groups = "gitlab", "/api/v4", "acme", ("acme/team", "ada")

    def git_path(self, repo):
        """The path of a repository on the server."""
        return f"{repo.group}/{repo.name}.git"

    def _project(self, repo):
        path = f"{repo.group}/{repo.name}"
        return (
            {"id": repo.id, "path_with_namespace": path, "http_url_to_repo": self.clone_url(repo), "archived": False}
            | {"web_url": f"{self.web}/{path}", "visibility": "internal", "topics": ["pay"], "empty_repo": False}
            | {"created_at": CREATED, "last_activity_at": PUSHED, "repository_access_level": "enabled"}
            | ({"forked_from_project": {"id": repo.parent}} if repo.parent else {})
            | dict(repo.fields)
        )

    def route(self, components, request):
        """The answer to a request for repositories."""
        match components:
            case ["groups", "acme" | "acme/team" as group, "projects"]:
                below = request.query.get("include_subgroups") == "true"
                groups = (group, f"{group}/team") if below else (group,)
                return [self._project(one) for one in self.repos if one.group in groups]
            case ["users", "ada", "projects"]:
                return [self._project(one) for one in self.repos if one.group == "ada"]
            case ["projects"]:
                return [self._project(one) for one in self.repos]
            case ["projects", key]:
                for one in self.repos:
                    if key in (str(one.id), f"{one.group}/{one.name}"):
                        size = {"statistics": {"repository_size": 1000 * one.id}}
                        return self._project(one) | (size if request.query.get("statistics") == "true" else {})
        return None

    def page(self, items, request):
        """One page of a list."""
        if since := request.query.get("updated_after"):
            items = [one for one in items if one["updated_at"] >= since]
        number = int(request.query.get("page", 1))
        page, more = self.cut(items, 2 * number - 2)
        headers = {"Link": f'<{self.next_url(request, page=number + 1)}>; rel="next"'} if more else {}
        return 200, headers | ({} if "pagination" in request.query else {"X-Total": len(items)}), page

    def fill(self):
        """Plant secrets in all parts of the first repository. The second has a wiki without a commit."""
        web, api, secret = "/acme/team/app/-", "/projects/1", self.secret
        for ref in ("refs/heads/main", "refs/merge-requests/3/head"):
            self.commit("acme/team/app.git", f"{web}/blob/COMMIT/a.txt#L1", ref)
        self.commit("acme/team/app.wiki.git", f"{web}/wikis/a?version_id=COMMIT")
        self.commit("acme/team.wiki.git", "/groups/acme/team/-/wikis/a?version_id=COMMIT")
        self.commit("acme/team/app/snippets/4.git", f"{web}/snippets/4")
        RepoWriter.create(self.folder / "acme/team/fork.wiki.git", bare=True)
        for part, path in (("issues", "issues"), ("pulls", "merge_requests")):
            page = f"{web}/{path}/3"
            item = {"id": 903, "iid": 3, "title": "Help", "web_url": self.web + page, "user_notes_count": 3}
            self.content[f"{api}/{path}"] = [_BY | item | {"description": secret(f"{part}/3", page)}]
            self.content[f"{api}/{path}/3/notes"] = [
                _BY | {"id": n, "system": False, "body": secret(f"{part}/3/comments/{n}", f"{page}#note_{n}")}
                for n in (5, 6, 7)
            ]
        key, page, upload = "releases/v%2F1", f"{web}/releases/v%2F1", f"/uploads/{'ab' * 16}/a.txt"
        urls = (f"{self.web}/-/project/1{upload}", f"{self.web}{web}/jobs/8/artifacts/raw/a.txt", f"{self.store.web}/a")
        assets = {"links": [{"id": n, "name": "a.txt", "url": url} for n, url in enumerate(urls)]}
        job = {"status": "failed", "created_at": YESTERDAY, "user": {"username": "ada"}}
        snippet = {"http_url_to_repo": f"{self.web}/acme/team/app/snippets/4.git", "project_id": 1}
        self.content |= {
            "/groups/acme/descendant_groups": [{"id": 2, "full_path": "acme/team"}],
            "/groups/acme/team/wikis": [{"slug": "a"}],
            f"{api}/snippets": [_BY | snippet | {"web_url": f"{self.web}{web}/snippets/4"}],
            f"{api}/releases": [_BY | {"tag_name": "v/1", "description": secret(key, page), "assets": assets}],
            api + upload: secret(f"{key}/files/0/a.txt", page).encode(),
            f"{api}/jobs/8/artifacts/a.txt": secret(f"{key}/files/1/a.txt", page).encode(),
            f"{api}/jobs": [
                job | {"id": 9, "status": "running"},
                job | {"id": 8, "artifacts_file": {"filename": "artifacts.zip"}, "artifacts_expire_at": YESTERDAY},
                job | {"id": 7, "artifacts_expire_at": YESTERDAY},
                job | {"id": 6, "created_at": CREATED},
            ],
            f"{api}/jobs/9/trace": b"GSPTOKEN999999Q",
            f"{api}/jobs/6/trace": b"GSPTOKEN999999Q",
            f"{api}/jobs/8/trace": secret("logs/8", f"{web}/jobs/8").encode(),
            f"{api}/jobs/8/artifacts": self.stored(secret("artefacts/8", f"{web}/jobs/8")),
        }
