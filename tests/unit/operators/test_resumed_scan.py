"""The scan's whole flow, aborted while its histories are unfinished, and resumed."""

from __future__ import annotations

import json
import pickletools
from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest
from bytewax.inputs import AbortExecution

from gossip.flows.run.config import scan_config
from gossip.flows.run.dataflow import Member, build_flow
from gossip.flows.run.scan import Scan
from gossip.flows.run.session import Session, held_state
from gossip.operators.cursors import Cursor, Forget, Recall
from gossip.operators.planners import PLANNERS, OncePlanner, planner_of
from gossip.operators.polling import PollingPlanner
from gossip.operators.rounds import Polled, Rounds
from gossip.operators.spread import Spread, WorkQueue
from gossip.operators.units import Once, has_history, planned
from gossip.schemas.memory import LedgerState
from gossip.schemas.results import Result
from gossip.schemas.units import PlanReport, ScanUnit
from tests.support.repos import plain_token
from tests.support.resuming import (
    HELD,
    LANES,
    connected,
    delaying_reports,
    execute,
    history_of,
    overwrite,
    stored,
    worker_of,
)

if TYPE_CHECKING:
    from pathlib import Path

    from gossip.operators.units import Planned
    from gossip.operators.worker import Worker
    from gossip.schemas.finding import Finding

TOKENS = 10
COLLECT, RESOLVE = "gossip_scan.scan.attribute.collect", "gossip_scan.scan.attribute.resolve"
COMMIT = "gossip_scan.commit.lane"


class Writer:
    """A `ResultWriter` that collects findings."""

    def __init__(self) -> None:
        self.findings: list[Finding] = []

    def write(self, result: object) -> None:
        """Take a result. A flow without a commit step also sends the fields of marks, which are ignored."""
        if isinstance(result, Result):
            assert result.losses == []
            self.findings += result.findings

    def failed(self, err: BaseException) -> None:
        """Do nothing: the flow raises the error too."""

    def close(self) -> None:
        """Do nothing."""


def finished(worker: Worker, recovery: Path, workers: int = 1, schedule: Polled | None = None) -> list[Finding]:
    """Run a scan's flow until it ends, and return its findings in a fixed order."""
    writer = Writer()
    execute(build_flow(worker, schedule or Once(), lambda: writer, Member()), recovery, workers)
    return sorted(writer.findings, key=lambda found: found.occurrence_id)


def aborted(worker: Worker, recovery: Path) -> None:
    """Run a scan's flow until an epoch has stored all units of its histories, none of which has ended.

    It has one worker, because Bytewax aborts only the worker whose source asks for it.
    """
    planners = {planner_of(target) for target in worker.config.targets if has_history(target)}
    epochs: Counter[OncePlanner] = Counter()

    def released(planner: OncePlanner) -> bool:
        epochs[planner] += not planner._more
        if len(epochs) == len(planners) and min(epochs.values()) > 1:
            raise AbortExecution
        return False

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(OncePlanner, "plan", delaying_reports(released))
        finished(worker, recovery)


def units_of(worker: Worker, target: int = 0) -> list[ScanUnit]:
    """The planned units of a target."""
    return [unit for unit in planned(worker, target) if isinstance(unit, ScanUnit)]


def cursors(recovery: Path) -> dict[str, list[str]]:
    """The stored unit ids by target name."""
    states = [json.loads(snapshot["state"]) for snapshot in stored(recovery)[LANES].values() if snapshot]
    return {name: units for state in states for name, units in state["units"].items()}


@pytest.fixture
def repo(tmp_path: Path, scans: list[str]) -> str:
    """A history with more units than one batch has."""
    return history_of(tmp_path / "repo", range(TOKENS))


@pytest.mark.parametrize("workers", [1, 3])
def test_held_units_are_not_scanned_again(
    tmp_path: Path, repo: str, rules: Path, scans: list[str], workers: int
) -> None:
    """The findings are those of an undisturbed scan, on any number of workers. A finished scan leaves no matches."""
    expected, recovery = finished(worker_of([repo], rules), tmp_path / "calm"), tmp_path / "recovery"
    units = sorted(scans)
    aborted(worker_of([repo], rules), recovery)
    held = set(stored(recovery)[HELD])
    assert (cursors(recovery), len(held), len(expected)) == ({repo: units}, TOKENS, TOKENS)
    scans.clear()
    aborted(worker_of([repo], rules), recovery)
    assert (finished(worker_of([repo], rules), recovery, workers), held & set(scans)) == (expected, set())
    assert HELD not in stored(recovery)


