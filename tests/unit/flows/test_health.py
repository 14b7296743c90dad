"""The health of targets: how it is derived, stored, shared, counted and shown."""

import json
from itertools import permutations

import pytest

from gossip.connectors.share.folder import FolderStore
from gossip.connectors.share.health import merge_health, read_shared_health
from gossip.connectors.state.folder import open_state
from gossip.connectors.state.health import read_health
from gossip.flows.findings.status import read_status, status_lines
from gossip.flows.run.health import HealthRecorder
from gossip.flows.service.endpoint import MetricsPage
from gossip.flows.service.health import ABSENT, TargetHealth
from gossip.flows.service.journal import TargetLog
from gossip.flows.service.metrics import CommitClock, Metrics, label_of
from gossip.operators.rounds import Assigned, Assignment, Assignments, Polled, Rounds
from gossip.operators.target_list import TargetList
from gossip.schemas.errors import MisuseError
from gossip.schemas.health import Health
from gossip.schemas.results import TargetEnd
from gossip.schemas.summary import Loss
from gossip.schemas.units import Target


def target(index):
    """A target with the default interval."""
    return Target("git", f"t{index:04d}", f"t{index:04d}", index=index)


class Watched:
    """The health of a watch, with a clock that the test sets."""

    def __init__(self, folder, count, absent=(), assignments=None):
        self.now, self.rounds, self.targets = 1000, Rounds(count + 1), TargetList(map(target, range(count)), 1)
        self.health = TargetHealth(str(folder), lambda: self.now)
        schedule = Polled(self.rounds, bytes) if assignments is None else Assigned(self.rounds, bytes, assignments)
        self.health.begin(self.targets, schedule, absent)

    def round(self, index, error="", kind="unreadable"):
        """End a round, and return whether the target has recovered."""
        losses = [Loss(kind, target(index).name, error)] if error else []
        return self.health.take(TargetEnd(index, losses=losses, content_records=0, marks=0))

    def states(self):
        """The states of all known targets, in the order of their names."""
        self.health.end()
        return [one.state(self.now) for _, one in sorted(self.health.known.items())]


def test_a_failure_keeps_its_start_across_restarts(tmp_path):
    """The last error stays known after the recovery, even if the clock was set back."""
    first = Watched(tmp_path, 1)
    first.round(0, "login refused")
    first.health.end()
    second = Watched(tmp_path, 1)
    assert second.health.failing() == {"t0000": (1000, "login refused")}
    second.now = 2000
    assert (second.round(0, "no answer"), second.health.failing()) == (False, {"t0000": (1000, "no answer")})
    second.now = 1500
    assert (second.round(0), second.health.failing(), second.states()) == (True, {}, ["ok"])
    assert read_health(tmp_path) == {"t0000": Health("", 2000.001, "no answer", 2000, interval=60, listed_in="watch")}


def test_polls_count_as_reads(tmp_path):
    """They do not hide a parked unit or a later error. Content that nobody can read is no failure."""
    watch = Watched(tmp_path, 6)
    watch.round(0, "a password is needed", "archive-encrypted")
    watch.round(1, "three attempts", "parked")
    watch.round(2, "no answer")
    watch.round(3, "no answer")
    for index, when in ((1, 1100), (2, 1100), (3, 999), (4, 1100)):
        watch.rounds.note_read(index, when)
    watch.now = 1211
    assert watch.states() == ["overdue", "failing", "ok", "failing", "ok", "never_read"]


def test_the_list_changes(tmp_path):
    """An absent target fails. One that has left does not, even if its last result comes later."""
    watch = Watched(tmp_path, 1, ["mount"])
    assert watch.health.failing() == {"mount": (1000, ABSENT)}
    watch.targets.change([target(1)], [0])
    watch.health.list_changed(())
    watch.round(0, "deleted")
    assert (watch.states(), watch.health.failing()) == (["left", "left", "never_read"], {})


def test_a_scan_changes_only_its_own_list(tmp_path):
    """Other lists, and a watch on the same state, keep their targets."""
    Watched(tmp_path, 1)
    for name, indexes in (("a", (0, 1, 2)), ("b", (3,)), ("a", (1,))):
        (tmp_path / name).touch()
        HealthRecorder.of_scan(str(tmp_path), list(map(target, indexes)), [str(tmp_path / name)])
    found = [(one.left, one.interval) for one in read_health(tmp_path).values()]
    assert found == [(False, 60), (False, 0), (True, 0), (False, 0)]


def test_targets_of_other_machines_do_not_fail_here(tmp_path):
    """A target counts only while it is assigned."""
    assignments = Assignments(3, 1, once=False)
    watch = Watched(tmp_path, 2, assignments=assignments)
    assignments.give(0, Assignment.FIRST)
    watch.round(0, "no answer")
    assert watch.states() == ["failing", "elsewhere"]
    assignments.give(0, Assignment.NONE)
    assert (watch.states(), watch.health.failing()) == (["elsewhere"] * 2, {})


