"""For each check a component that is broken in just that way: a net that lets everything through proves nothing."""

from __future__ import annotations

import itertools
import re
from dataclasses import replace
from datetime import timedelta
from inspect import getsource
from typing import TYPE_CHECKING, Any

import pytest

from gossip.connectors.kafka.events import Outbox
from gossip.connectors.lake import shard
from gossip.connectors.lake.memory import LakeMemory
from gossip.connectors.lake.shard import FencedTables, Written
from gossip.engine.incremental import plan, target
from gossip.engine.incremental.decision import Decided, Decision
from gossip.engine.incremental.head import HeadVersion
from gossip.engine.incremental.target import TargetMemory
from gossip.operators import commit, held
from gossip.operators.planners import Planner
from gossip.operators.polling import PollingPlanner
from gossip.schemas.results import UnitResult
from gossip.schemas.summary import Totals
from gossip.schemas.tables import LEDGER
from tests.simulation import observer, world
from tests.simulation.__main__ import broken
from tests.simulation.scenario import Put, Restore, Scan, Scenario, Step

if TYPE_CHECKING:
    from collections.abc import Callable


Patch = pytest.MonkeyPatch

CONTENT = (Put(words=(0, 2)), Put(key=1, words=(1,)), Put(key=2, words=(3,)))
NEW = tuple(Put(key=key, words=(5, 1)) for key in range(4))
CUT_OFF = [
    (Scan(), *NEW, Scan(seed=7, kill=pauses, zombie=True), *CONTENT, Scan(seed=4), Scan(seed=5))
    for pauses in range(10, 30)
]
CLEAN = tuple(Put(key=key, words=(5,)) for key in range(3))
UNREAD = tuple(Scan(seed=seed, unread=400_000) for seed in range(4))


def numbers(patch: Patch) -> None:
    """Shards that leave out a number."""
    patch.setattr(FencedTables, "seq", property(lambda self: max(self.seen.values()) + 2))


def write_ahead(patch: Patch) -> None:
    """A ledger that gets other rows than were promised."""
    write = shard._write

    def worse(seqs: Any, table: Any, rows: Any, *rest: Any, **more: Any) -> None:
        if table.name == LEDGER:
            rows = rows | {"findings": [count + 1 for count in rows["findings"]]}
        write(seqs, table, rows, *rest, **more)

    patch.setattr(shard, "_write", worse)


def zombie(patch: Patch) -> None:
    """A shard that, where another execution has committed, takes the next number and goes on."""

    def worse(self: FencedTables, table: Any) -> str:
        self.seen[table.name] = table.shard_version(self.shard)
        return ""

    patch.setattr(FencedTables, "moved", worse)
    for name in ("COMMIT_INTERVAL", "COMMIT_PAUSE_MAX"):  # so that two executions take turns
        patch.setattr(commit, name, timedelta(0))


def replay(patch: Patch) -> None:
    """A shard that writes what is there already."""
    patch.setattr(shard, "_new", lambda keys, key: keys.add(key) is None)


def downgrade(patch: Patch) -> None:
    """Nobody remembers what is done."""
    patch.setattr(plan, "decide", lambda name, *_: Decided(Decision.SCAN, name))
    patch.setattr(Written, "is_done", lambda *_: False)


def attempts(patch: Patch) -> None:
    """A shard that forgets how often a unit was tried."""
    load = Written._load

    def worse(self: Written, policy: str) -> None:
        load(self, policy)
        self._past = {unit: past._replace(attempts=0) for unit, past in self._past.items()}

    patch.setattr(Written, "_load", worse)


def order(patch: Patch) -> None:
    """Occurrences are lost on their way, and the ledger counts them."""
    columns = shard.occurrence_columns
    patch.setattr(shard, "occurrence_columns", lambda _units, stamp: columns([], stamp))


def early(patch: Patch) -> None:
    """A shard that says it has committed, and has not."""
    patch.setattr(LakeMemory, "commit", lambda _self, _shards: None)


def again(patch: Patch) -> None:
    """Whoever tries a unit again tells all of it."""
    stands = LakeMemory.stands
    patch.setattr(LakeMemory, "stands", lambda *arguments: (stands(*arguments)[0], ()))


def orphan(patch: Patch) -> None:
    """Nobody ends a commit that was cut short, but whoever has something to add to its shard."""
    patch.setattr(LakeMemory, "recover", lambda _self: None)


def error(patch: Patch) -> None:
    """A shard that sees others where there are none."""
    patch.setattr(FencedTables, "moved", lambda _self, _table: "so it seems")


def hang(patch: Patch) -> None:
    """A source that has nothing more, and does not say so."""
    patch.setattr(Planner, "batch", lambda _self: [])


