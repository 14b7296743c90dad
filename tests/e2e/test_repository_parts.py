"""Scans of pull refs, wikis, issues, pull requests, releases, logs and artefacts."""

from __future__ import annotations

import base64
import io
import json
import shutil
import subprocess
import time
import urllib.request
import zipfile

import pytest

from gossip.connectors.git.remote.urls import Login
from tests.support.cli import TIMEOUT_SECONDS, command, environment, gossip, scan
from tests.support.gitea_runner import run_job
from tests.support.packages import needs
from tests.support.provider import Desk, Provider, lines_of, tokens
from tests.support.tracker import Tracker
from tests.support.watching import Watching

SECRETS = tokens(14)
LINES = [lines_of([secret]) for secret in SECRETS]


@pytest.fixture
def tracker():
    """A mock of the API."""
    with Tracker() as server:
        yield server


def zipped(text):
    """A zip file with one text."""
    with zipfile.ZipFile(data := io.BytesIO(), "w") as archive:
        archive.writestr("app.env", text)
    return data.getvalue()


def encoded(text):
    """A text as the API takes it."""
    return base64.b64encode(text.encode()).decode()


def fill(gitea, path):
    """Put one secret into each kind of place."""
    lines = iter(LINES)

    def post(below, **body):
        return gitea.api("POST", f"/repos/{path}/{below}", body)

    def attach(below):
        form = f'--b\r\nContent-Disposition: form-data; name="attachment"; filename="a b.txt"\r\n\r\n{next(lines)}\r\n--b--\r\n'
        gitea.api("POST", f"/repos/{path}/{below}/assets", form.encode(), "multipart/form-data; boundary=b")

    gitea.create(path, auto_init=True, private=True)
    post("contents/a.env", content=encoded(next(lines)), new_branch="proposal")
    post("pulls", head="proposal", base="main", title="Proposal", body=next(lines))
    post(
        "pulls/1/reviews",
        event="COMMENT",
        body=next(lines),
        comments=[{"path": "a.env", "new_position": 1, "body": next(lines)}],
    )
    post("issues/1/comments", body=next(lines))
    gitea.api("PATCH", f"/repos/{path}/pulls/1", {"state": "closed"})
    gitea.api("DELETE", f"/repos/{path}/branches/proposal")
    post("issues", title=next(lines))
    attach("issues/2")
    for _ in range(5):  # these fill the first pages
        post("issues/2/comments", body="Me too")
        post("issues", title="Another")
    attach(f"issues/comments/{post('issues/2/comments', body=next(lines))['id']}")
    attach(f"releases/{post('releases', tag_name='v1', body=next(lines))['id']}")
    post("wiki/new", title="Set up", content_base64=encoded(next(lines)))
    run_job(gitea, path, next(lines).strip(), zipped(next(lines)))


def test_every_part_on_a_real_gitea(gitea, tmp_path):
    """Each secret is found once with a link that opens, and a second run scans nothing."""
    owner, state = gitea.organisation(), ("--state", str(tmp_path / "state"))
    gitea.create(f"{owner}/plain", auto_init=True)
    fill(gitea, f"{owner}/app")
    first = scan(gitea.name(owner, "with=all"), *state, "--show-secrets", "-j", "2")
    assert first.summary["losses_named"] == []
    assert sorted(SECRETS.index(one["secret"]) for one in first.findings) == list(range(len(SECRETS)))
    second = scan(gitea.name(owner, "with=all"), *state)
    assert (second.code, second.summary["bytes"]) == (0, 0)
    alone = scan(gitea.name(owner, "with=pull-refs"))
    assert (alone.summary["losses"], [one["path"] for one in alone.findings]) == ({}, ["a.env"])
    gitea.api("PATCH", f"/repos/{owner}/app", {"private": False})
    for finding in first.findings:
        with urllib.request.urlopen(finding["link"]) as page:
            text = page.read().decode()
        expected = (
            "a b.txt" if "/files/" in finding["path"] else "actions" if "/actions" in page.url else finding["secret"]
        )
        assert expected in text, finding["link"]


