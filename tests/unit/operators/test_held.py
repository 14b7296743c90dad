"""The step that keeps the matches of a history's units, in flows that are aborted and resumed."""

from __future__ import annotations

import json
from collections import Counter
from dataclasses import fields, replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

import pytest
from bytewax import operators as op
from bytewax.dataflow import Dataflow
from bytewax.testing import TestingSink, TestingSource

from gossip.engine.snapshots import packed
from gossip.operators.cursors import Forget, Recall
from gossip.operators.held import Matches, held
from gossip.operators.rounds import Rounds
from gossip.operators.units import planned, scanned
from gossip.schemas.finding import Part
from gossip.schemas.results import UnitResult
from gossip.schemas.summary import Loss, Totals
from gossip.schemas.units import RedactedMatch, ScanUnit
from tests.support.cli import TOKEN_RULES
from tests.support.lake import finding
from tests.support.resuming import execute, history_of, overwrite, stored, worker_of

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from gossip.operators.worker import Worker

STEP = "flow.held.matches"
MATCH = RedactedMatch(
    3, b"\1" * 32, "GSPT...(20)", 1, 21, 2, 3, 4, 5, b"\2" * 2, "ab" * 20, (7, 8), 9, "valid", (("account", "x"),),
    ("base64",), ("a\udcff.zip", "b"), (Part("other", "cd", "", 1, 2, 3, 4),), None, (6, 7), b"\3" * 2,
    name_hash="0a", expression=True, cut_hash="0b",
)  # fmt: skip
TOTALS = Totals(
    units=1,
    documents=2,
    bytes=3,
    skipped=Counter(binary=4),
    suppressed=Counter(entropy=5),
    whole=Counter(base=6),
    notes=Counter(lfs=7),
)


class Case:
    """A unit with a match, its scanned result, and a flow that has only the step."""

    def __init__(self, folder: Path, rules: Path, scans: list[str]) -> None:
        self.recovery, self.rules, self.scans = folder / "recovery", rules, scans
        self._targets = [history_of(folder / "repo", [1])]
        worker = self.worker()
        results = [(unit, scanned(worker, unit)) for unit in planned(worker, 0) if isinstance(unit, ScanUnit)]
        ((self.unit, self.result),) = [pair for pair in results if pair[1].redacted_matches]
        self._items: list[Any] = []
        scans.clear()

    def worker(self, **options: Any) -> Worker:
        """A worker whose clock stands still, so that the records of a unit are equal."""
        return replace(worker_of(self._targets, self.rules, **options), clock=lambda: datetime(2026, 1, 1, tzinfo=UTC))

    def run(self, *items: Any, worker: Worker | None = None, abort: bool = True) -> list[UnitResult]:
        """Resume the flow with more items, and return what it emits before it is aborted or ends."""
        self._items += [*items, TestingSource.ABORT() if abort else TestingSource.EOF()]
        flow, out = Dataflow("flow"), list[UnitResult]()
        source = op.input("in", flow, TestingSource(self._items))
        split = op.branch("split", source, lambda item: isinstance(item, UnitResult))
        op.output("out", held("held", split.falses, split.trues, worker or self.worker()), TestingSink(out))
        execute(flow, self.recovery)
        self._items = [Forget("none") if isinstance(item, TestingSource.ABORT) else item for item in self._items]
        return out

    @property
    def kept(self) -> dict[str, Any]:
        """The step's snapshots by unit id."""
        return stored(self.recovery).get(STEP, {})


@pytest.fixture
def case(tmp_path: Path, rules: Path, scans: list[str]) -> Case:
    """A new case, with an empty recovery database."""
    return Case(tmp_path, rules, scans)


def test_a_recall_gives_the_result_of_a_scan(case: Case) -> None:
    """The unit is not scanned again, also after further restarts with and without a recall."""
    assert case.run(case.result) == []
    assert case.run(Recall(case.unit)) == [case.result]
    assert case.run(Forget("another")) == []
    assert case.run(Recall(case.unit)) == [case.result]
    assert case.scans == []


