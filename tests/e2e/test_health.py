"""Targets that cannot be read, in the ledger, in `gossip status`, and in the alerts of a real Prometheus."""

import json
import re
import shutil
import subprocess
import time

import pytest

from gossip.connectors.lake.consistency import verify
from gossip.connectors.lake.location import location
from gossip.connectors.share.health import read_shared_health
from gossip.connectors.share.manifest import folder_of, store_of
from gossip.connectors.state.health import read_health
from tests.e2e.test_metrics import address, ask, samples
from tests.e2e.test_watch import OTHER_RULE
from tests.support.cli import ROOT, TOKEN_RULES, gossip
from tests.support.forge import Forge
from tests.support.repo_base import body
from tests.support.repos import plain_token
from tests.support.watching import Watching

ACCESS = "SELECT status FROM ledger_rows WHERE kind = 'access' ORDER BY seq"
(RUNBOOK,) = re.findall(r'"(SELECT .*failed%.)"', (ROOT / "docs/run/operations.md").read_text())


@pytest.fixture
def forge(tmp_path):
    """A Git server with the repository `app`, and a watch file that also names `late`, which does not exist yet."""
    with Forge(tmp_path) as server:
        server.push("app", {b"a": body(plain_token(1), "a")})
        (tmp_path / "rules.toml").write_text(TOKEN_RULES)
        urls = [server.url("app"), server.url("late")]
        (tmp_path / "watch.yaml").write_text(f"interval: 1s\nrules: rules.toml\ntargets: {urls}\n")
        yield server


def column(state, sql):
    """The first column of a query's result."""
    ran = gossip("query", sql, "--state", str(state), "-f", "jsonl")
    assert ran.code == 0, ran.err
    return [next(iter(row.values())) for row in ran.records]


def states(state, *more):
    """The state of each target, by the last part of its name."""
    health = json.loads(gossip("status", "--state", str(state), "-f", "json", *more).out)["health"]
    return {row["target"].rpartition("/")[2]: row["state"] for row in health["targets"]}


def test_an_outage_of_scans_is_one_row(tmp_path, forge):
    """Retries park nothing. The outage ends even under other rules, and the next one gets its own row."""
    state, rules, listed = tmp_path / "state", tmp_path / "rules.toml", tmp_path / "list"
    listed.write_text(f"{forge.url('app')}\n{forge.url('late')}\n")

    def scan():
        return gossip("scan", "-q", "--rules", str(rules), "--state", str(state), "--targets", str(listed)).code

    assert [scan() for _ in range(3)] == [3] * 3
    assert column(state, "SELECT status FROM ledger_rows WHERE target LIKE '%/late.git'") == ["failed_retryable"]
    assert states(state) == {"late.git": "failing", "app.git": "ok"}
    (state / "health.json").unlink()
    assert states(state) == {"late.git": "failing", "app.git": "ok"}
    forge.push("late", {b"b": body(plain_token(2), "b")})
    rules.write_text(TOKEN_RULES + OTHER_RULE)
    assert (scan(), column(state, RUNBOOK), states(state)) == (1, [], {"late.git": "ok", "app.git": "ok"})
    shutil.rmtree(tmp_path / "late.git")
    assert (scan(), column(state, RUNBOOK)) == (3, [forge.url("late")])
    assert column(state, ACCESS) == ["failed_retryable", "skipped", "failed_retryable"]
    listed.write_text(forge.url("app"))
    assert (scan(), states(state)) == (0, {"late.git": "left", "app.git": "ok"})
    assert verify(location(str(state / "lake"))).violations == ()


def test_another_machine_takes_over_a_failure(tmp_path, forge):
    """It learns since when the target fails, and writes no second row. A third machine ends the outage."""
    config, late = tmp_path / "watch.yaml", forge.url("late")
    config.write_text(f"{config.read_text()}share: all\nlake: {tmp_path}/lake\n")
    store, since = store_of(location(str(tmp_path / "lake")), folder_of("all")), set()
    for name in "ab":
        with Watching(tmp_path / name, config, "-j", "1") as watch:
            watch.until(lambda w: w.heard("not scanned"))
            assert watch.stop() == 0
        since |= {
            known[late].failing_since
            for known in (read_health(tmp_path / name / "state"), read_shared_health(store)[0])
        }
    state = tmp_path / "a/state"
    assert (len(since), states(state, "--share", "all")["late.git"]) == (1, "failing")
    forge.push("late", {b"b": body(plain_token(2), "b")})
    with Watching(tmp_path / "c", config, "-j", "1") as watch:
        watch.until(lambda w: w.heard("late.git: 1 document"))
    assert states(state, "--share", "all")["late.git"] == "ok"
    assert column(state, ACCESS) == ["failed_retryable", "skipped"]


@pytest.mark.skipif(not shutil.which("prometheus"), reason="no prometheus on the path")
def test_prometheus_alerts_for_events_before_its_first_scrape(tmp_path, forge):
    """The shipped rules run unchanged. Then the token expires, and the watch is killed."""
    state, log = tmp_path / "run/state", tmp_path / "prometheus.log"
    with Watching(tmp_path / "run", tmp_path / "watch.yaml", "-j", "1", "--metrics", ":0") as watch:
        url = address(watch)
        watch.until(lambda w: w.heard("not scanned") and w.heard("1 document"))
        settings = {
            "global": {"scrape_interval": "2s", "evaluation_interval": "500ms"},
            "rule_files": [str(ROOT / "deploy/prometheus/alerts.yml")],
            "scrape_configs": [{"job_name": "gossip", "static_configs": [{"targets": [url.removeprefix("http://")]}]}],
        }
        (tmp_path / "prometheus.yml").write_text(json.dumps(settings))
        line = [
            "prometheus",
            "--config.file=prometheus.yml",
            "--storage.tsdb.path=data",
            "--web.listen-address=127.0.0.1:0",
        ]

        def alerts():
            time.sleep(0.2)
            place = re.search(r'"Listening on".* address=(\S+)', log.read_text())[1]
            found = json.loads(ask(f"http://{place}/api/v1/alerts")[1])["data"]["alerts"]
            return {alert["labels"]["alertname"]: alert["state"] for alert in found}

        with log.open("wb") as err, subprocess.Popen(line, cwd=tmp_path, stderr=err) as prometheus:
            try:
                watch.until(lambda _: all(text in log.read_text() for text in ("Listening on", "Server is ready")))
                expected = {"GossipNewFindings": "firing", "GossipLosses": "firing", "GossipTargetsFailing": "pending"}
                watch.until(lambda _: alerts() == expected)
            finally:
                prometheus.kill()
        forge.token = "another"
        watch.until(lambda _: samples(url)["gossip_targets_failing", ""] == 2)
    assert states(state) == {"app.git": "failing", "late.git": "failing"}
    assert sorted(column(state, RUNBOOK)) == [forge.url("app"), forge.url("late")]