@pytest.mark.parametrize(
    "views", list(permutations([Health().read(1), Health().failed(2, "a"), Health().failed(3, "b")]))
)
def test_machines_merge_in_any_order(tmp_path, views):
    """The share has the last read, the last error, and the start of the failure."""
    store = FolderStore(str(tmp_path))
    merge_health(store, {"old": Health()})
    for view in views:
        merge_health(store, {"app": view})
    assert read_shared_health(store)[0] == {"old": Health(left=True), "app": Health("", 1, "b", 3, 2)}
    assert merge_health(store, {"app": Health().read(4)})["app"] == Health("", 4, "b", 3)


def test_files_that_cannot_be_used(tmp_path, capfd):
    """Damage and a failed write stop nothing, but a newer format is refused."""
    file = tmp_path / "health.json"
    wrong = ({"read_at": "x"}, {"read_at": 1e99}, {"error": 1}, [])
    for text in ("", "[]", "{", *(json.dumps({"format": 1, "targets": {"a": one}}) for one in wrong)):
        file.write_text(text)
        assert read_health(tmp_path) == {}
    (tmp_path / "health.json.draft").mkdir()
    assert Watched(tmp_path, 1).states() == ["never_read"]
    assert capfd.readouterr().err.count("could not be stored") == 1
    file.write_text('{"format": 2}')
    with pytest.raises(MisuseError, match="format 2 is newer"):
        read_health(tmp_path)


def test_status_of_thousands_before_the_lake_exists(tmp_path):
    """One common error does not hide a rare one."""
    open_state(str(tmp_path))
    watch = Watched(tmp_path, 5000, ["mount\n"])
    for index in range(4999):
        watch.round(index, "login refused" if index < 4998 else "")
    watch.health.end()
    status, when = read_status(str(tmp_path), ()), "1970-01-01 00:16:40 UTC"
    assert len(status["health"]["targets"]) == 5001
    assert list(status_lines(status)) == [
        "The watch is not running",
        "Failing (cannot be read in full): 4,999 of 5,001 targets",
        "  login refused",
        *(f"    t{index:04d}: since {when}, never read" for index in range(10)),
        "    and 4,988 more; `-f json` lists all",
        f"  {ABSENT}",
        f"    mount\\n: since {when}, never read",
        "Never read: 1 of 5,001 targets",
        "  t4999",
        "Overdue: 1 of 5,001 targets",
        f"  t4998: last read {when}",
        f"Findings are stored in {tmp_path}/lake",
        "No run has finished yet",
    ]


def test_gauges_above_a_thousand_targets(tmp_path):
    """Only the targets with a problem have series. Polls add up over clusters."""
    watch = Watched(tmp_path, 1001)
    metrics = Metrics(wall=lambda: watch.now, health=watch.health)
    for rounds in (Rounds(1), watch.rounds):
        metrics.begin(rounds, CommitClock(1), rules=1)
        rounds.count_poll(0)
    for index in range(1, 1001):
        watch.rounds.note_read(index, 1000)
    watch.round(0, "no answer")
    assert [line for line in metrics.text().splitlines() if line.startswith(("gossip_target", "gossip_polls"))] == [
        "gossip_polls_total 2",
        "gossip_targets 1001",
        "gossip_targets_absent 0",
        "gossip_targets_failing 1",
        *(f"gossip_targets_{state} 0" for state in ("never_read", "overdue", "elsewhere", "elsewhere_behind")),
        f'gossip_target_failing{{target="{label_of("t0000")}"}} 1',
        f'gossip_target_read_timestamp_seconds{{target="{label_of("t0000")}"}} 0',
    ]


def test_counters_begin_at_zero():
    """Labelled ones too."""
    names = 'findings_total{level="high"}', 'losses_total{kind="unreadable"}', 'pushes_total{result="refused"}'
    assert {f"gossip_{name} 0" for name in names} <= set(Metrics().text().splitlines())


def test_the_page_is_built_only_on_request():
    """A heartbeat alone builds nothing."""
    page, texts, seen = MetricsPage(), iter("abcd"), []
    for asked in (False, False, True, False):
        if asked:
            page.ask(0.001)
        page.offer(lambda: next(texts), ready=True)
        seen.append(page.get())
    assert seen == [b"a", b"a", b"b", b"b"]


def test_an_expired_token_does_not_flood_the_log(capfd):
    """After a minute the others are counted, and targets are named again."""
    now = 0
    log = TargetLog(lambda: now)
    for index in range(5001):
        now = 60 * (index // 5000)
        log.tick()
        log.losses(f"t{index}", [Loss("unreadable", f"t{index}", "login refused")])
    assert [line.partition("gossip: ")[2] for line in capfd.readouterr().err.splitlines()] == [
        *(f"not scanned: unreadable t{index}: login refused" for index in range(20)),
        "4,980 more targets could not be read; see `gossip status`",
        "not scanned: unreadable t5000: login refused",
    ]