def test_every_field_is_kept(case: Case) -> None:
    """The example leaves no field at its default, so that a new field cannot be forgotten."""
    unset = [name for name, value in MATCH._field_defaults.items() if getattr(MATCH, name) == value]
    unset += [field.name for field in fields(Totals) if not getattr(TOTALS, field.name)]
    assert unset == ["secret", "only_as", "skipped_named"]
    case.run(replace(case.result, redacted_matches=[MATCH, MATCH._replace(start=0, parts=())], totals=TOTALS))
    (result,) = case.run(Recall(case.unit))
    assert repr(result.redacted_matches) == repr([MATCH, MATCH._replace(start=0, parts=())])
    assert (repr(result.totals), case.scans) == (repr(TOTALS), [])


def test_a_unit_that_is_not_held_is_scanned(case: Case) -> None:
    """Its matches are then held like any others."""
    assert case.run(Recall(case.unit)) == [case.result]
    assert case.run(Recall(case.unit)) == [case.result]
    assert case.scans == [case.unit.id]


DAMAGE: dict[str, Callable[[dict[str, Any]], object]] = {
    "none": lambda _snapshot: None,
    "another type": list,
    "empty": lambda _snapshot: {},
    "a later format": lambda snapshot: snapshot | {"format": 2},
    "cut short": lambda snapshot: snapshot | {"state": snapshot["state"][:-9]},
    "another value": lambda snapshot: snapshot | {"state": snapshot["state"].replace('"rule":[0]', '"rule":[1]')},
    "no checksum": lambda snapshot: snapshot | {"checksum": ""},
}


@pytest.mark.parametrize("damage", DAMAGE)
def test_a_damaged_snapshot_costs_one_scan(case: Case, damage: str) -> None:
    """The result is the same."""
    case.run(case.result)
    overwrite(case.recovery, STEP, case.unit.id, DAMAGE[damage](case.kept[case.unit.id]))
    assert (case.run(Recall(case.unit)), case.scans) == ([case.result], [case.unit.id])


def test_the_snapshot_of_another_unit_is_ignored(case: Case) -> None:
    """The checksum does not cover the key under which a snapshot is stored."""
    case.run(case.result)
    overwrite(
        case.recovery, STEP, case.unit.id, packed(Matches("other", [MATCH], TOTALS).stored(), case.worker().scope)
    )
    assert (case.run(Recall(case.unit)), case.scans) == ([case.result], [case.unit.id])


def test_matches_keep_their_rule_if_the_rules_are_reordered(case: Case) -> None:
    """The policy is the same, but a match names its rule by position."""
    head, mark, rule = TOKEN_RULES.partition("[[rules]]")
    other = mark + rule.replace('id = "', 'id = "other-').replace("Q", "Z")
    case.rules.write_text(TOKEN_RULES + other)
    case.run(Recall(case.unit))
    case.rules.write_text(head + other + mark + rule)
    (result,) = case.run(Recall(case.unit))
    assert result.redacted_matches == scanned(case.worker(), case.unit).redacted_matches


@pytest.mark.parametrize("changed", ["rules", "option", "key"])
def test_matches_of_another_policy_or_key_are_ignored(case: Case, changed: str) -> None:
    """Rule numbers, matches or hashes would be wrong."""
    case.run(case.result)
    if changed == "rules":
        case.rules.write_text(TOKEN_RULES.replace("{6}", "{5,6}"))
    worker = case.worker(**{"option": {"archives": False}, "key": {"tenant_key": b"k" * 32}}.get(changed, {}))
    results = case.run(Recall(case.unit), worker=worker)
    assert case.scans == [case.unit.id]
    assert results == [scanned(worker, case.unit)]


@pytest.mark.parametrize("restart", [False, True])
def test_forgotten_matches_are_deleted(case: Case, restart: bool) -> None:
    """Whether they are of this execution or of an earlier one."""
    if restart:
        case.run(case.result)
        assert list(case.kept) == [case.unit.id]
    case.run(*(() if restart else (case.result,)), Forget(case.unit.id))
    assert case.kept == {}


