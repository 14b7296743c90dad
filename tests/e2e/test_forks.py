"""A fork fetches and scans only what it adds, in every way of running a scan."""

import shutil
import subprocess
import sys
import time
from random import Random

import pytest

from gossip.flows.targets.mirrors import FETCHES_AT_ONCE
from tests.support.cli import gossip, scan
from tests.support.families import FamilyForge, add_commits, text
from tests.support.packages import needs
from tests.support.realgit import git, needs_git
from tests.support.tokens import github
from tests.support.watching import Watching

pytestmark = needs_git
FOUND = {("app", "common"), ("app", "later"), ("fork", "common"), ("fork", "own")}
FLOW = """
import sys
from bytewax import operators as op
from bytewax.dataflow import Dataflow
from bytewax.testing import run_main
from gossip.dataflow import LakeSink, Scan, TargetSource, scan

run, flow = Scan([sys.argv[1]], state="state"), Dataflow("forks")
op.output("lake", scan("scan", op.input("targets", flow, TargetSource(run)), run).results, LakeSink(run))
run_main(flow)
"""


def grow(path, name, commits):
    """Add commits, the last of which has a secret in the file `name`."""
    draw = Random(name)
    changes = [{b"f%d" % draw.randrange(9): text(draw)} for _ in range(commits - 1)]
    add_commits(path, [*changes, {name.encode(): github(draw)}])


def places(findings):
    """The repositories and paths of findings."""
    return {(one["target"].rpartition("/")[2].removesuffix(".git"), one["path"]) for one in findings}


@pytest.fixture
def forge(tmp_path, monkeypatch):
    """A parent and its fork, each with two commits of its own."""
    monkeypatch.setenv("GOSSIP_TENANT_KEY", "5a" * 32)
    monkeypatch.setenv("GOSSIP_GIT_HOSTS", "127.0.0.1=gitea")  # so that scans by URL have links too
    with FamilyForge(tmp_path / "served") as server:
        grow(server.create("app"), "common", 200)
        grow(server.create("fork", "app"), "own", 2)
        grow(server.path("app"), "later", 2)
        yield server


def fetched_in_full(forge):
    """The repositories whose fetches got more than 5 % of the largest."""
    return sorted(name for name, size in forge.sent.items() if size > max(forge.sent.values()) / 20)


@needs("bytewax")
def test_a_new_fork_on_gitea_whose_parent_is_far_ahead(gitea, forge, tmp_path):
    """The fork finds its parent in the state, although only the fork is listed."""
    owner = gitea.organisation()
    gitea.create(f"{owner}/app")
    gitea.push(forge.path("app"), f"{owner}/app", "main~2:refs/heads/main")
    while gitea.api("GET", f"/repos/{owner}/app")["empty"]:  # pushes are noted in a queue
        time.sleep(0.05)
    gitea.api("POST", f"/repos/{owner}/app/forks", {"organization": owner, "name": "fork"})
    grow(forge.path("app"), "ahead", 400)
    for name in ("app", "fork"):
        gitea.push(forge.path(name), f"{owner}/{name}")
    scan(gitea.name(f"{owner}/app"), "--state", "borrowed", cwd=tmp_path)
    borrowed = scan(gitea.name(f"{owner}/fork"), "--state", "borrowed", cwd=tmp_path)
    plain = scan(gitea.url(f"{owner}/fork"), "--state", "plain", cwd=tmp_path)
    assert borrowed.plain_findings == plain.plain_findings
    assert places(plain.findings) == {("fork", "common"), ("fork", "own")}
    small, whole = sorted(tmp_path.glob("*/mirrors/*-fork-*/objects/pack/*.pack"))
    assert small.stat().st_size < whole.stat().st_size / 20
    assert borrowed.summary["bytes"] < plain.summary["bytes"] / 20


def test_many_forks_of_forks_keep_few_mirrors(forge, tmp_path, monkeypatch):
    """Without a state, each fork scans only the blobs with secrets."""
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    for number in range(20):
        forge.create(f"a{number}", "fork")
        forge.create(f"b{number}", f"a{number}")
    counts = []
    forge.before = lambda *_: counts.append(len(list(tmp_path.glob("gossip-mirrors-*/*.git"))))
    ran = scan(forge.name, "-j2")
    copies = {(name, path) for name in forge.listed.keys() - {"app"} for path in ("common", "own")}
    assert (ran.code, places(ran.findings), fetched_in_full(forge)) == (1, FOUND | copies, ["app"])
    assert ran.summary["documents"] == 201 + len(ran.findings)
    assert 0 < max(counts) <= 2 * FETCHES_AT_ONCE + 2


