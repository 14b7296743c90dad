"""The view and the table `targets`: their rows, what an update reads, and the size of `target_health`."""

import os
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from random import Random
from types import SimpleNamespace

import pytest

from gossip.connectors.lake import health as health_table
from gossip.connectors.lake.derived.changes import Changes
from gossip.connectors.lake.derived.updating import update
from gossip.connectors.lake.health import record_health
from gossip.connectors.lake.location import location
from gossip.connectors.lake.sql.coverage import provisional_id
from gossip.flows.service.background import Background
from gossip.flows.service.health import ABSENT
from gossip.schemas.coverage import Amount, TargetTotals
from gossip.schemas.health import Health
from tests.support.derived import computed, stored
from tests.support.lake import START, context, digest, shard, unit
from tests.unit.flows.test_health import Watched

TARGETS, REPO = ["targets"], Health(digest("repo"))
MARK = {"documents": 0, "bytes": 0}
HEAD = {"kind": "head", **MARK}
OUTAGE = {"kind": "access", "outcome": "failed_retryable", "code": "unreadable", "detail": "login refused", **MARK}


def at(second):
    """A time of the tests."""
    return START + timedelta(seconds=second)


def totals(documents, commits=None):
    """The fields of a row of totals."""
    return {"kind": "totals", "version": TargetTotals(commits, Amount(documents, 7)).text(), **MARK}


class Lake:
    """Writes the events of a test."""

    def __init__(self, folder):
        self.place, self.units = location(str(folder)), 0

    def commit(self, second, *rows, name="lane-0", policy="policy"):
        """Commit rows of the ledger in a run of their own."""
        writer = shard(self.place, name, clock=lambda: at(second), context=context(f"run-{second}", policy))
        for row in rows:
            self.units += 1
            writer.add(unit(self.units, [], **row))
        writer.commit()

    def report(self, **targets):
        """Write the health of targets."""
        record_health(self.place, "default", targets)

    def rows(self, columns):
        """Update the table, check that it equals the view, and return some of its columns."""
        update(self.place)
        found = stored(self.place, TARGETS)
        assert found == computed(self.place, TARGETS)
        return sorted(tuple(row[name] for name in columns.split()) for row in found["targets"])


@pytest.fixture
def lake(tmp_path):
    """A lake that does not exist yet."""
    return Lake(tmp_path / "lake")


def test_a_failure_keeps_its_start_across_state_folders(lake):
    """The error has no login, and stays after the recovery."""
    columns, error = "health last_read last_error last_error_at failing_since", "https://host/a: no answer"
    lake.commit(1, OUTAGE)
    assert lake.rows(columns) == [("failing", None, "login refused", at(1), at(1))]
    lake.report(repo=Health().failed(at(5).timestamp(), "https://ann:hunter2@host/a: no answer"))
    assert lake.rows(columns) == [("failing", None, error, at(5), at(1))]
    lake.commit(9, HEAD)
    assert lake.rows(columns) == [("ok", at(9), error, at(5), None)]


def test_a_provisional_id_is_replaced(lake):
    """A machine that reports it late does not bring it back."""
    lake.report(repo=Health())
    assert lake.rows("target_id health documents") == [(provisional_id("repo"), "never_read", 0)]
    lake.commit(1, {}, HEAD)
    assert lake.rows("target_id health documents") == [(digest("repo"), "ok", 1)]
    lake.report(repo=Health(provisional_id("repo")))
    assert lake.rows("target_id") == [(digest("repo"),)]


def test_an_earlier_ledger_gives_estimates(lake):
    """Neither other rules nor changed files are counted twice, and an outage that has ended is no failure."""
    files = {"kind": "files", "documents": 10}
    lake.commit(1, {}, {}, files, HEAD)
    lake.commit(2, {}, {}, files, HEAD, policy="other")
    lake.commit(3, {}, files, HEAD, policy="other")
    lake.commit(4, OUTAGE)
    lake.commit(5, OUTAGE | {"outcome": "skipped", "code": "readable-again", "detail": ""})
    assert lake.rows("health last_read commits documents") == [("ok", at(5), None, 13)]


