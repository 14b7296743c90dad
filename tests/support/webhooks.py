"""Bodies of webhooks, with the fields that their providers document, and the URLs that each has for its repository."""

from __future__ import annotations

import hmac
import json
from typing import Any, NamedTuple
from urllib.parse import urlencode


class Hook(NamedTuple):
    """A body, and the ways in which a target or a clone's origin may spell the repository that it is about."""

    body: bytes
    spellings: tuple[str, ...]


def signed(body: bytes, word: str) -> dict[str, str]:
    """The header with which GitHub signs a body."""
    return {"x-hub-signature-256": "sha256=" + hmac.new(word.encode(), body, "sha256").hexdigest()}


def push(url: str, commit: str = "") -> bytes:
    """The body of a push to the branch `main`."""
    return json.dumps({"repository": {"clone_url": url}, "ref": "refs/heads/main", "after": commit}).encode()


def _hook(value: dict[str, Any], *spellings: str, encoding: str = "utf-8") -> Hook:
    return Hook(json.dumps(value).encode(encoding), spellings)


def _github(name: str) -> dict[str, Any]:
    """As in https://docs.github.com/en/webhooks/webhook-events-and-payloads, under `push`."""
    repository = {"name": name, "full_name": f"ada/{name}", "clone_url": f"https://github.example/ada/{name}.git"}
    return {"ref": "refs/heads/main", "head_commit": {"message": "1 + 1 & 100% of ü"}, "repository": repository}


def _bitbucket(key: str, slug: str, *clones: str) -> dict[str, Any]:
    """https://confluence.atlassian.com/bitbucketserver0818/event-payload-1369443392.html; not every body has links."""
    links = {"links": {"clone": [{"href": url, "name": url.partition(":")[0]} for url in clones]}} if clones else {}
    return {"slug": slug, "name": f"The {slug}", "scmId": "git", "project": {"key": key, "name": "A project"}, **links}


def _azure(project: str, name: str, url: str) -> dict[str, Any]:
    """https://learn.microsoft.com/azure/devops/service-hooks/events#git.push; `url` of a repository is the API's."""
    api = "https://dev.azure.com/org/_apis/git/repositories/0a0a0a0a-1111-2222-3333-444444444444"
    return {"name": name, "url": api, "project": {"name": project}, "remoteUrl": url}


HOOKS = {
    "github-form": Hook(urlencode({"payload": json.dumps(_github("form"))}).encode(), ("git@github.example:ada/form.git",)),
    "bom": _hook(_github("bom"), "https://github.example/Ada/Bom", encoding="utf-8-sig"),
    "utf-16": _hook(_github("wide"), "https://github.example/ada/wide.git", encoding="utf-16"),
    "utf-16-without-bom": _hook(_github("big"), "https://github.example/ada/big.git", encoding="utf-16-be"),
    "bitbucket-push": _hook(
        {"eventKey": "repo:refs_changed", "repository": _bitbucket("PROJ", "plain")},
        "ssh://git@bb.example:7999/proj/plain.git",
        "https://ada@bb.example/scm/PROJ/plain.git",
        "https://bb.example:8443/bitbucket/scm/proj/plain.git",
        "https://bb.example/projects/PROJ/repos/plain/browse",
    ),
    "bitbucket-links": _hook(
        {"eventKey": "repo:refs_changed", "repository": _bitbucket("PROJ", "linked", "https://bb.example/bitbucket/scm/proj/linked.git")},
        "ssh://git@bb.example:7999/proj/linked.git",
        "https://bb.example/bitbucket/scm/PROJ/linked.git",
    ),
    "bitbucket-personal": _hook(
        {"eventKey": "repo:refs_changed", "repository": _bitbucket("~ADA", "own")},
        "https://bb.example/scm/%7Eada/own.git",
        "ssh://git@bb.example:7999/~ada/own.git",
        "https://bb.example/users/ada/repos/own",
    ),
    "bitbucket-mirror": _hook(
        {"eventKey": "mirror:repo_synchronized", "mirrorServer": {"name": "near"}, "repository": _bitbucket("PROJ", "copy", "https://near.example/scm/upstream/proj/copy.git", "ssh://git@near.example:7999/upstream/proj/copy.git")},
        "https://near.example/scm/upstream/proj/copy.git",
        "ssh://git@near.example:7999/upstream/proj/copy.git",
    ),
    "bitbucket-pull-request": _hook(
        {"eventKey": "pr:from_ref_updated", "pullRequest": {"fromRef": {"repository": _bitbucket("~BOB", "fork")}, "toRef": {"repository": _bitbucket("PROJ", "base")}}},
        "https://bb.example/scm/~bob/fork.git",
        "https://bb.example/scm/proj/base.git",
    ),
    "azure-push": _hook(
        {"eventType": "git.push", "resource": {"repository": _azure("My Project", "App", "https://org@dev.azure.com/org/My%20Project/_git/App")}},
        "git@ssh.dev.azure.com:v3/org/My%20Project/App",
        "ssh://git@ssh.dev.azure.com/v3/org/My%20Project/App",
        "org@vs-ssh.visualstudio.com:v3/org/My%20Project/App",
        "https://dev.azure.com/org/my%20project/_git/app",
        "https://org.visualstudio.com/My%20Project/_git/App",
        "https://org.visualstudio.com/DefaultCollection/My%20Project/_git/_optimized/App",
    ),
    "azure-named-as-its-project": _hook(
        {"eventType": "git.push", "resource": {"repository": _azure("Same", "Same", "https://org.visualstudio.com/DefaultCollection/_git/Same")}},
        "https://org@dev.azure.com/org/Same/_git/Same",
        "https://dev.azure.com/org/_git/Same",
        "git@ssh.dev.azure.com:v3/org/Same/Same",
    ),
    "azure-server-comment": _hook(
        {"eventType": "ms.vss-code.git-pullrequest-comment-event", "resource": {"pullRequest": {"repository": _azure("Inner", "Tool", "http://tfs.example:8080/tfs/Coll/Inner/_git/Tool")}}},
        "ssh://tfs.example:22/tfs/Coll/Inner/_git/Tool",
        "ssh://tfs.example:22/tfs/Coll/Inner/_ssh/Tool",
    ),
}  # fmt: skip
