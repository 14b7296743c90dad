"""Runs the flow of a stream under Bytewax's recovery, with an epoch for every poll."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from datetime import timedelta
from pathlib import Path

from bytewax.recovery import RecoveryConfig, init_db_dir
from bytewax.testing import run_main

from gossip.engine.snapshots import Snapshot
from gossip.flows.stream.service import build_flow
from gossip.operators.rounds import Rounds
from gossip.operators.stream import Streaming
from gossip.schemas.results import Result
from gossip.schemas.stream import Channel
from tests.unit.stream.messages import judge


class Written(list[Result]):
    """A `ResultWriter` that keeps the results."""

    def write(self, result: Result) -> None:
        """Keep one result."""
        self.append(result)

    def failed(self, err: BaseException) -> None:
        """The flow raises the error itself."""

    def close(self) -> None:
        """There is nothing to close."""

    @property
    def paths(self) -> list[str]:
        """The partition and offset of each finding."""
        return [finding.path for result in self for finding in result.findings]


def resumed(
    folder: Path, channel: Callable[[int, Snapshot | None], Channel], partitions: Sequence[int] = (0,)
) -> Written:
    """Run the flow from the snapshots in a folder, until its partitions end or one of them aborts it."""
    if not any(folder.glob("*.sqlite3")):
        init_db_dir(folder, 1)
    written = Written()
    streaming = Streaming(partitions, Rounds(0), channel, judge, once=True)
    run_main(
        build_flow(streaming, lambda: written), epoch_interval=timedelta(0), recovery_config=RecoveryConfig(folder)
    )
    return written
