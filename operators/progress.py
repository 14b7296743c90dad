"""The record of what a flow has scanned and emitted, kept in recovery state, for flows that do not write the ledger.

A dataflow has no cycles, and separately started processes share no memory. But Bytewax gives partitions with the same
name to the same worker. So `ProgressSink`, which has the partitions of the planners, can tell each one what is done.
Its snapshot is taken at the end of the epoch that has the results, like those of the sinks that get the findings.

Bytewax writes a snapshot before its epoch is complete, and does not delete it if the process is killed then. A later
execution would load it, and skip findings that never reached a sink. So each planner begins with `Started`, which makes
both steps here overwrite that snapshot in the first epoch.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from bytewax import operators as op
from bytewax.dataflow import Stream, operator
from bytewax.operators import KeyedStream, StatefulBatchLogic
from bytewax.outputs import FixedPartitionedSink, StatefulSinkPartition

from gossip.engine.incremental.order import TargetProgress
from gossip.engine.snapshots import Snapshot, packed, unpacked
from gossip.operators.planners import PLANNERS, planner_of
from gossip.operators.rounds import Rounds
from gossip.schemas.config import ScanConfig
from gossip.schemas.finding import Finding
from gossip.schemas.ledger import KIND_COVERED, UnitRecord, read_coverage
from gossip.schemas.memory import LedgerState
from gossip.schemas.results import Mark, Result, TargetEnd, UnitResult

_ID_CHARS = 32
"""Hex digits of an occurrence id that are remembered."""


class Started(NamedTuple):
    """The first item of a planner in each execution."""

    planner: str


class _Consulted(frozenset[str]):
    """A set of done units that notes which of them a plan has asked for."""

    asked: set[str]

    def __contains__(self, unit: object) -> bool:
        if found := super().__contains__(unit):
            self.asked.add(str(unit))
        return found


@dataclass
class Done:
    """The units of one target that need no scan, and the tips whose history is covered."""

    item: str
    """The target's item id. Another repository under the same name starts from nothing."""
    units: set[str] = field(default_factory=set)
    covered: set[str] = field(default_factory=set)
    missing: tuple[tuple[str, str], ...] = ()
    current: set[str] = field(default_factory=set)
    """The done units that the running round has planned."""

    def state(self) -> LedgerState:
        """The state to plan a round with."""
        units = _Consulted(self.units)
        units.asked = self.current
        return LedgerState(units, covered=frozenset(self.covered), missing=self.missing)

    def add(self, record: UnitRecord) -> None:
        """Take the record of a unit or a mark. A unit with a transient loss stays to be done."""
        if record.kind == KIND_COVERED:
            tips, self.missing = read_coverage(record.version)
            self.covered.update(tips)
        elif record.outcome != "failed_retryable":
            self.units.add(record.unit_id)
            self.current.add(record.unit_id)

    def end_round(self, *, lost: bool) -> None:
        """Drop the units that a complete plan no longer has, so that the state does not grow with every change."""
        self.units, self.current = self.units if lost else self.current, set()

    def stored(self) -> dict[str, Any]:
        """The form for JSON."""
        return {"item": self.item, "units": list(self.units), "covered": list(self.covered), "missing": self.missing}

    @classmethod
    def restored(cls, stored: dict[str, Any]) -> Done:
        """The inverse of `stored`."""
        missing = tuple((name, where) for name, where in stored["missing"])
        return cls(stored["item"], set(stored["units"]), set(stored["covered"]), missing)