def test_a_sibling_takes_the_place_of_a_parent_that_fails(forge):
    """The parent is the only loss."""
    forge.create("sibling", "app")
    shutil.rmtree(forge.path("app"))
    ran = scan(forge.name)
    assert places(ran.findings) == {(name.replace("app", "sibling"), path) for name, path in FOUND}
    assert (ran.code, ran.summary["losses"], len(fetched_in_full(forge))) == (3, {"unreadable": 1}, 1)


@needs("bytewax")
def test_a_small_limit_on_mirrors_keeps_the_parent_for_its_fork(forge, tmp_path):
    """No mirror is removed before a waiting fork has borrowed from it."""
    ran = scan(forge.name, "--state", "state", "--mirrors-max", "1KB", "-j2", cwd=tmp_path)
    assert (places(ran.findings), fetched_in_full(forge), ran.summary["documents"]) == (FOUND, ["app"], 205)
    assert not list(tmp_path.glob("state/mirrors/*.git"))


@needs("bytewax")
def test_a_parent_that_was_renamed_and_force_pushed_still_lends(forge, tmp_path):
    """Damaged lines in the family's record are ignored."""
    fork = forge.listed.pop("fork")
    scan(forge.name, "--state", "state", cwd=tmp_path)
    git(forge.path("app").rename(forge.path("renamed")), "update-ref", "refs/heads/main", "main~199")
    forge.listed = {"renamed": forge.listed["app"], "fork": fork}
    (record,) = tmp_path.glob("state/mirrors/.families/*/*.scanned")
    record.write_bytes(b'[1,2]\n\xff\0\n["00",[[1]]]' + record.read_bytes() + record.read_bytes()[:99])
    ran = scan(forge.name, "--state", "state", cwd=tmp_path)
    assert places(ran.findings) == {("fork", "common"), ("fork", "own")}
    assert (fetched_in_full(forge), ran.summary["documents"]) == (["app"], 3)


@needs("bytewax")
def test_a_watch_scans_the_parent_first_and_survives_a_kill(forge, tmp_path):
    """The kill comes after the fork has borrowed, and before it has fetched."""
    config = tmp_path / "watch.yaml"
    config.write_text(f"interval: 1s\ntargets:\n  - {forge.name}\n")
    forge.silent = ("POST /fork",)
    with Watching(tmp_path, config, "-j2") as watch:
        watch.until(lambda _: len(watch.findings) == 2 and "POST /fork.git/git-upload-pack" in forge.requests)
        found = places(watch.findings)
    forge.silent = ()
    with Watching(tmp_path, config, "-j2") as watch:
        watch.until(lambda _: len(found | places(watch.findings)) >= len(FOUND))
        watch.stop()
    assert (found | places(watch.findings), fetched_in_full(forge)) == (FOUND, ["app"])


@needs("bytewax")
def test_a_machine_of_a_share_fetches_a_family_once(forge, tmp_path):
    """The leases decide which member comes first."""
    ran = scan(forge.name, "--share", "all", "--lake", str(tmp_path / "lake"), "-j2")
    assert (places(ran.findings), len(fetched_in_full(forge)), ran.summary["documents"]) == (FOUND, 1, 205)


@needs("bytewax")
def test_a_dataflow_with_a_state_scans_the_parent_first(forge, tmp_path):
    """The fork of a fork that fails is scanned too. A later command uses what the flow has recorded."""
    forge.create("lost", "app")
    forge.create("last", "lost")
    shutil.rmtree(forge.path("lost"))
    subprocess.run([sys.executable, "-c", FLOW, forge.name], cwd=tmp_path, check=True, timeout=300)
    forge.create("new", "fork")
    scan(f"{forge.name}&name=new", "--state", "state", "-j1", cwd=tmp_path)
    rows = gossip("query", "--state", "state", "FROM targets WHERE documents > 0", cwd=tmp_path).records
    expected = {forge.url(name): count for name, count in (("app", 202), ("fork", 3), ("last", 2), ("new", 2))}
    assert ({row["target"]: row["documents"] for row in rows}, fetched_in_full(forge)) == (expected, ["app"])
