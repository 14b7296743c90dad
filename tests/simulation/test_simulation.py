"""Worlds in which everything goes wrong, and that come to the same as if nothing had."""

from __future__ import annotations

from collections import Counter
from pathlib import Path
from typing import Any

import pytest

from gossip.operators import held
from gossip.operators.polling import PollingPlanner
from gossip.schemas.tables import LEDGER, OCCURRENCES
from tests.simulation import readers
from tests.simulation.__main__ import CORPUS, broken
from tests.simulation.readers import complaints
from tests.simulation.scenario import LEVELS, Put, Scan, Scenario, drawn, read
from tests.simulation.world import World

SEEDS = 300
"""At each level; `python -m tests.simulation` plays any number."""
PIECE = 50
"""Seeds of one test, so that all processors share them."""
TABLES = (OCCURRENCES, LEDGER)


@pytest.mark.parametrize("path", sorted(CORPUS.glob("*.json")), ids=lambda path: path.stem)
def test_what_once_went_wrong(path: Path) -> None:
    """Small cases of errors that were found and fixed."""
    World(read(path.read_text())).play()


@pytest.mark.parametrize("check", ["head", "truth"])
def test_known_limits(check: str) -> None:
    """The two cases that docs/inside/correctness.md lists as limits still fail, each with the check of its name."""
    assert broken(read((CORPUS.parent / "limits" / f"{check}.json").read_text())) == check


@pytest.mark.parametrize("first", range(0, SEEDS, PIECE))
@pytest.mark.parametrize("level", LEVELS)
def test_seeds(level: str, first: int) -> None:
    """Every check holds after every commit, and the end is that of a calm world, also to those who read the lakes."""
    lakes = {}
    for seed in range(first, first + PIECE):
        world = World(drawn(seed, level))
        lakes[seed] = world.lake
        try:
            world.play()
        except BaseException as err:
            err.add_note(f"python -m tests.simulation --level {level} --first {seed} --seeds 1")
            raise
    assert complaints(lakes) == []


def test_the_seeds_use_their_snapshots(monkeypatch: pytest.MonkeyPatch) -> None:
    """The seeds above reach each way in which a snapshot is used or refused, several times."""
    seen: Counter[str] = Counter()
    wanted = Counter(dict.fromkeys(("recalled", "missed", "fingerprint accepted", "fingerprint refused"), 3))
    scanned, is_valid = held.scanned, PollingPlanner._is_valid

    def counted_recall(worker: Any, unit: Any, known: Any) -> Any:
        seen["missed" if known is None else "recalled"] += 1
        return scanned(worker, unit, known)

    def counted_check(planner: PollingPlanner, followed: Any) -> bool:
        resumed, valid = followed.resumed, is_valid(planner, followed)
        seen["fingerprint accepted" if valid else "fingerprint refused"] += resumed
        return valid

    monkeypatch.setattr(held, "scanned", counted_recall)
    monkeypatch.setattr(PollingPlanner, "_is_valid", counted_check)
    for seed in range(SEEDS):
        World(drawn(seed, "radioactive")).play()
        if seen >= wanted:
            break
    assert wanted - seen == Counter()


def test_readers_complain(monkeypatch: pytest.MonkeyPatch) -> None:
    """The readers notice a ledger that has lost a commit, and a view that shows what no longer holds."""
    worlds = [World(Scenario("b", 1, False, (Put(words=(3,)), Scan(), Scan(rules=1)))) for _ in range(2)]
    for world in worlds:
        world.play()
    lakes = {number: world.lake for number, world in enumerate(worlds)}
    assert complaints(lakes) == []
    views = [(name, text.replace("r.gone AND", "false AND")) for name, text in readers.VIEWS]
    monkeypatch.setattr(readers, "VIEWS", views)
    assert complaints(lakes) == [(0, "occurrences"), (1, "occurrences")]
    monkeypatch.undo()
    del lakes[1].logs[LEDGER][0]
    assert complaints(lakes) == [(1, "unit-missing")]


def test_a_seed_is_a_story() -> None:
    """The same seed does the same, to the last commit; and a story that was written down is the same story."""
    scenario = drawn(7, "radioactive")
    assert read(scenario.text()) == scenario
    worlds = [World(scenario), World(scenario)]
    for world in worlds:
        world.play()
    traces = [
        [(table, c.app_id, c.version, c.columns["unit_id"]) for table in TABLES for c in world.lake.logs[table]]
        for world in worlds
    ]
    assert traces[0]
    assert traces[0] == traces[1]