def member_token(gitea, owner, units):
    """A token with the documented scopes, of a new member whose team may read some parts of all repositories."""
    login = Login(f"{owner}-{len(units)}", "Winter80!")
    user = {"username": login.user, "password": login.password, "email": f"{login.user}@example.org"}
    gitea.api("POST", "/admin/users", user | {"must_change_password": False})
    rights = {"units_map": {f"repo.{one}": "read" for one in units}, "includes_all_repositories": True}
    team = gitea.api("POST", f"/orgs/{owner}/teams", rights | {"name": login.user, "permission": "read"})
    gitea.api("PUT", f"/teams/{team['id']}/members/{login.user}")
    body = json.dumps({"name": "scan", "scopes": ["read:repository", "read:organization", "read:issue"]}).encode()
    headers = {"Content-Type": "application/json", "Authorization": login.basic()}
    request = urllib.request.Request(f"{gitea.web}/api/v1/users/{login.user}/tokens", body, headers)
    with urllib.request.urlopen(request) as response:
        return json.load(response)["sha1"]


def test_logins_with_few_rights_on_a_real_gitea(gitea, monkeypatch):
    """A hidden part is a loss. One that is turned off is not, and nor are the logs of a repository without jobs."""
    owner = gitea.organisation()
    gitea.create(f"{owner}/empty")
    gitea.create(f"{owner}/plain", auto_init=True)
    gitea.api("PATCH", f"/repos/{owner}/plain", {"has_issues": False, "has_pull_requests": False})
    fill(gitea, f"{owner}/app")

    def outcome(*units):
        monkeypatch.setenv("GOSSIP_GIT_TOKEN", member_token(gitea, owner, units) if units else "")
        ran = scan(gitea.name(owner, "with=all"), "-j1")
        return len(ran.findings), sorted(one["where"].rpartition("/")[2] for one in ran.summary["losses_named"])

    assert outcome() == (0, [])
    assert outcome("code", "issues", "pulls", "releases", "wiki", "actions") == (13, ["app (logs)"])
    assert outcome("code", "releases", "wiki", "actions") == (5, ["app (issues)", "app (logs)", "app (pulls)"])


def test_downloads(tracker):
    """Colour codes and archives are read, expired files are noted, and excluded ones are not requested."""
    tracker.repositories = ["app", "shop"]
    tracker.log(1, f"\x1b[32;1m{SECRETS[0][:9]}\x1b[0m{SECRETS[0][9:]}\r\n".encode())
    tracker.artefact(2, zipped("a line of a long file\n" * 250_000 + LINES[1]))
    tracker.artefact(3, b"", expired=True)
    tracker.log(4, b"")
    del tracker.objects["actions/jobs/4/logs"]
    ran = scan(tracker.url(), "--show-secrets")
    assert sorted((one["path"], one["container_path"], one["secret"], one["link"]) for one in ran.findings) == [
        *(
            ("artefacts/2/build", ["app.env"], SECRETS[1], f"{tracker.address}/acme/{name}/actions")
            for name in ("app", "shop")
        ),
        *[("logs/7/1/1", [], SECRETS[0], f"{tracker.web}/actions/jobs/1")] * 2,
    ]
    assert (ran.summary["losses"], ran.summary["notes"]) == ({}, {"expired": 4})
    tracker.read.clear()
    tracker.add("issues", 1, body=LINES[2])
    listed = gossip("scan", tracker.url(), "--all", "--max-file-size", "1M", "--exclude", "logs/")
    assert (listed.code, tracker.read) == (1, [])
    assert b"GITHUB_TOKEN=ghp_***" in listed.out


