"""Organisations in watches and in shared scans."""

from __future__ import annotations

import json
from urllib.request import urlopen

import pytest

from tests.e2e.test_webhooks import ENVIRONMENT, post
from tests.support.cli import gossip
from tests.support.listed_server import ListedServer
from tests.support.repo_base import RepoWriter, body
from tests.support.repos import plain_token
from tests.support.watching import Watching
from tests.support.webhooks import push


@pytest.fixture
def server(tmp_path):
    """A host with an empty organisation."""
    with ListedServer(tmp_path / "served") as made:
        yield made


def metrics(watch, *names):
    """The values of some series."""
    (url,) = [line.split()[-1] for line in watch.said if "metrics at" in line]
    with urlopen(url) as page:
        found = dict(line.rsplit(" ", 1) for line in page.read().decode().splitlines())
    return [int(found[f"gossip_{name}"]) for name in names]


def rows(lake, sql):
    """The answer to a query."""
    ran = gossip("query", "--lake", str(lake), "-f", "jsonl", sql)
    return [tuple(json.loads(line).values()) for line in ran.out.splitlines()]


def test_a_watch_follows_an_organisation_of_gitea(gitea, rules, tmp_path):
    """It is empty at first. Its repository is renamed, gets a topic, and is deleted."""
    owner, config = gitea.organisation(), tmp_path / "watch.yaml"
    origin = RepoWriter.create(tmp_path / "origin", bare=True)
    (tmp_path / "list").write_text(f"{gitea.name(owner)} team=web\n")
    config.write_text(f"interval: 500ms\nrules: {rules}\ntargets: [{{file: list}}]\n")
    with Watching(tmp_path / "w", config, "-j2", "--metrics", ":0", GOSSIP_GIT_TOKEN=gitea.token) as watch:
        watch.until(lambda w: w.heard("watching 0 targets") and metrics(w, 'listings_total{result="complete"}')[0])
        gitea.create(f"{owner}/app", private=True)
        first = origin.commit({b"1": body(plain_token(1))}, ref="refs/heads/main")
        gitea.push(origin.git_dir, f"{owner}/app", "main")
        watch.until(lambda w: w.paths == ["1"])
        gitea.api("PUT", f"/repos/{owner}/app/topics/pci")
        gitea.api("PATCH", f"/repos/{owner}/app", {"name": "shop"})
        watch.until(lambda _: any("shop" in one.read_text() for one in tmp_path.glob("w/state/listings/*.json")))
        origin.commit({b"2": body(plain_token(2))}, (first,), ref="refs/heads/main")
        gitea.push(origin.git_dir, f"{owner}/shop", "main")
        watch.until(lambda w: w.paths == ["1", "2"])
        gitea.api("DELETE", f"/repos/{owner}/shop")
        watch.until(lambda w: w.heard("repository-gone") and metrics(w, "targets", "restarts_total") == [0, 0])
        assert watch.stop() == 0
    found = rows(tmp_path / "w/state/lake", "SELECT target, labels['team'], labels['topics'] FROM targets")
    assert found == [(gitea.url(f"{owner}/shop"), "web", "pci")]


def test_a_watch_outlasts_its_host(server, rules, tmp_path):
    """The members of a small organisation are polled at every interval, whatever the listings say."""
    config, arguments = tmp_path / "watch.yaml", ("-j1", "--metrics", ":0")
    config.write_text(f"interval: 200ms\nrules: {rules}\ntargets: ['{server.name}']\n")
    server.push("app", 1)
    with Watching(tmp_path / "w", config, *arguments) as watch:
        watch.until(lambda w: w.paths == ["1"] and server.listings > 9)
        server.push("app", 2, listed=False)
        watch.until(lambda w: w.paths == ["1", "2"])
        server.hidden = {"app"}
        server.push("app", 3, listed=False)
        watch.until(lambda w: w.paths == ["1", "2", "3"] and w.heard("counts 1 repositories and lists 0"))
        assert metrics(watch, "targets", "targets_failing", "organisations_failing") == [1, 1, 1]
        health = json.loads(gossip("status", "--state", str(tmp_path / "w/state"), "-f", "json").out)["health"]
        states = [(one["target"], one["state"]) for one in health["targets"]]
        assert states == [(server.name.partition("?")[0], "failing"), (server.clone("app"), "ok")]
        server.hidden = set()
        watch.until(lambda w: w.heard("can be listed again"))
        assert (metrics(watch, "targets", "targets_failing", "organisations_failing"), watch.stop()) == ([1, 0, 0], 0)
    server.refusal = "429 Too Many Requests", [("Retry-After", "3600")]
    with Watching(tmp_path / "w", config, *arguments) as watch:
        watch.until(lambda w: w.heard("; waiting 3,"))
        server.push("app", 4)
        watch.until(lambda w: w.paths == ["4"])
        assert watch.stop() == 0


