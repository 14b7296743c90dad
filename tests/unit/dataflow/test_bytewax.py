"""The behaviour of Bytewax that `gossip.dataflow` depends on; see docs/inside/outside.md."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from typing import Any

import pytest
from bytewax import operators as op
from bytewax.dataflow import Dataflow
from bytewax.inputs import FixedPartitionedSource, StatefulSourcePartition
from bytewax.outputs import FixedPartitionedSink, StatefulSinkPartition
from bytewax.testing import TestingSink

from gossip.operators.planners import PLANNERS
from tests.unit.dataflow.flows import execute, stored


class Partition(StatefulSourcePartition[Any, str], StatefulSinkPartition[Any, str]):
    """Emits what `batch` returns, or drops what it gets."""

    def __init__(self, batch: Callable[[], list[Any]]) -> None:
        self._batch = batch

    def next_batch(self) -> list[Any]:
        """The next items."""
        return self._batch()

    def write_batch(self, values: list[Any]) -> None:
        """Drop the items."""

    def snapshot(self) -> str:
        """A constant."""
        return "stored"


class Parts:
    """Notes the thread and the state with which each partition is built."""

    def __init__(self, names: Sequence[str]) -> None:
        self._names = list(names)
        self.threads: dict[str, int] = {}
        self.states: dict[str, str | None] = {}

    def list_parts(self) -> list[str]:
        """The names."""
        return self._names

    def build_part(self, step_id: str, for_part: str, resume_state: str | None) -> Partition:
        """A partition that emits one item, keyed by its name."""
        self.threads[for_part], self.states[for_part] = threading.get_ident(), resume_state
        return Partition(iter([[(for_part, None)]]).__next__)


class Source(Parts, FixedPartitionedSource[Any, str]):
    """A source with these partitions."""


class Sink(Parts, FixedPartitionedSink[Any, str]):
    """A sink with these partitions."""

    def part_fn(self, item_key: str) -> int:
        """The partition that the key names."""
        return self._names.index(item_key)


def flow_of(**sources: FixedPartitionedSource[Any, Any]) -> Dataflow:
    """A flow that reads each source in a step of that name."""
    flow = Dataflow("flow")
    for name, source in sources.items():
        op.output(f"from_{name}", op.input(name, flow, source), TestingSink([]))
    return flow


@pytest.mark.parametrize("workers", [2, 5])
def test_partitions_of_the_same_name_are_on_the_same_worker(workers: int) -> None:
    """`ProgressSink` tells each planner what is done through the memory of their process."""
    flow, source, sink = Dataflow("flow"), Source(PLANNERS), Sink(PLANNERS)
    op.output("out", op.input("in", flow, source), sink)
    execute(flow, workers, recovery=False)
    assert sink.threads == source.threads
    assert (sorted(source.threads), len(set(source.threads.values()))) == (list(PLANNERS), workers)


def test_a_snapshot_of_an_unlisted_partition_is_a_panic() -> None:
    """That is why all planners are always listed, also those without a target."""
    execute(flow_of(parts=Source(["kept", "dropped"])))
    with pytest.raises(RuntimeError, match=r"dropped.* is not in this worker's routing map"):
        execute(flow_of(parts=Source(["kept"])))


def test_a_snapshot_of_an_incomplete_epoch_is_loaded_later() -> None:
    """That is why the first epoch of each execution overwrites the record of what is done."""
    execute(flow_of(other=Source(["a"])))
    # The trigger ends the next execution where a kill could: between its snapshots and the record of their epoch.
    [(next_epoch,)] = stored("SELECT max(worker_frontier) FROM fronts")
    when = f"WHEN NEW.worker_frontier > {next_epoch}"
    stored(f"CREATE TRIGGER killed BEFORE INSERT ON fronts {when} BEGIN SELECT RAISE(ABORT, 'killed'); END")
    with pytest.raises(RuntimeError, match="killed"):
        execute(flow_of(step=Source(["a"])))
    stored("DROP TRIGGER killed")
    assert stored("SELECT max(worker_frontier) FROM fronts") == [(next_epoch,)]

    execute(flow_of(other=Source(["a"])))
    resumed = Source(["a"])
    execute(flow_of(step=resumed))
    assert resumed.states == {"a": "stored"}
