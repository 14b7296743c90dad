"""Commands on an organisation of a mock GitHub, logged in as an App."""

import io
import shutil
import time
import zipfile

import pygit2
import pytest

from gossip.flows.targets.mirrors import FETCHES_AT_ONCE
from tests.bench.many_repositories import trial
from tests.support.cli import scan
from tests.support.github import app, github, said
from tests.support.packages import needs
from tests.support.provider import desk, lines_of, provider, tokens, verdicts
from tests.support.watching import Watching

__all__ = ["app", "desk", "github", "provider"]  # fixtures
pytestmark = pytest.mark.usefixtures("app")
TEXTS = [lines_of([token]) for token in tokens(20)]


def _file(number):
    return {b"%d.env" % number: TEXTS[number].encode()}


def _zipped(text):
    with zipfile.ZipFile(data := io.BytesIO(), "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("build.txt", text)
    return data.getvalue()


def _add_content(github):
    """Put a secret into everything that belongs to `acme/app`, and return the pages of those outside Git by path."""
    web, texts = f"{github.web}/acme/app", iter(TEXTS[3:])
    times = dict.fromkeys(("created_at", "updated_at"), time.strftime("%FT%TZ", time.gmtime(time.time() - 3600)))
    pages = {f"logs/{run}/{n}": f"{web}/actions/runs/{run}/attempts/{n}" for run, n in ((21, 1), (20, 1), (20, 2))}
    files = {f"actions/runs/{key[5:7]}/attempts/{key[8]}/logs": _zipped(next(texts)) for key in [*pages, "logs/21/2"]}
    files |= {"releases/assets/9": next(texts).encode(), "actions/artifacts/30/zip": _zipped(next(texts))}
    pages |= {"releases/8/files/9/a.env": f"{web}/releases/tag/v1", "artefacts/30/out": f"{web}/actions/runs/20"}

    def text(key, page, **more):
        pages[key] = f"{web}/{page}"
        return {"id": int(key[-1]), "body": next(texts), "html_url": pages[key], "user": None, **times, **more}

    api, artefact = f"{github.web}/api/v3/repos/acme/app", {"name": "out", "workflow_run": {"id": 20}, **times}
    lists = {
        "issues": [
            text("issues/1", "issues/1", number=1, title="Help", state="closed"),
            text("pulls/2", "pull/2", number=2, title="Fix", pull_request={}),
        ],
        "issues/comments": [
            text("issues/1/comments/3", "issues/1#issuecomment-3", issue_url=f"{api}/issues/1"),
            text("pulls/2/comments/4", "pull/2#issuecomment-4", issue_url=f"{api}/issues/2"),
        ],
        "pulls/2/reviews": [text("pulls/2/reviews/5", "pull/2#pullrequestreview-5")],
        "pulls/comments": [
            text("pulls/2/review-comments/6", "pull/2#discussion_r6", pull_request_url=f"{api}/pulls/2")
        ],
        "comments": [text("commits/abc/comments/7", "commit/abc#commitcomment-7", commit_id="abc")],
        "releases": [
            text("releases/8", "releases/tag/v1", assets=[{"id": 9, "name": "a.env", "digest": None, **times}])
        ],
        "actions/runs": [
            {"id": run, "run_attempt": 2, "status": status, **times}
            for run, status in ((21, "queued"), (20, "completed"))
        ],
        "actions/artifacts": [{"id": number, "expired": number == 32, **artefact} for number in (32, 31, 30)],
    }
    github.lists = {f"acme/app/{path}": items for path, items in lists.items()}
    github.files = {f"acme/app/{path}": data for path, data in (files | {"actions/artifacts/31/zip": None}).items()}
    github.push("acme/app.wiki", _file(1))
    before, proposed = github.push("acme/app", _file(2))
    pygit2.Repository(github.folder / "acme/app.git").references.create("refs/pull/2/head", proposed)
    github.force("acme/app", before)
    return pages


def test_all_parts(github, tmp_path):
    """Each finding has its page. The storage gets no login, none is stored, and a second run reads nothing again."""
    github.add("acme/app", _file(0))
    github.add("acme/plain", {b"a": b"text"})
    pages, github.page_size, github.storage.expiring = _add_content(github), 1, 1
    line = (github.name("acme", "with=all"), "--state", str(tmp_path / "state"))
    ran = scan(*line)
    assert (ran.code, ran.summary["losses_named"]) == (1, [])
    assert sorted(one["path"] for one in ran.findings) == sorted([*pages, "0.env", "1.env", "2.env"])
    assert {one["path"]: one["link"] for one in ran.findings if one["path"] in pages} == pages
    packs, again = github.packs, scan(*line)
    assert (again.findings, again.summary["bytes"], github.packs, github.storage.logins) == ([], 0, packs, [None] * 6)
    stored = ran.out + b"".join(path.read_bytes() for path in (tmp_path / "state").rglob("*") if path.is_file())
    assert [word for word in (b"made-up-for", b"never-kept", b"signature-") if word in stored] == []


def test_repositories_that_cannot_be_read(github):
    """Each is a named loss, and the others are scanned, although their size is given as 0."""
    for number, name in enumerate(("app", "x-403", "x-451", "x-disabled")):
        github.add(f"acme/{name}", _file(number), disabled=name == "x-disabled")
    github.odd = lambda path, _query: (
        path.startswith("/acme/x-4") and said(int(path[8:11]), "Repository access blocked")
    )
    ran = scan(github.name())
    assert (ran.code, [one["path"] for one in ran.findings], ran.summary["losses"]) == (3, ["0.env"], {"unreadable": 3})
    reasons = ("it is blocked, or the login", "blocked it for legal reasons", "GitHub has disabled it")
    assert [reason for reason in reasons if reason not in str(ran.summary["losses_named"])] == []
    assert scan(github.name("acme", "not-name=x-*")).code == 1


@pytest.mark.parametrize("github", ["/hub"], indirect=True)
def test_verify_fetches_as_the_app(github, desk, provider):
    """The state remembers the kind and the root of the server."""
    github.add("acme/app", _file(0))
    assert desk.run("scan", github.name(), "--state", desk.state).code == 1
    shutil.rmtree(desk.state / "mirrors")
    assert verdicts(desk.verify(*provider.all)) == ["live"]


@needs("bytewax")
def test_the_workers_of_a_watch_renew_the_token(github, tmp_path):
    """A push is found after every token has expired."""
    github.add("acme/app", _file(0))
    (tmp_path / "watch.yaml").write_text(f"interval: 1s\ntargets: ['{github.name()}']\n")
    with Watching(tmp_path / "watch", tmp_path / "watch.yaml", "-j", "2") as watch:
        watch.until(lambda _: watch.paths == ["0.env"])
        github.logins.clear()
        github.push("acme/app", _file(1))
        github.repositories["acme/app"]["pushed_at"] = time.strftime("%FT%TZ", time.gmtime())
        watch.until(lambda _: watch.paths == ["0.env", "1.env"])
        assert (watch.stop(), watch.heard("not scanned")) == (0, False)


@needs("bytewax")
def test_many_repositories(tmp_path):
    """Each is scanned once despite pages, limits, expiring tokens and a kill, with few mirrors on disk."""
    figures = dict(trial(tmp_path, 40))["without a state"]
    assert 0 < figures["temporary mirrors"] <= FETCHES_AT_ONCE
    assert 1 < figures["tokens"] < 6
