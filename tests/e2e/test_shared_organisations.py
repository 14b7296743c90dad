"""Two machines at once scan or watch an organisation of a real Gitea, with forks and all other content."""

from __future__ import annotations

import base64
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest

from gossip.flows.run.config import scan_config
from gossip.flows.targets.mirrors import fetched, remotes_of
from gossip.flows.targets.organisations import expanded, listings_of, with_member_options
from gossip.flows.targets.poller import Poller
from gossip.schemas.errors import PermanentError
from tests.support.cli import gossip
from tests.support.gitea import USER
from tests.support.realgit import git
from tests.support.repo_base import RepoWriter, body
from tests.support.repos import plain_token
from tests.support.streaming import eventually
from tests.support.watching import Watching

PATHS = ["1", "1", "1", "2", "Home.md", "issues/1"]
"""The paths of the findings in the organisation."""


def add_issue(gitea, path, number):
    """Open an issue with a secret."""
    gitea.api("POST", f"/repos/{path}/issues", {"title": "It fails", "body": body(plain_token(number)).decode()})


@pytest.fixture
def owner(gitea, tmp_path):
    """An organisation with a private repository that has a wiki, an issue and two forks."""
    name, origin = gitea.organisation(), RepoWriter.create(tmp_path / "origin", bare=True)
    gitea.create(app := f"{name}/app", private=True)
    first = origin.commit({b"1": body(plain_token(1))}, ref="refs/heads/main")
    gitea.push(origin.git_dir, app, "main")
    for parent, fork in (("app", "fork"), ("fork", "second")):
        path = f"/repos/{name}/{parent}"
        assert eventually(lambda path=path: gitea.api("GET", f"{path}/branches"))
        gitea.api("POST", f"{path}/forks", {"organization": name, "name": fork})
    origin.commit({b"2": body(plain_token(2))}, (first,), ref="refs/heads/main")
    gitea.push(origin.git_dir, f"{name}/fork", "main")
    page = base64.b64encode(body(plain_token(3))).decode()
    gitea.api("POST", f"/repos/{app}/wiki/new", {"title": "Home", "content_base64": page})
    add_issue(gitea, app, 4)
    return name


def test_a_scan(gitea, owner, rules, tmp_path):
    """Each finding is reported, and each repository counted, by one machine."""
    words = ("--share", "all", "--lake", str(tmp_path / "lake"), "--rules", rules, "-j1", "-f", "jsonl")
    with ThreadPoolExecutor() as pool:
        runs = list(pool.map(lambda _: gossip("scan", gitea.name(owner, "with=all"), *words), "ab"))
    assert sorted(one["path"] for ran in runs for one in ran.findings) == PATHS, [ran.err for ran in runs]
    assert [ran.code for ran in runs] == [int(bool(ran.findings)) for ran in runs]
    assert sum(ran.summary["organisations"][0]["scanned"] for ran in runs) == 3


def test_a_watch_with_a_typed_login(gitea, owner, rules, tmp_path, monkeypatch):
    """The host spells the name differently. After a rename, no machine starts over with the old name."""
    monkeypatch.delenv("GOSSIP_GIT_TOKEN")
    name = gitea.name(owner.upper(), "with=all").replace("://", f"://{USER}:{gitea.token}@")
    config = tmp_path / "watch.yaml"
    config.write_text(f"lake: lake\nshare: all\nlease: 20s\ninterval: 2s\nrules: {rules}\ntargets: ['{name}']\n")
    with Watching(tmp_path / "a", config, "-j1") as one, Watching(tmp_path / "b", config, "-j1") as other:
        one.until(lambda _: sorted(one.paths + other.paths) == PATHS and other.heard("watching 7 targets"))
        gitea.api("PATCH", f"/repos/{owner}/app", {"name": "shop"})
        one.until(lambda _: sum("shop" in path.read_text() for path in tmp_path.glob("?/state/listings/*.json")) == 2)
        add_issue(gitea, f"{owner}/shop", 5)
        one.until(lambda _: "issues/2" in one.paths + other.paths)
        assert (one.stop(), other.stop()) == (0, 0)
    assert sorted(one.paths + other.paths) == [*PATHS, "issues/2"]
    assert [line for line in one.said + other.said if "targets were renamed" in line] == []


def test_a_wiki_is_not_fetched_under_its_old_name(gitea, owner, tmp_path):
    """Gitea would send the code. A watch keeps what it has, and a scan has a loss."""
    names = [gitea.name(owner, "with=wiki")]
    members = expanded(names, (), listings_of(names))
    config = scan_config(members.names)
    config = replace(config, targets=with_member_options(config.targets, members.listed))
    watch, share = (Poller(config, remotes_of(config, members.names), str(tmp_path), spare=spare) for spare in (1, 0))
    (wiki,) = watch.targets
    watch.fetch(wiki)
    before = git(wiki.location, "for-each-ref")
    gitea.api("PATCH", f"/repos/{owner}/app", {"name": "shop"})
    assert (watch.fetch(wiki)[1], git(wiki.location, "for-each-ref")) == ((), before)
    with pytest.raises(PermanentError, match="renamed after it was listed"):
        share.fetch(wiki)
    with fetched(config, members.names, None) as found:
        assert [one.kind for one in found.targets] == ["lost"]
