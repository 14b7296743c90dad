"""The sinks of the scan's dataflow, which write results in the order in which they arrive."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from bytewax.outputs import DynamicSink, FixedPartitionedSink, StatefulSinkPartition, StatelessSinkPartition

from gossip.schemas.protocols import ResultWriter
from gossip.schemas.results import Result

PARTITION = "results"
Results = Result | Iterator[Result]
"""One result, or an iterator that produces results as they are written. An iterator never leaves its worker."""


class ResultSink(FixedPartitionedSink[Results, None]):
    """Hands every result to one writer, built on the worker that owns the partition.

    Key results with PARTITION. Delivery is at most once without recovery: a writer that fails ends the run.
    """

    def __init__(self, writer: Callable[[], ResultWriter]) -> None:
        self._writer = writer

    def list_parts(self) -> list[str]:
        """The one partition."""
        return [PARTITION]

    def part_fn(self, item_key: str) -> int:
        """The index of the only partition."""
        return 0

    def build_part(self, step_id: str, for_part: str, resume_state: None) -> ResultPartition:
        """The partition with its writer."""
        return ResultPartition(self._writer())


class LocalSink(DynamicSink[Results]):
    """Hands results to a writer on the worker where they appear: each process of a local cluster has its own pipe."""

    def __init__(self, writer: Callable[[], ResultWriter]) -> None:
        self._writer = writer

    def build(self, step_id: str, worker_index: int, worker_count: int) -> ResultPartition:
        """The partition of one worker, with its own writer."""
        return ResultPartition(self._writer())


class ResultPartition(StatefulSinkPartition[Results, None], StatelessSinkPartition[Results]):
    """Feeds a writer, for either sink."""

    def __init__(self, writer: ResultWriter) -> None:
        self._writer = writer

    def write_batch(self, values: list[Results]) -> None:
        """Write the results at once, so that a reader sees findings while the scan runs."""
        for value in values:
            for result in (value,) if isinstance(value, Result) else value:
                self._writer.write(result)

    def snapshot(self) -> None:
        """There is no state to resume from."""

    def close(self) -> None:
        """Close the writer when the flow ends."""
        self._writer.close()
