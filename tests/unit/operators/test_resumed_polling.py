"""The schedule of a polling planner, in flows that are aborted and resumed."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

import pytest
from bytewax import operators as op
from bytewax.dataflow import Dataflow
from bytewax.inputs import AbortExecution, FixedPartitionedSource
from bytewax.testing import TestingSink

from gossip.operators.planners import Part
from gossip.operators.polling import PollingPlanner
from gossip.operators.polls import JITTER, RETRY
from gossip.operators.rounds import Polled, Rounds
from gossip.schemas.errors import RetryableError
from gossip.schemas.memory import LedgerState
from gossip.schemas.units import PlanReport
from tests.support.cli import TOKEN_RULES
from tests.support.polling import AtOnce
from tests.support.resuming import execute, stored, worker_of

if TYPE_CHECKING:
    from pathlib import Path

    from gossip.engine.snapshots import Snapshot
    from gossip.operators.cursors import Emitted
    from gossip.operators.worker import Worker
    from gossip.schemas.units import Target

START, INTERVAL, EPOCHS = 1_000_000.0, 10.0, 5
NOTHING, POLL, ROUND = [], ["poll"], ["poll", "round"]
LEDGER = LedgerState(frozenset({"first", "second"}), covered=frozenset({"tip"}), policy="policy")


class Aborted(PollingPlanner):
    """A planner that never pauses, and aborts its flow after some epochs."""

    def next_batch(self) -> list[Emitted]:
        """The next items, without waiting."""
        if self._epoch == EPOCHS:
            raise AbortExecution
        return self.batch()


class Watch(FixedPartitionedSource[Any, Any]):
    """One watched folder. The test sets its fingerprint, its settings and its ledger between executions."""

    def __init__(self, folder: Path, rules: Path) -> None:
        self.tree, self.recovery, self.rules = folder / "tree", folder / "recovery", rules
        self.tree.mkdir()
        self.fingerprint: bytes | None = b"1"
        """None if the target cannot be reached."""
        self.ledger: LedgerState | None = LEDGER
        """None if the lake cannot be read."""
        self.interval, self.conditions, self.commits = INTERVAL, "", True
        self._boots, self.catch_up = 0, False

    def worker(self) -> Worker:
        """The worker under the present settings."""
        worker = worker_of([str(self.tree)], self.rules)
        target = replace(worker.config.targets[0], options=(("interval", str(self.interval)),))
        return replace(worker, config=replace(worker.config, targets=(target,)), ledger=self._ledger)

    def run(self, seconds: float, *, worker: Worker | None = None, call: bool = False) -> list[str]:
        """Run an execution while the clocks stand at `seconds` after START, and return what it did."""
        self._rounds, self._did, self._boots = Rounds(1), list[str](), self._boots + 1
        now = datetime.fromtimestamp(START + seconds, UTC)
        self._worker = replace(worker or self.worker(), rounds=self._rounds, clock=lambda: now)
        if call:
            self._rounds.call(0)
        flow = Dataflow("flow")
        op.output("out", op.map("commit", op.input("lanes", flow, self), self._commit), TestingSink([]))
        execute(flow, self.recovery)
        return self._did

    def list_parts(self) -> list[str]:
        """The one planner."""
        return ["planner"]

    def build_part(self, step_id: str, for_part: str, resume_state: Snapshot | None) -> Aborted:
        """A planner whose monotonic clock has another origin in each execution, as after a reboot."""
        schedule = Polled(self._rounds, self._poll, conditions=self.conditions, catch_up=self.catch_up)
        part = Part(self._worker, [0], resumed=resume_state)
        return Aborted(part, schedule, AtOnce().requests(schedule), lambda: 5000.0 - 100 * self._boots, lambda: 1.0)

    def _poll(self, _target: Target) -> bytes:
        self._did.append("poll")
        if self.fingerprint is None:
            raise RetryableError("host unreachable")
        return self.fingerprint

    def _ledger(self, _target: int) -> LedgerState:
        if self.ledger is None:
            raise RetryableError("lake unreachable")
        return self.ledger

    def _commit(self, item: Emitted) -> None:
        if isinstance(item, PlanReport):
            self._did.append("round")
            if self.commits:
                self._rounds.end(0, lost=bool(item.losses))


@pytest.fixture
def watch(tmp_path: Path, rules: Path) -> Watch:
    """A watch whose first round was committed at START."""
    made = Watch(tmp_path, rules)
    assert made.run(0) == ROUND
    return made


def test_the_next_poll_and_the_fingerprint_are_kept(watch: Watch) -> None:
    """Restarts neither bring the poll forward nor put it off. Only a changed target gets a round."""
    assert [watch.run(seconds) for seconds in (1, 9, 10, 19, 20)] == [NOTHING, NOTHING, POLL, NOTHING, POLL]
    watch.fingerprint = b"2"
    assert [watch.run(seconds) for seconds in (29, 30, 40)] == [NOTHING, ROUND, POLL]


def test_the_back_off_is_kept(watch: Watch) -> None:
    """It goes on doubling over restarts, and ends with the first good round, although the fingerprint is the old one."""
    watch.fingerprint, now = None, INTERVAL
    assert watch.run(now) == ROUND
    for wait in (RETRY.base, 2 * RETRY.base):
        now += wait
        assert (watch.run(now - 1), watch.run(now)) == (NOTHING, ROUND)
    watch.fingerprint, now = b"1", now + 4 * RETRY.base
    assert [watch.run(now + seconds) for seconds in (-1, 0, INTERVAL)] == [NOTHING, ROUND, POLL]


def test_a_round_that_was_not_committed_is_repeated_at_once(watch: Watch) -> None:
    """Its fingerprint would hide what it was to find."""
    watch.fingerprint, watch.commits = b"2", False
    assert (watch.run(10), watch.run(11)) == (ROUND, ROUND)


@pytest.mark.parametrize(
    "ledger",
    [
        LedgerState(policy="policy"),
        replace(LEDGER, done=frozenset({"first"})),
        replace(LEDGER, covered=frozenset()),
        replace(LEDGER, policy="earlier"),
        replace(LEDGER, opened=False),
        None,
    ],
    ids=["deleted", "without a unit", "without the tip", "another policy", "used with other rules", "unreadable"],
)
def test_the_fingerprint_is_ignored_if_the_ledger_differs(watch: Watch, ledger: LedgerState | None) -> None:
    """Also if another restart comes before the poll that checks it."""
    watch.ledger = ledger
    assert (watch.run(5), watch.run(10)) == (NOTHING, ROUND)


@pytest.mark.parametrize("changed", ["rules", "interval", "unpark", "call"])
def test_other_settings_and_requests_poll_at_once(watch: Watch, changed: str) -> None:
    """A request, as by a push event, keeps the fingerprint."""
    if changed == "rules":
        watch.rules.write_text(TOKEN_RULES.replace("{6}", "{5,6}"))
    watch.interval += changed == "interval"
    watch.conditions = "unparked" if changed == "unpark" else ""
    assert watch.run(1, call=changed == "call") == (POLL if changed == "call" else ROUND)


def test_a_clock_that_was_set_back_does_not_lengthen_the_wait(watch: Watch) -> None:
    """The wait is at most one interval with its jitter."""
    back = -86_400
    assert (watch.run(back), watch.run(back + INTERVAL * (1 + JITTER) + 0.01)) == (NOTHING, POLL)


def test_the_stored_form_of_a_schedule(tmp_path: Path, rules: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Other fields need another format number. Another digest makes an upgraded watch plan each target once."""
    monkeypatch.setattr("gossip.operators.polling.planned", lambda *_: iter([PlanReport(0, 0, 0, 0)]))
    watch = Watch(tmp_path, rules)
    worker = watch.worker()
    target = replace(worker.config.targets[0], name="app", location="/srv/app")
    watch.run(0, worker=replace(worker, config=replace(worker.config, targets=(target,)), scope="scope"))
    assert stored(watch.recovery)["flow.lanes"]["planner"] == {
        "format": 1,
        "state": '{"units":{},"polls":{"5827e82e031d7f59":'
        '{"fingerprint":"31","ledger":"217e578e8d654d14066852da404c57e1","failures":0,"due":1000010.0}}}',
        "checksum": "b6f04cc5b00524106e19f285079b23cf",
    }


def test_a_watch_with_push_events_catches_up(watch):
    """It polls a target that is not due yet, since an event may have been sent while it was stopped."""
    assert watch.run(1) == NOTHING
    watch.catch_up = True
    assert watch.run(2) == POLL