def test_an_event_brings_a_new_repository_to_a_shared_watch(server, rules, tmp_path):
    """No listing is due in the whole test."""
    config = tmp_path / "watch.yaml"
    shared = "lake: lake\nshare: all\nlease: 6s\nlisten: 0"
    config.write_text(f"{shared}\ninterval: 1h\nrules: {rules}\ntargets: ['{server.name}&not-name=old']\n")
    server.push("old", 9)
    with (
        Watching(tmp_path / "a", config, "-j1", **ENVIRONMENT) as one,
        Watching(tmp_path / "b", config, "-j1", **ENVIRONMENT) as other,
    ):
        one.until(lambda _: len(list(tmp_path.glob("?/state/listings/*.json"))) == 2)
        events = [
            push(server.clone("old")),
            push(server.url("acme2/app")),
            push(server.clone("app"), server.push("app", 1)),
        ]
        assert [post(one, event) for event in events] == [200, 200, 202]
        other.until(lambda _: one.paths + other.paths == ["1"] and other.heard("watching 1 target"))


def test_a_shared_scan_keeps_its_listing_and_makes_up_for_losses(server, rules, tmp_path):
    """Only a share whose listing was incomplete is listed again."""
    lake, name = tmp_path / "lake", server.name.replace("://", "://ada:sesame@")

    def scan(target=name):
        ran = gossip("scan", target, "--share", "all", "--lake", str(lake), "--rules", rules, "-j1", "-f", "jsonl")
        return ran.code, sorted(one["path"] for one in ran.findings)

    assert scan() == (2, [])
    server.push("app", 1)
    server.push("shop", 2)
    server.refusal = "401 Unauthorized", []
    assert scan() == (3, [])
    server.refusal, server.hidden = None, {"shop"}
    assert scan() == (3, ["1"])
    server.hidden = set()
    assert scan() == (1, ["2"])
    server.push("late", 3)
    before = server.listings
    assert (scan(server.name), scan(f"{name}&forks=no"), server.listings) == ((0, []), (2, []), before)
    status = json.loads(gossip("status", "--lake", str(lake), "--share", "all.retry-1", "-f", "json").out)
    detail = "the server counts 2 repositories and lists 1; the login may not see the others"
    losses = [{"kind": "unreadable", "where": server.name, "detail": detail}]
    assert status["organisations"] == [{"name": server.name, "listed": 1, "filtered": 0, "losses": losses}]
    assert status["continued_as"] == "all.retry-2"
    assert [path for path in lake.rglob("*") if path.is_file() and b"sesame" in path.read_bytes()] == []


def test_a_shared_scan_without_targets_and_a_later_login(server, rules, tmp_path):
    """A finished share is listed again only by a machine that has the login that the first one lacked."""
    name, words = f"{server.name}&pushed=1d", ("--share", "all", "--lake", str(tmp_path / "lake"), "--rules", rules)

    def scan(target):
        ran = gossip("scan", target, *words, "-j1", "-f", "jsonl")
        return ran.code, [one["path"] for one in ran.findings], server.listings

    server.push("idle", 1)
    assert scan(name) == (0, [], 1)
    server.push("app", 2)
    server.items["app"]["updated_at"] = "2999-01-01T00:00:00Z"
    assert [scan(name), scan(name.replace("://", "://ada:sesame@"))] == [(0, [], 1), (1, ["2"], 2)]
