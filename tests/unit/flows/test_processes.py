"""How many processes a scan gets, and that what was planned or recalled to find out is not done again."""

from __future__ import annotations

import os
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any
from unittest.mock import Mock

import pytest

from gossip.flows.run.config import scan_config
from gossip.flows.run.scan import Scan
from gossip.flows.scan import execution
from gossip.schemas.errors import RetryableError
from gossip.schemas.memory import LedgerState
from gossip.schemas.results import PlanResult, Result
from gossip.schemas.summary import Loss, Totals
from gossip.schemas.units import PlanReport, ScanUnit

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path


@pytest.fixture(autouse=True)
def _two_processors(monkeypatch: pytest.MonkeyPatch) -> None:
    """Whatever this machine has."""
    monkeypatch.setattr(execution, "usable_cpus", lambda: 2)


def fill(folder: Path, mebibytes: int) -> None:
    """With files of one each."""
    for number in range(mebibytes):
        with (folder / f"{number:02d}").open("wb") as file:
            file.truncate(1 << 20)


def scan_of(folder: Path, known: Callable[[], LedgerState] | None = None) -> Scan:
    """A scan of a folder, with a ledger that says what is `known`."""
    session: Any = known and Mock(memory=SimpleNamespace(shards=1, known=lambda _target, _shard: known()))
    return Scan(scan_config([str(folder)]), session, detector=Mock(**{"rule_set.policy_hash": bytes(32)}))


def plan_of(scan: Scan) -> list[Any]:
    """The plan that a planner would emit."""
    return list(scan.once.plan(scan.worker, 0))


def in_a_child(answer: Callable[[], LedgerState]) -> Callable[[], LedgerState]:
    """A ledger that this process must not ask."""
    here = os.getpid()
    return lambda: pytest.fail("asked again") if os.getpid() == here else answer()


@pytest.mark.parametrize(("mebibytes", "expected"), [(0, 1), (7, 1), (12, 2)])
def test_a_folder_is_listed_once(tmp_path: Path, mebibytes: int, expected: int) -> None:
    """The plan is the one that was begun, whole: it knows of no later file."""
    fill(tmp_path, mebibytes)
    whole, scan = plan_of(scan_of(tmp_path)), scan_of(tmp_path)
    assert execution.processes_for(scan) == expected
    (tmp_path / "later").touch()
    assert plan_of(scan) == whole


@pytest.mark.parametrize(
    ("suffix", "count", "kibibytes", "expected"),
    [("png", 30, 1024, 1), ("pdf", 60, 10, 2), ("txt", 60, 10, 1), ("txt", 1, 50_000, 1), ("txt", 2, 50_000, 2)],
)
def test_work_decides_rather_than_size(tmp_path: Path, suffix: str, count: int, kibibytes: int, expected: int) -> None:
    """Images are little work and documents are much. One file cannot be shared, however large it is."""
    for number in range(count):
        with (tmp_path / f"{number}.{suffix}").open("wb") as file:
            file.truncate(kibibytes << 10)
    assert execution.processes_for(scan_of(tmp_path)) == expected


@pytest.mark.parametrize(("done", "expected"), [(0, 2), (2, 1), (3, 1)])
def test_of_an_incremental_scan_only_what_is_left_counts(tmp_path: Path, done: int, expected: int) -> None:
    """Of three units."""
    fill(tmp_path, 12)
    units = [item for item in plan_of(scan_of(tmp_path, LedgerState)) if isinstance(item, ScanUnit)]
    state = LedgerState(frozenset(unit.id for unit in units[:done]))
    scan = scan_of(tmp_path, in_a_child(lambda: state))
    assert execution.processes_for(scan) == expected
    assert [item for item in plan_of(scan) if isinstance(item, ScanUnit)] == units[done:]


def test_a_store_that_is_away_is_asked_once(tmp_path: Path) -> None:
    """Its error is the target's loss."""

    def away() -> LedgerState:
        raise RetryableError("away")

    scan = scan_of(tmp_path, in_a_child(away))
    assert execution.processes_for(scan) == 1
    assert plan_of(scan) == [PlanReport(0, 0, 0, 0, (Loss("unreadable", str(tmp_path), "away"),))]


def test_where_the_child_dies_one_process_asks_for_itself(tmp_path: Path) -> None:
    """Workers would fare no better than the child."""
    fill(tmp_path, 12)
    here = os.getpid()
    scan = scan_of(tmp_path, lambda: LedgerState() if os.getpid() == here else os._exit(1))
    assert execution.processes_for(scan) == 1
    assert plan_of(scan) == plan_of(scan_of(tmp_path, LedgerState))


@pytest.mark.parametrize("order", ["uuUpP", "pPuuU", "uPUpu"])
def test_a_cluster_is_ended_by_its_last_result(order: str) -> None:
    """Of two targets with two units and one. A plan may be reported before or after its units."""
    results = {
        "u": Result(0, totals=Totals(units=1)),
        "U": Result(1, totals=Totals(units=1)),
        "p": PlanResult(0, planned_units=2),
        "P": PlanResult(1, planned_units=1),
    }
    written: list[Result] = []
    write = execution._until_complete(written.append, 2)
    for name in order[:-1]:
        write(results[name])
    with pytest.raises(execution._Complete):
        write(results[order[-1]])
    assert written == [results[name] for name in order]


def test_units_are_counted_whatever_the_source_says(tmp_path: Path) -> None:
    """A source that names too few must not end a scan before its last units."""
    plan = [ScanUnit(0, "own", 1), ScanUnit(0, "own", 2), PlanReport(0, 1, 0, 0)]
    detector = Mock(**{"rule_set.policy_hash": bytes(32)})
    scan = Scan(scan_config([str(tmp_path)]), sources=lambda _target: Mock(plan=lambda: iter(plan)), detector=detector)
    assert plan_of(scan) == [*plan[:2], PlanReport(0, 2, 0, 0)]
