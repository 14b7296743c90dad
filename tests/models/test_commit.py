"""The commit protocol: however scans of a target end, overlap and follow each other, the lake comes to be whole."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from itertools import product
from typing import TYPE_CHECKING, Any
from unittest import mock

import pytest
from deltalake.exceptions import CommitFailedError

from gossip.connectors.lake import shard
from gossip.connectors.lake.location import Location, location
from gossip.connectors.lake.shard import CommitShard, FencedTables
from gossip.connectors.lake.table import LakeTable
from gossip.engine.incremental.order import TargetProgress
from gossip.engine.incremental.target import TargetMemory
from gossip.operators import history
from gossip.operators.commit import CommitLogic
from gossip.schemas.ledger import KIND_HEAD
from gossip.schemas.tables import LEDGER, arrow_schema
from tests.models.commits import Model
from tests.models.faults import Fault
from tests.models.scans import Scan
from tests.models.search import CounterexampleError
from tests.models.tables import Commits, Lake, Library, Question, in_memory

if TYPE_CHECKING:
    from pathlib import Path

AGAIN = Model((Scan("ab"), Scan("b")))
ONCE = Model((Scan("ab"),))
PARTLY = Model((Scan("B", history=True), Scan("b", history=True)))
RULES = Model((Scan("a"), Scan("a", "xy")))
BACK = Model((Scan("a"), Scan("a", "xy", long=True), Scan("a")))
RACE = Model((Scan("a"), Scan("a")), together=2)
DAMAGE = Model((Scan("A", damaged=True), Scan("a")), together=2, overlap=False)
MODELS = {
    "again": (AGAIN, 229),
    "partly": (PARTLY, 605),
    "rules": (RULES, 150),
    "back": (BACK, 360),
    "damage": (DAMAGE, 647),
}
LARGE = {"race": (RACE, 12_305)}
"""Each with the number of its states: a search that sees fewer has lost some."""


def ledger_first(write: Any, seqs: Any, table: Any, rows: Any, write_ahead: Any = None) -> None:
    """Tables that take the two writes of a commit in the wrong order."""
    if write_ahead is not None:
        write(seqs, next(iter(seqs)).ledger, write_ahead)
        write(seqs, table, rows, write_ahead)


def without_earlier_rows(rows: Any, table: LakeTable, columns: tuple[str, ...], *rest: Any) -> Any:
    """A table that hides from a shard what failed attempts wrote."""
    return () if columns[:2] == ("unit_id", "kind") else rows(table, columns, *rest)


def without_attempts(rows: Any, table: LakeTable, columns: tuple[str, ...], *rest: Any) -> Any:
    """A ledger that tells a shard that no unit was tried."""
    return ((*row[:-1], 0) if columns[-1] == "attempts" else row for row in rows(table, columns, *rest))


def uncommitted(compare: Any, *given: Any) -> None:
    """A shard that leaves out what waits for its commit when the head is compared."""
    with mock.patch.object(CommitShard, "buffered", return_value=defaultdict(list)):
        compare(*given)


def never_refused(perform: Any, commits: Commits, lake: Lake, question: Question) -> Any:
    """Delta, taking every writer for up to date."""
    return perform(commits, lake, question._replace(seen=getattr(lake, question.table)))


FAULTS = (
    (Fault("occurrences before the ledger", shard, "_write", ledger_first), ONCE),
    (
        Fault(
            "a commit has a write-ahead record of its ledger rows",
            shard,
            "_write",
            lambda write, *given, **_: write(*given),
        ),
        ONCE,
    ),
    (Fault("the next execution recovers from that record", FencedTables, "recover", lambda *_: None), ONCE),
    (Fault("a place has one unit", TargetMemory, "claim", lambda _claim, _target, record: record.findings), ONCE),
    (Fault("the end waits for all units", TargetProgress, "is_due", lambda *_: True), ONCE),
    (Fault("an occurrence is written once", shard, "_new", lambda new, *given: new(*given) is not None), PARTLY),
    (Fault("what an attempt wrote is read", LakeTable, "rows", without_earlier_rows), PARTLY),
    (Fault("attempts are counted on", LakeTable, "rows", without_attempts), PARTLY),
    (
        Fault(
            "tips are covered if nothing was lost",
            history,
            "Gathered",
            lambda make, *given: replace(make(*given), complete=True),
        ),
        PARTLY,
    ),
    (
        Fault(
            "a change of rules is said before anything else",
            TargetMemory,
            "marks_before",
            lambda marks, target, record: marks(target, record) if record.kind == KIND_HEAD else [],
        ),
        BACK,
    ),
    (Fault("the head is compared with all that was found", CommitLogic, "compare_head", uncommitted), RULES),
    (Fault("a unit is done once", shard.Written, "is_done", lambda *_: False), DAMAGE),
    (Fault("Delta refuses the second of two", Commits, "perform", never_refused), RACE),
)


def search(model: Model) -> int:
    """States of a model, counted by a new search."""
    with in_memory():
        return Model(model.scans, model.together, overlap=model.overlap).check()


@pytest.mark.parametrize(
    ("model", "states"),
    [*MODELS.values(), *(pytest.param(*one, marks=pytest.mark.slow) for one in LARGE.values())],
    ids=[*MODELS, *LARGE],
)
def test_every_end_is_mended(model: Model, states: int) -> None:
    """No trace leads to a lake that is wrong, or that one more scan does not make whole."""
    assert search(model) == states


@pytest.mark.parametrize(("fault", "model"), FAULTS, ids=[fault.guard for fault, _ in FAULTS])
def test_every_guard_is_needed(fault: Fault, model: Model) -> None:
    """Without any one of them, the search finds a trace."""
    with fault.injected(), pytest.raises(CounterexampleError):
        search(model)


@pytest.mark.parametrize("steps", tuple(product(("one looks", "one writes", "two writes", "other writes"), repeat=3)))
def test_tables_in_memory_are_like_real_ones(tmp_path: Path, steps: tuple[str, ...]) -> None:
    """Two that hold a table, one of them for two shards: the same writes are refused, and the same numbers seen."""
    commits, now = Commits(), Lake()

    def ask(question: Question) -> object:
        nonlocal now
        now, answer = commits.perform(now, question)
        return answer

    real = _told(steps, location(str(tmp_path)))
    with in_memory():
        assert _told(steps, Library(commits, ask).place) == real


def _told(steps: tuple[str, ...], place: Location) -> list[object]:
    one, two = (LakeTable.open_or_create(place, LEDGER) for _ in range(2))
    told: list[object] = []
    for number, step in enumerate(steps, 1):
        who, _, what = step.partition(" ")
        table, name = (one, "lane") if who == "one" else (two, "other" if who == "other" else "lane")
        try:
            if what == "looks":
                table.refresh()
            else:
                table.append(arrow_schema(LEDGER).empty_table(), {name: number})
        except CommitFailedError:
            told.append("refused")
        told.append([table.shard_version(each) for each in ("lane", "other")])
    return told