def restless(patch: Patch) -> None:
    """A target that is never the same."""
    count = itertools.count()
    patch.setattr(HeadVersion, "text", lambda _self: str(next(count)))


def owners(patch: Patch) -> None:
    """A shard that does not know what other units have."""
    patch.setattr(TargetMemory, "claim", lambda _self, record: record.findings)


def events(patch: Patch) -> None:
    """An outbox that takes what was left for sent."""
    patch.setattr(Outbox, "_recover", lambda *_: None)


def head(patch: Patch) -> None:
    """A target's end says nothing of what has gone."""
    patch.setattr(commit, "presence", lambda *_: ([], True))


def rules(patch: Patch) -> None:
    """A shard that says which rules there are, and not what that means for what others had found."""
    patch.setattr(target, "rule_events", lambda *_: ([], []))


def truth(patch: Patch) -> None:
    """A plan that takes everything for done."""
    patch.setattr(plan, "decide", lambda name, *_: Decided(Decision.DONE, name))


CONTROLS: dict[Callable[[Patch], None], list[tuple[Step, ...]]] = {
    numbers: [()],
    write_ahead: [()],
    zombie: CUT_OFF,
    replay: [UNREAD],
    downgrade: [(*CLEAN, Scan())],
    attempts: [UNREAD],
    order: [()],
    early: [()],
    again: [UNREAD],
    orphan: [(Scan(commits=1),) * 3],
    error: [()],
    hang: [()],
    restless: [()],
    owners: [(Scan(), Put(key=2, words=(5,)))],
    events: [(Scan(commits=1),)],
    head: [()],
    rules: [(Scan(), Scan(rules=1))],
    truth: [()],
}
"""The controls, each named after the check that catches it, with stories of which at least one must fail."""


@pytest.mark.parametrize("control", CONTROLS, ids=lambda control: control.__name__)
def test_control(control: Callable[[Patch], None], monkeypatch: Patch) -> None:
    """The check fires; and none does where nothing is broken."""
    stories = [Scenario("b", 1, control is events, (*CONTENT, *steps)) for steps in CONTROLS[control]]
    assert {broken(story) for story in stories} == {None}
    control(monkeypatch)
    assert control.__name__ in map(broken, stories)


def unchecked_fingerprint(patch: Patch) -> None:
    """A watch trusts a stored fingerprint without comparing the ledger with it."""
    patch.setattr(PollingPlanner, "_is_valid", lambda _self, _followed: True)


def constant_digest(patch: Patch) -> None:
    """All ledgers have the same digest."""
    patch.setattr("gossip.operators.polling.ledger_digest", lambda _worker, _target: "digest")


def empty_recall(patch: Patch) -> None:
    """`held` answers with an empty result if it has no matches for a unit."""
    scanned = held.scanned

    def worse(worker: Any, unit: Any, known: UnitResult | None) -> UnitResult:
        return scanned(worker, unit, known or UnitResult(unit.target, totals=Totals(units=1)))

    patch.setattr(held, "scanned", worse)


WATCH = Scan(watch=60, epoch=1)
LAKE_RESTORED = [Scenario("b", 1, False, (*CLEAN, WATCH, *CONTENT, WATCH, Restore()), watched=True)]
"""The lake loses the round that found the secrets, and the watch still has that round's fingerprint."""
KILLED_EARLY = [Scenario("r", 1, False, (*CONTENT, Scan(kill=pauses, epoch=1))) for pauses in range(3, 7)]
"""In some of these, the cursor names a unit whose result has not reached `held`."""


@pytest.mark.parametrize(
    ("control", "stories"),
    [(unchecked_fingerprint, LAKE_RESTORED), (constant_digest, LAKE_RESTORED), (empty_recall, KILLED_EARLY)],
    ids=["unchecked_fingerprint", "constant_digest", "empty_recall"],
)
def test_a_trusted_snapshot_hides_secrets(
    control: Callable[[Patch], None], stories: list[Scenario], monkeypatch: Patch
) -> None:
    """Without the guard, secrets are missing from the lake, and only because of the snapshots."""
    assert set(map(broken, stories)) == {None}
    control(monkeypatch)
    assert set(map(broken, stories)) - {None} == {"truth"}
    assert {broken(replace(story, resume="none")) for story in stories} == {None}


def test_every_check_has_a_control() -> None:
    """The checks are known by their names in the code of the observer and the world."""
    named = {name for module in (observer, world) for name in re.findall(r'Violation\(\s*"(\w+)"', getsource(module))}
    assert named == {control.__name__ for control in CONTROLS}