def test_presence_and_verification(tracker, tmp_path):
    """Edits and deletions remove secrets. Choosing fewer parts or losing the copy does not."""
    desk = Desk(tmp_path)

    def present(parts):
        ran = desk.run("scan", "-f", "jsonl", "--state", desk.state, tracker.url(parts))
        assert ran.code in (0, 1), ran.err
        return dict(desk.rows("SELECT first_path, at_head FROM findings"))

    for number in (1, 2, 3):
        tracker.add("issues", number, body=LINES[number])
    tracker.add("releases", 4, body=LINES[4])
    tracker.log(5, LINES[5].encode())
    expected = dict.fromkeys(("issues/1", "issues/2", "issues/3", "releases/4", "logs/7/1/5"), True)
    assert present("issues,releases,logs") == expected
    tracker.add("issues", 1, 0, body="Removed")
    tracker.add("issues", 2, 0, body=f"Moved down\n{LINES[2]}")
    del tracker.lists["releases"][4]
    expected |= {"issues/1": False, "releases/4": False}
    assert present("issues,releases") == expected
    del tracker.lists["issues"][3]
    shutil.rmtree(desk.state / "mirrors")
    assert present("issues") == expected | {"issues/3": False}
    with Provider() as provider:
        verified = desk.verify(*provider.all)
        assert provider.tokens == {SECRETS[2]: 1, SECRETS[5]: 1}, verified.err + verified.out
        desk.run("scan", tracker.url("issues"), "--verify", *provider.all)
        assert provider.tokens == {SECRETS[2]: 2, SECRETS[5]: 1}


def test_a_watch_finds_a_new_comment(tracker, tmp_path):
    """A poll updates the copy."""
    tracker.add("issues", 1, body=LINES[0])
    (config := tmp_path / "watch.yaml").write_text(f"interval: 1s\ntargets:\n  - {tracker.url('issues')}\n")
    with Watching(tmp_path / "run", config) as watch:
        watch.until(lambda watch: watch.paths)
        tracker.add("issues/comments", 2, 0, body=LINES[1], issue_url=f"{tracker.web}/issues/1")
        watch.until(lambda watch: watch.paths == ["issues/1", "issues/1/comments/2"])
        assert watch.stop() == 0


@needs("bytewax")
def test_a_kill_during_an_update_of_the_copy(tracker, tmp_path):
    """The next run finds everything, and does not ask again for the reviews that were stored."""
    for number in (1, 2, 3):
        tracker.add("pulls", number)
        tracker.add(f"pulls/{number}/reviews", number, body=LINES[number], comments_count=0)

    def interrupt(request, _usual):
        if "/2/reviews" in request.path:
            time.sleep(0.6)  # two such requests make a commit due
        if "/3/reviews" in request.path:
            process.kill()

    tracker.odd, arguments = interrupt, (tracker.url("pulls"), "--state", str(tmp_path / "state"), "-j1")
    with subprocess.Popen(command("scan", *arguments), env=environment()) as process:
        assert process.wait(TIMEOUT_SECONDS) == -9
    tracker.odd, tracker.requests = lambda *_: None, []
    ran = scan(*arguments)
    assert sorted(one["path"] for one in ran.findings) == [f"pulls/{n}/reviews/{n}" for n in (1, 2, 3)]
    assert (ran.summary["losses"], "pulls/1/reviews" in tracker.asked()) == ({}, False)


def test_content_in_a_shared_scan(tracker, tmp_path):
    """A later share has no copy, and yet downloads and reports only what is new."""

    def paths(share):
        ran = scan(tracker.url(), "--share", share, "--lake", str(tmp_path / "lake"), "-j1")
        return ran.code, sorted((one["path"], one["link"].removeprefix(tracker.web)) for one in ran.findings)

    tracker.add("issues", 1, body=LINES[0])
    tracker.log(2, LINES[1].encode())
    assert paths("first") == (1, [("issues/1", "/issues/1"), ("logs/7/1/2", "/actions/jobs/2")])
    tracker.add("issues", 3, body=LINES[2])
    tracker.read.clear()
    assert (paths("second"), tracker.read) == ((1, [("issues/3", "/issues/3")]), [])
