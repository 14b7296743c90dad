"""A flow of one's own that is aborted and resumed emits each occurrence once, and scans each unit once."""

from __future__ import annotations

import json
import shutil
import sqlite3
from contextlib import closing
from pathlib import Path
from random import Random

import pytest

from gossip.engine.snapshots import packed
from gossip.flows.parts import targets
from gossip.operators.progress import Started
from tests.support.cli import TOKEN_RULES, gossip
from tests.support.repos import body, plain_token
from tests.unit.dataflow.flows import (
    FILES,
    FOLDER,
    HISTORY,
    OPTIONS,
    RULES,
    TARGETS,
    WORKERS_MAX,
    OwnFlow,
    commit,
    epochs,
    ordered,
    scanned_by_command,
    snapshots,
    stored,
)

LAST_EPOCH = 7
"""A whole scan has ended after this many epochs."""
SNAPSHOT_COLUMNS = "step_id, state_key, snap_epoch, ser_change"
WEAK_RULE = """
[[rules]]
id = "weak"
description = "A guess."
regex = '''GUESS[0-9]{6}Q'''
keywords = ["guess"]
confidence = 3
"""


@pytest.mark.parametrize("workers", [1, WORKERS_MAX])
def test_without_recovery_every_run_finds_what_the_command_finds(workers: int) -> None:
    """A second execution of the same flow object remembers nothing either."""
    expected, own = scanned_by_command(*TARGETS), OwnFlow()
    assert len(expected) == 6
    for _ in range(2):
        own.run(workers=workers, recovery=False)
        assert (own.found, own.losses) == (expected, [])


@pytest.mark.parametrize("same_object", [True, pytest.param(False, marks=pytest.mark.slow)])
def test_an_abort_after_any_epoch_loses_and_repeats_nothing(read_units: list[str], *, same_object: bool) -> None:
    """The resumed flow reads only the units that are left, and recalls the matches of the history's other units."""
    expected, all_units = scanned_by_command(*TARGETS), OwnFlow().run(recovery=False).units
    recalled = []
    for completed in range(1, LAST_EPOCH + 1):
        own = OwnFlow().run(epochs(completed))
        found, units = own.found, own.units
        read_units.clear()
        own = (own if same_object else OwnFlow()).run()
        assert (ordered(found + own.found), sorted(units + own.units)) == (expected, all_units), completed
        assert sorted(read_units) == own.units
        recalled.append(len(own.recalled))
        shutil.rmtree("recovery")
    assert (set(recalled), own.units) == ({0, 1, 2, 3}, [])


@pytest.mark.parametrize("seed", [0, pytest.param(1, marks=pytest.mark.slow)])
def test_a_series_of_aborts_with_changing_numbers_of_workers(seed: int) -> None:
    """Each execution has a drawn number of epochs and of workers, and the same flow object or a new one."""
    rng, own = Random(seed), OwnFlow()
    found, units = [], []
    for script in (*(epochs(rng.randint(1, 4)) for _ in range(4)), None):
        own = (own if rng.random() < 0.5 else OwnFlow()).run(script, rng.randint(1, WORKERS_MAX))
        found, units = found + own.found, units + own.units
    assert ordered(found) == scanned_by_command(*TARGETS)
    assert len(units) == len(set(units)) == 7


def test_a_later_run_emits_only_what_is_new() -> None:
    """A unit that gains a file is scanned again, but the occurrence in its other file is not repeated."""
    before = OwnFlow().run().found
    again = OwnFlow().run()
    assert (again.found, again.units, again.recalled) == ([], [], [])
    commit(3)
    Path(FOLDER, "0.txt").write_bytes(body(plain_token(200)))
    later = OwnFlow().run(workers=2)
    assert (len(later.found), len(later.units)) == (2, 3)
    assert ordered(before + later.found) == scanned_by_command(*TARGETS)


def test_targets_can_be_added_removed_and_reordered() -> None:
    """The others are not scanned again, and neither is a target that comes back."""
    assert OwnFlow([FOLDER]).run().found == scanned_by_command(FOLDER)
    added = OwnFlow([HISTORY, FOLDER]).run()
    assert (added.found, len(added.units)) == (scanned_by_command(HISTORY), 4)
    for names in ([HISTORY], [FOLDER, HISTORY]):
        own = OwnFlow(names).run()
        assert (own.found, own.units) == ([], [])


def test_a_target_can_be_removed_while_its_history_is_unfinished() -> None:
    """Its stored steps must not stop the flow, and nothing of it is lost when it comes back."""
    found = OwnFlow().run(epochs(3)).found
    found += OwnFlow([FOLDER]).run().found
    assert ordered(found) == scanned_by_command(FOLDER)
    assert OwnFlow().run().found == scanned_by_command(HISTORY)