def test_updates_read_only_new_events(lake, monkeypatch):
    """This holds for a round, a poll, and a batch of a stream."""
    batch = {"target": "kafka://host/logs", "target_id": digest("topic")}
    lake.commit(1, {}, HEAD, totals(1))
    lake.commit(1, batch, name="stream-a-0")
    update(lake.place)
    opened, whole = set(), Changes.whole
    monkeypatch.setattr(Changes, "whole", lambda changes, name: opened.add(name) or whole(changes, name))
    lake.commit(2, {}, HEAD, totals(5))
    lake.commit(3, batch, name="stream-a-1")
    assert lake.rows("documents last_read") == [(2, at(3)), (5, at(2))]
    lake.report(repo=REPO.read(at(4).timestamp()))
    assert (lake.rows("documents last_read"), opened) == ([(2, at(3)), (5, at(4))], {"target_changes"})


def test_machines_lose_no_report_while_the_table_is_merged(lake, monkeypatch):
    """It ends with one row for each target."""

    def machine(name):
        for second in range(5):
            lake.report(**{name: REPO.read(at(second).timestamp()), f"{name}{second}": Health(digest(name, second))})

    monkeypatch.setattr(health_table, "FILES_MAX", 1)
    with ThreadPoolExecutor() as pool:
        list(pool.map(machine, "abc"))
    lake.report(repo=REPO)
    assert lake.rows("health last_read") == [("never_read", None)] * 15 + [("ok", at(4))]
    assert [file.rows for file in lake.place.table("target_health").data_files()] == [16]


def test_a_watch_reports_failures_soon_and_polls_every_three_minutes(lake, tmp_path, monkeypatch):
    """Only the targets that have changed are written."""
    monkeypatch.setattr(Background, "start", lambda _task, _what, work: work())
    watch = Watched(tmp_path, 2, ["mount"])
    watch.health.attach(SimpleNamespace(state=SimpleNamespace(lake=lake.place), context=context()))
    start = time.monotonic()

    def rows_after(seconds):
        watch.health.tick(start + seconds)
        return lake.place.table("target_health").dataset().count_rows()

    assert rows_after(21) == 3
    watch.rounds.note_read(0, 1100)
    assert [rows_after(200), rows_after(202), rows_after(400)] == [3, 4, 4]
    watch.round(1, "login refused")
    assert [rows_after(401), rows_after(421)] == [4, 5]
    assert lake.rows("target health last_error") == [
        ("mount", "failing", ABSENT),
        ("t0000", "ok", None),
        ("t0001", "failing", "login refused"),
    ]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(int(os.environ.get("GOSSIP_TEST_SEEDS", "1"))))
def test_the_table_equals_the_view_whatever_the_order_of_events(lake, monkeypatch, seed):
    """Clocks differ, targets have two names, and a topic is both scanned and streamed."""
    monkeypatch.setattr(health_table, "FILES_MAX", 2)
    random = Random(seed)
    for step in range(24):
        target, second = random.choice(["app", "web", "kafka://host/logs"]), step + random.randrange(-15, 15)
        name, key = target + random.choice(["", "", "/"]), digest(target)
        if random.random() < 0.5:
            one, when = Health(random.choice([key, key, ""])), at(second).timestamp()
            lake.report(**{name: random.choice([one, one.read(when), one.failed(when - 9, "a").failed(when, "b")])})
        else:
            streamed = "kafka" in target and random.random() < 0.6
            rows = [{}] if streamed else random.sample([{}, {}, HEAD, OUTAGE, totals(step, step % 2 or None)], 2)
            shard_name = f"stream-a-{step % 2}" if streamed else "lane-0"
            lake.commit(second, *(row | {"target": name, "target_id": key} for row in rows), name=shard_name)
        if step % 3 != 1:
            lake.rows("target")
