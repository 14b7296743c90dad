"""Targets are labelled, renamed, merged and retired between scans, and while a watch runs."""

import json
import shutil
import time
from contextlib import closing
from datetime import UTC, datetime

import pytest
from pygit2 import Signature

from gossip.connectors.lake.location import location
from gossip.connectors.lake.target_changes import read_catalog
from gossip.connectors.lake.triage import record_verdicts
from gossip.connectors.lake.views import query
from gossip.connectors.state.health import read_health
from gossip.schemas.triage import Verdict
from tests.support.cli import gossip, scan
from tests.support.derived import computed, stored
from tests.support.fleet import add_commit, make_fleet
from tests.support.packages import needs
from tests.support.provider import LIVE, ONE, desk, lines_of, provider, verdicts
from tests.support.repos import plain_token
from tests.support.watching import KEY, Watching

__all__ = ["desk", "provider"]  # fixtures
pytestmark = needs("bytewax")


class _Site:
    """A lake, and a repository `old` with secrets in the files `1` and `2`."""

    def __init__(self, root, rules):
        self.root, self.rules, self.lake = root, rules, location(str(root / "lake"))
        self.path = (root / make_fleet(root, 1)[0]).rename(root / "old.git")
        self.old, self.new = self.path.as_uri(), (root / "new.git").as_uri()
        self.leak(1)
        self.leak(2)

    def leak(self, number):
        add_commit(self.path, {str(number): plain_token(number) + b"\n"})

    def move(self):
        self.path = self.path.rename(self.root / "new.git")

    def scan(self, line, *more, machine="a"):
        (self.root / "list").write_text(line)
        state = "--state", machine, "--lake", self.lake.local
        return scan("-j1", "--targets", "list", "--rules", self.rules, *state, *more, cwd=self.root)

    def targets(self, *words, code=0):
        ran = gossip("targets", "--lake", self.lake.local, *words)
        assert ran.code == code, ran.err
        return ran

    def secrets(self, columns="first_path, status", where="true"):
        with closing(query(self.lake, f"SELECT {columns} FROM secrets WHERE {where} ORDER BY ALL")) as answer:
            return list(answer.rows())

    def decide(self, ran, **paths):
        ids, now = {one["path"]: one["finding_id"] for one in ran.findings}, datetime.now(UTC)
        record_verdicts(self.lake, [Verdict(ids[path], status, "Ann", now) for status, path in paths.items()])


@pytest.fixture
def site(tmp_path, rules, monkeypatch):
    """Return a site whose machines have one tenant key."""
    monkeypatch.setenv("GOSSIP_TENANT_KEY", KEY)
    return _Site(tmp_path, rules)


@pytest.mark.parametrize("shared", [False, True])
def test_another_machine_continues_a_renamed_repository(site, shared):
    """Ids, decisions and labels stay, and only the new commit is scanned."""
    site.decide(site.scan(f"{site.old} team=pay", *["--share=one"] * shared), accepted="1")
    before = site.secrets("finding_id, status")
    site.move()
    site.leak(3)
    assert site.targets("rename", site.old, site.new).error_lines == [f"Renamed {site.old} to {site.new}"]
    ran = site.scan(site.new + " team=pay", *["--share=two"] * shared, machine="b")
    assert ([one["path"] for one in ran.findings], ran.summary["documents"]) == (["3"], 1)
    assert site.secrets("finding_id, status", "first_path < '3'") == before
    assert site.secrets("DISTINCT target, labels") == [(site.new, {"team": "pay"})]


def test_both_names_were_scanned(site):
    """No secret is ever hidden or open twice, and the decisions under both names hold."""
    site.decide(site.scan(site.old), accepted="1")
    ids = site.secrets("finding_id")
    site.move()
    site.leak(3)
    site.leak(4)
    site.decide(site.scan(f"{site.new} team=pay"), false="2", fixed="3")
    assert b"add --merge" in site.targets("rename", site.old, site.new, code=2).err
    site.targets("rename", site.old, site.new, "--merge")
    expected = [("1", "accepted"), ("2", "false"), ("3", "fixed"), ("4", "open")]
    assert site.secrets(where="status <> 'retired'") == expected
    site.scan(f"{site.new} team=pay")
    assert site.secrets(where="status <> 'retired'") == expected
    assert site.secrets("finding_id", "status <> 'retired' AND first_path < '3'") == ids
    (listed,) = site.targets("--label", "team=p*").records
    assert site.secrets("DISTINCT target_id", "status <> 'retired'") == [(listed["target_id"],)]
    assert stored(site.lake) == computed(site.lake)