class ProgressSink(FixedPartitionedSink[Result | Mark | Started, Snapshot]):
    """Notes what is done, and ends each round at the end of the epoch that has its last result."""

    def __init__(self, config: ScanConfig, rounds: Rounds, scope: str) -> None:
        self.config, self.rounds, self.scope = config, rounds, scope
        self.done: dict[str, dict[str, Done]] = {}
        """The done units, by planner and target name, in the partitions that are open in this process."""

    def known(self, target: int, item: str) -> LedgerState:
        """The state to plan a target with. Only the worker of the target's planner may ask."""
        return self.done_in(target, item).state()

    def done_in(self, target: int, item: str) -> Done:
        """The done units of a target that has this item id."""
        named = self.config.targets[target]
        targets = self.done.setdefault(planner_of(named), {})
        if named.name not in targets or targets[named.name].item != item:
            targets[named.name] = Done(item)
        return targets[named.name]

    def list_parts(self) -> list[str]:
        """The names of the planners."""
        return list(PLANNERS)

    def part_fn(self, item_key: str) -> int:
        """The partition of the planner with this name."""
        return PLANNERS.index(item_key)

    def build_part(self, step_id: str, for_part: str, resume_state: Snapshot | None) -> _ProgressPartition:
        """The partition of one planner. A resumed one is built before the planner is first polled."""
        stored = unpacked(resume_state, self.scope) or {}
        self.done.setdefault(for_part, {}).update({name: Done.restored(one) for name, one in stored.items()})
        return _ProgressPartition(self, for_part)


class _ProgressPartition(StatefulSinkPartition[Result | Mark | Started, Snapshot]):
    """The progress of one planner's targets."""

    def __init__(self, sink: ProgressSink, planner: str) -> None:
        self._sink, self._planner, self._done = sink, planner, sink.done[planner]
        self._progress: defaultdict[int, TargetProgress] = defaultdict(TargetProgress)
        self._ended: list[int] = []

    def write_batch(self, values: list[Result | Mark | Started]) -> None:
        """Take results in any order. A mark of coverage counts only after all the units that it covers."""
        for value in values:
            for item in () if isinstance(value, Started) else self._progress[value.target].arrive(value):
                if isinstance(item, TargetEnd):
                    self._ended.append(item.target)
                    self._sink.rounds.scanned(item.target)
                elif isinstance(item, Mark | UnitResult) and item.record is not None:
                    self._sink.done_in(item.target, item.record.target_id).add(item.record)

    def snapshot(self) -> Snapshot:
        """End the rounds that are complete. Their planner is polled again only when all sinks have ended this epoch."""
        for target in self._ended:
            lost = self._progress.pop(target).lost
            if done := self._done.get(self._sink.config.targets[target].name):
                done.end_round(lost=lost)
            self._sink.rounds.end(target, lost=lost)
        self._ended.clear()
        return packed({name: done.stored() for name, done in self._done.items()}, self._sink.scope)

    def close(self) -> None:
        """Drop the state, so that another execution of the same flow has only what was stored."""
        self._sink.done.pop(self._planner, None)


def without_findings(item: Result | Mark) -> Result | Mark:
    """A copy of a result that has only what `ProgressSink` needs, and so is cheap to send."""
    if isinstance(item, UnitResult) and item.record is not None:
        return replace(item, findings=[], record=replace(item.record, findings=[]))
    return item


class NewLogic(StatefulBatchLogic[list[Finding] | Started, Finding, Snapshot]):
    """Remembers the occurrences that one planner's targets have yielded, and drops those that come again."""

    def __init__(self, resumed: Snapshot | None) -> None:
        stored: dict[str, list[str]] = unpacked(resumed, "") or {}
        self._seen = defaultdict(set, {target: set(ids) for target, ids in stored.items()})

    def on_batch(self, values: list[list[Finding] | Started]) -> tuple[Iterable[Finding], bool]:
        """Emit the findings that are new."""
        new = []
        for finding in (one for value in values if not isinstance(value, Started) for one in value):
            seen, name = self._seen[finding.target], finding.occurrence_id[:_ID_CHARS]
            if name not in seen:
                seen.add(name)
                new.append(finding)
        return new, StatefulBatchLogic.RETAIN

    def snapshot(self) -> Snapshot:
        """The occurrence ids by target. They are valid under any rules and tenant key, since both go into the ids."""
        return packed({target: list(ids) for target, ids in self._seen.items()}, "")


@operator
def new_findings(step_id: str, up: KeyedStream[list[Finding] | Started]) -> Stream[Finding]:
    """Emit each occurrence once. A unit is scanned again if one of its files changes. Key the items by planner."""
    return op.key_rm("findings", op.stateful_batch("seen", up, NewLogic))