@pytest.mark.parametrize(("end", "retained"), [("no rounds", False), ("finished", False), ("drained", True)])
def test_only_a_drain_retains_matches(case: Case, end: str, retained: bool) -> None:
    """A scan that has finished needs none of them."""
    rounds = Rounds(1)
    if end == "drained":
        rounds.stop()
    case.run(case.result, worker=replace(case.worker(), rounds=None if end == "no rounds" else rounds), abort=False)
    assert list(case.kept) == [case.unit.id] * retained


def test_a_drain_deletes_matches_that_were_never_recalled(case: Case) -> None:
    """Otherwise the matches of a target that was removed from a watch would stay for ever."""
    case.run(case.result)
    rounds = Rounds(1)
    rounds.stop()
    case.run(worker=replace(case.worker(), rounds=rounds), abort=False)
    assert case.kept == {}


@pytest.mark.parametrize(
    "changes",
    [
        {"redacted_matches": [MATCH, MATCH._replace(secret=b"GSPTOKEN")]},
        {"redacted_matches": []},
        {"losses": [Loss("unreadable", "a")]},
        {"findings": [finding(1)]},
        {"record": None},
    ],
    ids=["secret", "no match", "loss", "finding", "no record"],
)
def test_secrets_and_losses_are_never_stored(case: Case, changes: dict[str, Any]) -> None:
    """A loss may not recur, so its unit is scanned again."""
    case.run(replace(case.result, **changes))
    assert case.kept == {}
    assert not any(b"GSPTOKEN" in path.read_bytes() for path in case.recovery.iterdir())


def test_the_stored_form_of_matches(case: Case) -> None:
    """Format 1 is written and read as it is given here. Earlier snapshots lack `order`, or the last three fields."""
    snapshot = {
        "format": 1,
        "state": '{"unit":"unit","totals":{"units":1,"documents":2,"bytes":3,"skipped":{"binary":4},'
        '"suppressed":{"entropy":5},"whole":{"base":6},"notes":{"lfs":7}},"matches":{"rule":[3],'
        '"secret_hash":["0101010101010101010101010101010101010101010101010101010101010101"],'
        '"preview":["GSPT...(20)"],"start":[1],"end":[21],"line":[2],"column":[3],"end_line":[4],"end_column":[5],'
        '"version_id":["0202"],"object_id":["abababababababababababababababababababab"],"pending":[[7,8]],'
        '"confidence":[9],"validation":["valid"],"facts":[[["account","x"]]],"decode_path":[["base64"]],'
        '"container_path":[["a\\udcff.zip","b"]],"parts":[[["other","cd","",1,2,3,4]]],"characters":[[6,7]],'
        '"unix_hash":["0303"],"name_hash":["0a"],"expression":[true],"cut_hash":["0b"]}}',
        "checksum": "ce53c32e438bbc97f18bed447290c1a3",
    }
    worker, unit = replace(case.worker(), scope="scope"), replace(case.unit, id="unit")
    record = replace(case.result.record, unit_id="unit")
    case.run(UnitResult(0, totals=TOTALS, redacted_matches=[MATCH], record=record), worker=worker)
    assert case.kept == {"unit": packed({"order": 1802817942, **json.loads(snapshot["state"])}, "scope")}
    overwrite(case.recovery, STEP, "unit", snapshot)
    (result,) = case.run(Recall(unit), worker=worker)
    assert (result.redacted_matches, result.totals, case.scans) == ([MATCH], TOTALS, [])
    earlier = snapshot["state"].partition(',"name_hash"')[0] + "}}"
    overwrite(
        case.recovery, STEP, "unit", snapshot | {"state": earlier, "checksum": "6b54856aed4b6122ac7e496419367e9b"}
    )
    (result,) = case.run(Recall(unit), worker=worker)
    assert (result.redacted_matches, case.scans) == ([MATCH._replace(name_hash="", expression=False, cut_hash="")], [])