def test_a_cursor_follows_its_target_when_targets_change(
    tmp_path: Path, repo: str, rules: Path, scans: list[str]
) -> None:
    """One history is no longer a target, one has another index, and a folder and a history are new."""
    gone, new = history_of(tmp_path / "gone", [100]), history_of(tmp_path / "new", [200])
    (tmp_path / "tree").mkdir()
    (tmp_path / "tree" / "file").write_bytes(plain_token(300))
    targets, recovery = [str(tmp_path / "tree"), new, repo], tmp_path / "recovery"
    expected = finished(worker_of(targets, rules), tmp_path / "calm")
    aborted(worker_of([repo, gone], rules), recovery)
    held = set(stored(recovery)[HELD])
    scans.clear()
    assert (finished(worker_of(targets, rules), recovery), held & set(scans)) == (expected, set())
    assert (len(held), len(expected), HELD in stored(recovery)) == (TOKENS + 1, TOKENS + 2, False)


@pytest.mark.parametrize("step", [LANES, HELD])
def test_the_two_snapshots_need_not_agree(tmp_path: Path, repo: str, rules: Path, scans: list[str], step: str) -> None:
    """Without either of them, each unit is scanned once."""
    expected, recovery = finished(worker_of([repo], rules), tmp_path / "calm"), tmp_path / "recovery"
    units = sorted(scans)
    aborted(worker_of([repo], rules), recovery)
    for key in stored(recovery)[step]:
        overwrite(recovery, step, key, {"format": 1})
    scans.clear()
    assert (finished(worker_of([repo], rules), recovery), sorted(scans)) == (expected, units)


def test_the_ledger_overrules_a_cursor(tmp_path: Path, repo: str, rules: Path, scans: list[str]) -> None:
    """Units that were committed after the snapshot are neither recalled nor scanned."""
    worker, recovery = worker_of([repo], rules), tmp_path / "recovery"
    aborted(worker, recovery)
    scans.clear()
    done = LedgerState(frozenset(cursors(recovery)[repo]), policy="policy")
    assert (finished(replace(worker, ledger=lambda _target: done), recovery), scans) == ([], [])


def test_nothing_is_stored_if_secrets_are_shown(tmp_path: Path, repo: str, rules: Path) -> None:
    """Such a scan does not use the matches of another one either, because they lack their secrets."""
    expected, recovery = finished(worker_of([repo], rules, show_secrets=True), tmp_path / "calm"), tmp_path / "recovery"
    aborted(worker_of([repo], rules, show_secrets=True), recovery)
    assert (cursors(recovery), HELD in stored(recovery)) == ({}, False)
    assert not any(b"GSPTOKEN" in path.read_bytes() for path in recovery.iterdir())
    aborted(worker_of([repo], rules), recovery)
    assert finished(worker_of([repo], rules, show_secrets=True), recovery) == expected
    assert all(found.secret for found in expected)


