"""A flow with an `interval` follows its targets, and emits each occurrence once. The tests request each poll."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from pathlib import Path
from threading import Lock

import pytest
from bytewax import operators as op

from gossip.dataflow import LakeSink
from gossip.operators import planners, units
from gossip.operators.worker import Tools
from gossip.schemas.results import UnitResult
from gossip.schemas.units import ScanUnit
from tests.support.repos import RepoWriter, body, plain_token
from tests.unit.dataflow.flows import (
    FILES,
    FOLDER,
    HISTORY,
    TARGETS,
    WORKERS_MAX,
    OwnFlow,
    commit,
    lake_ids,
    ordered,
    scanned_by_command,
    snapshots,
    units_left_for_the_command,
)

HOUR = 3600


def repack(writer: RepoWriter) -> None:
    """Replace all packs and loose objects with one pack."""
    old, loose = list((writer.git_dir / "objects" / "pack").iterdir()), writer.loose_ids()
    writer.pack(sorted(map(str, writer.repo.odb)))
    writer.drop_loose(loose)
    for file in old:
        file.unlink()


@pytest.mark.parametrize("workers", [1, pytest.param(WORKERS_MAX, marks=pytest.mark.slow)])
def test_commits_changed_files_and_a_repack(workers: int) -> None:
    """With several workers, units reach workers that opened the repository before its packs were replaced."""
    own, counts = OwnFlow(interval=HOUR), []

    def script() -> Iterator[None]:
        yield from own.next_round(0, 1)
        counts.append(len(own.found))
        commit(3)
        Path(FOLDER, "0.txt").write_bytes(body(plain_token(200)))
        yield from own.next_round(0, 1)
        counts.append(len(own.found))
        for number in range(4, 4 + WORKERS_MAX):
            repack(commit(number))
            yield from own.next_round(0)
            counts.append(len(own.found))

    own.run(script(), workers)
    assert (own.found, own.losses, counts) == (scanned_by_command(*TARGETS), [], [6, 8, 9, 10, 11])


@pytest.mark.parametrize("same_object", [True, False])
def test_changes_while_the_flow_is_down(*, same_object: bool) -> None:
    """A resumed flow scans only the units that have changed, also with another number of workers."""
    own = OwnFlow(interval=HOUR)
    before = own.run(own.next_round(0, 1), 2).found
    commit(3)
    Path(FOLDER, "0.txt").write_bytes(body(plain_token(200)))
    own = own if same_object else OwnFlow(interval=HOUR)
    own.run(own.next_round(0, 1))
    assert (ordered(before + own.found), len(own.units)) == (scanned_by_command(*TARGETS), 3)


@pytest.mark.parametrize("workers", [1, pytest.param(WORKERS_MAX, marks=pytest.mark.slow)])
def test_a_target_that_is_unreadable_for_a_while(workers: int) -> None:
    """It is a loss, and afterwards only what is new in it is scanned."""
    own = OwnFlow(interval=HOUR)

    def script() -> Iterator[None]:
        yield from own.next_round(0, 1)
        for name in TARGETS:
            Path(name).rename(f"{name}.away")
        yield from own.next_round(0, 1)
        for name in TARGETS:
            Path(f"{name}.away").rename(name)
        commit(3)
        yield from own.next_round(0, 1)

    own.run(script(), workers)
    assert sorted(own.losses) == [(name, "unreadable", name) for name in TARGETS]
    assert (own.found, len(own.units)) == (scanned_by_command(*TARGETS), 9)


def test_a_target_that_is_missing_at_the_start() -> None:
    """It is a loss until it appears. Each version of a file has its own occurrences, under the same finding id."""
    Path(FOLDER).rename("away")
    own, versions = OwnFlow([FOLDER], interval=HOUR), []

    def script() -> Iterator[None]:
        yield from own.next_round(0)
        Path("away").rename(FOLDER)
        yield from own.next_round(0)
        versions.extend(own.found)
        Path(FOLDER, FILES[0]).write_bytes(body(plain_token(100), "changed"))
        yield from own.next_round(0)

    own.run(script())
    [changed] = [record for record in scanned_by_command(FOLDER) if record not in versions]
    assert (own.losses, own.found) == ([(FOLDER, "unreadable", FOLDER)], ordered([*versions, changed]))
    assert len({record["finding_id"] for record in own.found}) == len(versions) == len(FILES)


def test_files_that_vanish_after_their_plan(monkeypatch: pytest.MonkeyPatch) -> None:
    """Any worker may have the loss. It must reach the planner, which then scans these units again."""
    own, scan_unit = OwnFlow([FOLDER], interval=HOUR), units.scan_unit

    def without_the_files(tools: Tools, unit: ScanUnit) -> UnitResult:
        with lock:
            for name in FILES:
                Path(FOLDER, name).rename(name)
            result = scan_unit(tools, unit)
            for name in FILES:
                Path(name).rename(Path(FOLDER, name))
        return result

    def script() -> Iterator[None]:
        with monkeypatch.context() as patch:
            patch.setattr(planners, "BATCH_UNITS", 8)  # the plan ends before a file is moved
            patch.setattr(units, "scan_unit", without_the_files)
            yield from own.next_round(0)
        yield from own.next_round(0)

    lock = Lock()
    own.run(script(), WORKERS_MAX)
    assert sorted(own.losses) == sorted((FOLDER, "vanished", name) for name in FILES)
    assert (own.found, len(own.units)) == (scanned_by_command(FOLDER), 6)


def test_another_repository_under_the_same_name_is_scanned_from_its_start() -> None:
    """What was done in the first one says nothing about it."""
    own, expected = OwnFlow([HISTORY], interval=HOUR), scanned_by_command(HISTORY)

    def script() -> Iterator[None]:
        yield from own.next_round(0)
        shutil.rmtree(HISTORY)
        commit(7)
        yield from own.next_round(0)

    assert own.run(script(), 2).found == ordered(expected + scanned_by_command(HISTORY))


def test_the_progress_does_not_grow_with_the_changes_of_a_file() -> None:
    """Units that no plan has any more are dropped."""
    own, sizes = OwnFlow([FOLDER], interval=HOUR), []

    def script() -> Iterator[None]:
        for size in range(1, 6):
            Path(FOLDER, FILES[0]).write_bytes(b"x" * size)
            yield from own.next_round(0)
            sizes.append(len(json.loads(snapshots("own.scan.progress")["planner-03"]["state"])[FOLDER]["units"]))

    own.run(script())
    assert (sizes, len(own.units)) == ([sizes[0]] * 5, 3 + 4)


@pytest.mark.slow
def test_a_lake_follows_too() -> None:
    """With `out.results` the ledger is written after each round, so the command finds nothing left to scan."""
    own = OwnFlow(
        sinks=lambda out, run: op.output("lake", out.results, LakeSink(run)),
        watch_findings=False,
        interval=HOUR,
        state="state",
    )

    def script() -> Iterator[None]:
        yield from own.next_round(0, 1)
        commit(3)
        Path(FOLDER, "0.txt").write_bytes(body(plain_token(200)))
        yield from own.next_round(0, 1)

    assert len(own.run(script(), WORKERS_MAX).units) == 10
    assert lake_ids() == sorted(record["occurrence_id"] for record in scanned_by_command(*TARGETS))
    assert units_left_for_the_command() == 0