def test_ids_and_undo_follow_a_merge(site):
    """A duplicate counts nowhere, its id stands for the remaining finding, and an undo includes the copies."""
    site.scan(site.old)
    site.move()
    ran, lake, counted = site.scan(site.new), ("--lake", site.lake.local), "state <> 'retracted'"
    site.decide(ran, false="1")
    site.targets("rename", site.old, site.new, "--merge")
    assert site.secrets(where=counted) == [("1", "false"), ("2", "open")]
    gossip("findings", "fix", *(one["finding_id"] for one in ran.findings if one["path"] == "2"), *lake)
    gossip("findings", "undo", "1", "--yes", *lake)
    assert site.secrets(where=counted) == [("1", "open"), ("2", "fixed")]


def test_secrets_are_reopened_after_a_retirement(site, monkeypatch):
    """One is committed again although it was fixed, and a user reopens the other."""
    site.decide(site.scan(site.old), fixed="1")
    site.targets("retire", site.old)
    monkeypatch.setattr("tests.support.fleet._AUTHOR", Signature("Ann", "ann@example.org", int(time.time()) + 2))
    add_commit(site.path, {"3": plain_token(1) + b"\n\n"})
    site.scan(site.old)
    assert site.secrets() == [("1", "open"), ("2", "retired")]
    gossip("findings", "reopen", "--status", "retired", "--yes", "--lake", site.lake.local)
    assert site.secrets() == [("1", "open"), ("2", "open")]


def test_a_missing_path_has_its_labels(site):
    """Otherwise its team would not see that it is failing."""
    config, entries = site.root / "watch.yaml", [site.old, {"path": "gone", "labels": {"team": "pay"}}]
    config.write_text(json.dumps({"rules": site.rules, "lake": "lake", "targets": entries}))
    with Watching(site.root / "watch", config, "-j1") as watch:
        watch.until(lambda _: watch.paths == ["1", "2"])
        watch.stop()
    listed = site.targets("--label", "team=pay").records
    assert [(one["target"], one["health"]) for one in listed] == [(str(site.root / "gone"), "failing")]


def test_retirement(site):
    """It closes the secrets known so far, and a deleted repository fails nothing until it is resumed."""
    site.decide(site.scan(site.old), accepted="1")
    assert b"no such target" in site.targets("retire", site.old, site.new, code=2).err
    assert site.targets("retire", site.old).error_lines == [f"Retired {site.old}: 1 secret no longer open"]
    site.leak(3)
    assert site.scan(site.old).code == 1
    assert site.secrets() == [("1", "accepted"), ("2", "retired"), ("3", "open")]
    shutil.rmtree(site.path)
    assert site.scan(site.old).code == 0
    assert json.loads(gossip("status", "--state", str(site.root / "a"), "-f", "json").out)["health"]["failing"] == 0
    assert site.targets("resume", site.old).error_lines == [f"Resumed {site.old}: 1 secret open again"]
    assert site.scan(site.old).code == 3


def test_a_moved_folder_is_verified_at_its_new_path(desk, provider):
    """Its occurrences were stored under the old path."""
    provider.reply = lambda _: LIVE
    desk.scan(a=lines_of([ONE]))
    desk.tree = desk.tree.rename(desk.root / "moved")
    assert desk.run("targets", "rename", "tree", "moved", "--state", desk.state).code == 0
    assert verdicts(desk.verify(*provider.all)) == ["live"]
    assert desk.scan().findings == []


def test_a_running_watch_follows(site, provider):
    """It continues the old target after a merge, notifies with edited labels, and ignores a retired target's loss."""

    def write(team):
        entry = {"path": site.new, "labels": {"team": team}}
        config.write_text(json.dumps({"interval": "200ms", "rules": site.rules, "lake": "lake", "targets": [entry]}))

    site.scan(site.old)
    ((old,),), config = site.secrets("DISTINCT target_id"), site.root / "watch.yaml"
    site.move()
    write("pay")
    provider.reply = lambda _: LIVE
    with Watching(site.root / "watch", config, "-j1", "--notify", provider.url) as watch:
        watch.until(lambda _: watch.paths == ["1", "2"])
        site.targets("rename", site.old, site.new, "--merge")
        watch.until(lambda _: watch.heard("targets were renamed"))
        write("shop")
        watch.until(lambda _: watch.heard("settings have changed"))
        assert read_catalog(site.lake).labels(old) == {"team": "shop"}
        site.leak(3)
        watch.until(lambda _: watch.paths == ["1", "2", "3"])
        watch.until(lambda _: any('"shop"' in heard.text for heard in provider.heard))
        site.targets("retire", site.new)
        watch.until(lambda _: sum("targets were renamed" in line for line in watch.said) == 2)
        site.path.rename(site.root / "gone")
        watch.until(lambda _: read_health(str(site.root / "watch/state"))[site.new].failing_since)
        assert (watch.stop(), watch.heard("not scanned")) == (0, False)
    found = site.secrets("first_path, status, labels", f"target_id = '{old}'")
    assert found == [(path, "retired", {"team": "shop"}) for path in "123"]