def test_a_drained_watch_keeps_an_unfinished_history(
    tmp_path: Path, repo: str, rules: Path, scans: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The stop comes just before the end of the plan."""
    expected, recovery = finished(worker_of([repo], rules), tmp_path / "calm"), tmp_path / "recovery"
    rounds, plan = Rounds(1), PollingPlanner.plan

    def stopped(self: PollingPlanner) -> list[Planned]:
        items = plan(self)
        if any(isinstance(item, PlanReport) for item in items):
            rounds.stop()
        return [item for item in items if not isinstance(item, PlanReport)]

    monkeypatch.setattr(PollingPlanner, "plan", stopped)
    worker = replace(worker_of([repo], rules), rounds=rounds)
    assert finished(worker, recovery, schedule=Polled(rounds, lambda _target: b"")) == []
    held = set(stored(recovery)[HELD])
    scans.clear()
    assert (finished(worker_of([repo], rules), recovery), held & set(scans), len(held)) == (expected, set(), TOKENS)


@pytest.mark.parametrize("history", [True, False], ids=["the same history", "a folder instead"])
def test_steps_without_state_resume_from_none(tmp_path: Path, repo: str, rules: Path, history: bool) -> None:
    """Bytewax stores a None too, and builds an empty logic for each key that has one."""
    (tmp_path / "tree").mkdir()
    (tmp_path / "tree" / "file").write_bytes(plain_token(300))
    targets, recovery = [repo if history else str(tmp_path / "tree")], tmp_path / "recovery"
    expected = finished(worker_of(targets, rules), tmp_path / "calm")
    aborted(worker_of([repo], rules), recovery)
    assert stored(recovery)[COLLECT] == {"0": None}
    with connected(recovery) as connection:  # `resolve` has a key only while walks are on other workers
        copy = "INSERT INTO snaps SELECT created_at, ?, state_key, snap_epoch, ser_change FROM snaps WHERE step_id = ?"
        connection.execute(copy, (RESOLVE, COLLECT))
    assert finished(worker_of(targets, rules), recovery) == expected != []


@pytest.mark.slow
def test_a_scan_with_a_lake_and_what_it_stores(tmp_path: Path, repo: str, rules: Path, scans: list[str]) -> None:
    """The commit step resumes from None. The step ids are fixed, and no pickle names a class or a function."""
    recovery = tmp_path / "recovery"
    with held_state(str(tmp_path / "state"), None, None, ()) as state:
        config = scan_config([repo], rules=str(rules), tenant_key=state.tenant_key)
        aborted(Scan(config, Session(state)).worker, recovery)
        steps = stored(recovery)
        with connected(recovery) as connection:
            pickles = connection.execute("SELECT ser_change FROM snaps WHERE ser_change IS NOT NULL").fetchall()
        scans.clear()
        found = finished(Scan(config, Session(state)).worker, recovery)
        assert (len(found), set(steps[HELD]) & set(scans)) == (TOKENS, set())
        assert finished(Scan(config, Session(state)).worker, recovery) == []
    steps.pop("gossip_scan.write", None)  # the sink has a None only if a commit fell due before the abort
    assert {step: {type(value) for value in keys.values()} for step, keys in steps.items()} == {
        "gossip_scan.lanes": {dict, type(None)},
        "gossip_scan.scan.held.matches": {dict},
        "gossip_scan.scan.attribute.collect": {type(None)},
        "gossip_scan.commit.lane": {type(None)},
    }
    assert (sorted(steps[LANES]), steps[COMMIT]) == (list(PLANNERS), {"lanes": None})
    opcodes = {opcode.name for (data,) in pickles for opcode, _, _ in pickletools.genops(data)}
    assert opcodes.isdisjoint({"GLOBAL", "STACK_GLOBAL", "INST", "EXT1", "EXT2", "EXT4"})


def test_the_stored_form_of_a_cursor(tmp_path: Path, rules: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Format 1, and the partition of a name. A change needs another format number."""
    worker = worker_of([history_of(tmp_path / "repo", [1])], rules)
    config = replace(worker.config, targets=(replace(worker.config.targets[0], name="app.git"),))
    plan = [replace(units_of(worker)[0], id=name) for name in ("b", "a")]
    monkeypatch.setattr(Once, "plan", lambda *_: iter([*plan, PlanReport(0, 2, 0, 0)]))
    aborted(replace(worker, config=config, scope="scope"), tmp_path / "recovery")
    snapshot = {"format": 1, "state": '{"units":{"app.git":["a","b"]}}', "checksum": "03275243976f55187b98a9a43f73c5de"}
    assert stored(tmp_path / "recovery")[LANES] == dict.fromkeys(PLANNERS) | {"planner-31": snapshot}


def cursor_of(rules: Path, repo: str, spread: Spread | None, rounds: Rounds | None, ids: list[str]) -> Cursor:
    """The cursor of a planner of one history."""
    return Cursor(replace(worker_of([repo], rules), rounds=rounds), spread, {0: ids})


def test_a_cursor_names_only_units_that_were_taken(repo: str, rules: Path) -> None:
    """Units of files and recalled units count in the work queue as they do in the flow. A stop takes all units."""
    spread, rounds = Spread(WorkQueue(2), 0), Rounds(1)
    cursor = cursor_of(rules, repo, spread, rounds, ids=["old"])
    units = [ScanUnit(0, kind, (), id=name) for kind, name in (("files", "f"), ("loose", "old"), ("loose", "a"))]
    units.append(ScanUnit(0, "loose", (), id="b"))
    assert cursor.passing(list(units)) == [units[0], Recall(units[1]), units[2], units[3]]
    for number, expected in enumerate((["old"], ["a", "old"])):
        assert spread.queue.take(0, number)
        assert cursor.snapshot() == {0: expected}
    rounds.stop()
    assert cursor.snapshot() == {0: ["a", "b", "old"]}


@pytest.mark.parametrize("with_rounds", [True, False])
def test_units_are_forgotten_after_their_round(repo: str, rules: Path, with_rounds: bool) -> None:
    """Without rounds, the end of the plan's last epoch stands for the end of the round."""
    rounds = Rounds(1)
    rounds.begin(0)
    cursor = cursor_of(rules, repo, None, rounds if with_rounds else None, ids=["old"])
    cursor.passing([ScanUnit(0, "loose", (), id="a"), PlanReport(0, 1, 0, 0)])
    assert (cursor.passing([]), cursor.snapshot()) == ([], {0: ["a", "old"]})
    if with_rounds:
        assert cursor.passing([]) == []
        rounds.end(0)
    assert (cursor.passing([]), cursor.snapshot()) == ([Forget("a"), Forget("old")], {})


def test_a_unit_for_some_rules_is_never_recalled(repo: str, rules: Path) -> None:
    """Its result has only the matches of those rules."""
    unit = ScanUnit(0, "loose", (), id="a", again=frozenset({0}))
    assert cursor_of(rules, repo, None, None, ids=["a"]).passing([unit]) == [unit]