def test_changed_rules_scan_everything_and_emit_only_new_occurrences() -> None:
    """A new rule finds what the first run passed over, in the history and in the folder."""
    commit(3, b"GUESS000001Q\n")
    Path(FOLDER, FILES[0]).write_bytes(b"GUESS000002Q\n" + plain_token(100))
    first = OwnFlow().run()
    Path(RULES).write_text(TOKEN_RULES + WEAK_RULE)
    second = OwnFlow().run()
    assert ([record["rule_id"] for record in second.found], second.units) == (["weak", "weak"], first.units)
    assert ordered(first.found + second.found) == scanned_by_command(*TARGETS)


def test_a_lower_min_confidence_emits_what_was_left_out() -> None:
    """The first run gives what the command gives with the same limit."""
    Path(RULES).write_text(TOKEN_RULES + WEAK_RULE)
    commit(3, b"GUESS000001Q\n")
    strong = OwnFlow(min_confidence=5).run().found
    assert strong == scanned_by_command(*TARGETS, "--min-confidence", "5")
    weak = OwnFlow(min_confidence=0).run().found
    assert [record["rule_id"] for record in weak] == ["weak"]
    assert ordered(strong + weak) == scanned_by_command(*TARGETS, "--min-confidence", "0")


def test_a_baseline_leaves_out_its_secrets_until_it_is_dropped() -> None:
    """Its secrets were never emitted, so a run without it has to emit them."""
    assert gossip("baseline", "create", HISTORY, "-b", "known.json", *OPTIONS).code == 0
    new = OwnFlow(baseline="known.json").run().found
    assert new == scanned_by_command(*TARGETS, "--baseline", "known.json") == scanned_by_command(FOLDER)
    assert OwnFlow(baseline="known.json").run().units == []
    assert OwnFlow().run().found == scanned_by_command(HISTORY)


@pytest.mark.parametrize("announced", [True, False])
def test_the_snapshots_of_an_incomplete_epoch_are_overwritten(
    monkeypatch: pytest.MonkeyPatch, *, announced: bool
) -> None:
    """The flow is killed when epoch 2 has stored its snapshots but is not complete. Without `Started` a finding is lost."""
    if not announced:
        next_batch = targets._TargetPartition.next_batch
        monkeypatch.setattr(
            targets._TargetPartition,
            "next_batch",
            lambda self: [item for item in next_batch(self) if not isinstance(item, Started)],
        )
    [lost] = OwnFlow([FOLDER]).run(epochs(2)).found
    left_behind = stored(f"SELECT {SNAPSHOT_COLUMNS} FROM snaps WHERE snap_epoch = 2")
    shutil.rmtree("recovery")
    assert OwnFlow([FOLDER]).run(epochs(1)).found == []
    with closing(sqlite3.connect("recovery/part-0.sqlite3")) as connection, connection:
        connection.executemany(f"INSERT OR REPLACE INTO snaps ({SNAPSHOT_COLUMNS}) VALUES (?, ?, ?, ?)", left_behind)

    assert OwnFlow([FOLDER]).run(epochs(1)).found == []  # this completes epoch 2, without the finding
    expected = [record for record in scanned_by_command(FOLDER) if announced or record != lost]
    assert OwnFlow([FOLDER]).run().found == expected


def test_the_stored_form_of_the_snapshots() -> None:
    """Recovery folders outlive upgrades, so step ids, keys and states must stay as they are here."""
    own = OwnFlow().run()
    progress, seen = snapshots("own.scan.progress"), snapshots("own.scan.new.seen")
    assert sorted(progress) == sorted(seen) == [f"planner-{number:02d}" for number in range(64)]
    assert seen["planner-00"] == {"format": 1, "state": "{}", "checksum": "26c2667b9317e3865e7d20f300e0c272"}
    for target, planner in ((HISTORY, "planner-31"), (FOLDER, "planner-03")):
        ids = json.loads(seen[planner]["state"])
        assert seen[planner] == packed(ids, "")
        expected = sorted(record["occurrence_id"][:32] for record in own.found if record["target"] == target)
        assert {name: sorted(values) for name, values in ids.items()} == {target: expected}

        assert (sorted(progress[planner]), progress[planner]["format"]) == (["checksum", "format", "state"], 1)
        [(name, done)] = json.loads(progress[planner]["state"]).items()
        tips = [Path(HISTORY, "refs/heads/main").read_text().strip()] if target == HISTORY else []
        assert (name, len(done.pop("item")), len(set(done.pop("units")) & set(own.units))) == (
            target,
            64,
            3 + len(tips),
        )
        assert done == {"covered": tips, "missing": []}
