"""Repositories of a real Gitea are renamed, transferred, replaced and deleted between scans."""

import base64
import sqlite3
from contextlib import closing
from datetime import UTC, datetime

import pytest

from gossip.connectors.lake.consistency import verify
from gossip.connectors.lake.location import location
from gossip.connectors.lake.triage import record_verdicts
from gossip.connectors.lake.views import query
from gossip.flows.findings.status import read_status
from gossip.schemas.triage import Verdict
from tests.support.cli import gossip, scan
from tests.support.packages import needs
from tests.support.repos import plain_token

pytestmark = needs("bytewax")


class _Site:
    def __init__(self, gitea, root, rules):
        self.gitea, self.state, self.rules, self.owner = gitea, root / "state", rules, gitea.organisation()
        self.lake = location(str(self.state / "lake"))

    def url(self, name):
        return self.gitea.url(f"{self.owner}/{name}")

    def api(self, method, path, body=None):
        self.gitea.api(method, f"/repos/{self.owner}/{path}", body)

    def create(self, name):
        self.gitea.create(f"{self.owner}/{name}")
        self.api("POST", f"{name}/contents/key", {"content": base64.b64encode(b"key " + plain_token(1)).decode()})

    def scan(self, name=None):
        return scan(name or self.gitea.name(self.owner), "-j1", "--rules", self.rules, "--state", self.state)

    def accept(self, ran, name):
        (found,) = (one["finding_id"] for one in ran.findings if one["target"] == self.url(name))
        record_verdicts(self.lake, [Verdict(found, "accepted", "Ann", datetime.now(UTC))])

    def rows(self, sql):
        with closing(query(self.lake, f"{sql} ORDER BY ALL")) as answer:
            return list(answer.rows())

    def packs(self):
        return {path: path.stat().st_mtime_ns for path in self.state.glob("mirrors/*/objects/pack/*.pack")}

    def health(self):
        return {one["target"]: one["state"] for one in read_status(str(self.state), ())["health"]["targets"]}


@pytest.fixture
def site(gitea, tmp_path, rules, monkeypatch):
    """Return an organisation with the repository `app`, which has one secret."""
    monkeypatch.setenv("GOSSIP_GIT_TOKEN", gitea.token)
    made = _Site(gitea, tmp_path, rules)
    made.create("app")
    return made


def test_renames_fetch_and_scan_nothing(site):
    """A repository and its fork swap their names, and their organisation is renamed."""
    site.api("POST", "app/forks", {"organization": site.owner, "name": "web"})
    site.accept(site.scan(), "app")
    kept = "SELECT finding_id, target_id, status, labels FROM secrets"
    before, former = (site.packs(), site.rows(kept)), [site.url("app"), site.url("web")]
    for old, new in (("app", "spare"), ("web", "app"), ("spare", "web")):
        site.api("PATCH", old, {"name": new})
    site.gitea.api("POST", f"/orgs/{site.owner}/rename", {"new_name": f"{site.owner}-new"})
    ran = site.scan()
    site.owner += "-new"
    app, web = site.url("app"), site.url("web")
    assert (ran.code, ran.summary["bytes"], site.packs(), site.rows(kept)) == (0, 0, *before)
    assert site.rows("SELECT target, status FROM secrets") == [(app, "open"), (web, "accepted")]
    assert site.rows("SELECT origin, targets, target_count, open_count FROM spread") == [(web, [app, web], 2, 1)]
    assert site.health() == {app: "ok", web: "ok"} | dict.fromkeys(former, "left")
    assert b"key " in gossip("findings", "--state", site.state, "-f", "table").out, "the line is read from the mirror"


def test_a_scanned_new_name_is_merged_and_the_old_one_is_free(site):
    """The repository that takes the old name has the same secret, without the decision."""
    site.accept(site.scan(), "app")
    site.api("PATCH", "app", {"name": "shop"})
    site.scan(site.url("shop"))
    site.create("app")
    assert [one["target"] for one in site.scan().findings] == [site.url("app")]
    expected = [(site.url("app"), "open"), (site.url("shop"), "accepted"), (site.url("shop"), "retired")]
    assert site.rows("SELECT target, status FROM secrets") == expected
    assert site.rows("SELECT targets, target_count FROM spread") == [([site.url("app"), site.url("shop")], 2)]


def test_deleted_transferred_and_unreadable_repositories(site):
    """Only the deleted one is gone, and its secret stays open. The unreadable one is a loss until it is retired."""
    site.create("moved")
    odd = site.gitea.create(f"{site.owner}/odd")["id"]
    # Gitea creates such a repository only with a recent Git.
    with closing(sqlite3.connect(site.gitea.folder / "gitea.db", timeout=60)) as database, database:
        database.execute("UPDATE repository SET object_format_name = 'sha256' WHERE id = ?", [odd])
    assert (site.scan().code, site.health()[site.url("odd")]) == (3, "failing")
    assert gossip("targets", "retire", "--state", site.state, site.url("odd")).code == 0
    site.api("DELETE", "app")
    site.api("POST", "moved/transfer", {"new_owner": (other := site.gitea.organisation())})
    runs = [site.scan() for _ in range(2)]
    assert [(ran.code, ran.summary["notes"]) for ran in runs] == [(0, {}), (0, {"repository-gone": 1})]
    health = {site.url("app"): "gone", site.url("odd"): "retired", site.gitea.url(f"{other}/moved"): "ok"}
    assert dict(site.rows("SELECT target, health FROM targets")) == health
    listed = gossip("findings", "--state", site.state, "--label", "repository-gone=?*", "-f", "jsonl")
    assert (len(listed.out.splitlines()), site.url("app").encode() in listed.out) == (1, True)
    assert verify(site.lake).violations == ()
