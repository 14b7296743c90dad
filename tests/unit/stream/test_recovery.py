"""The flow of a stream is aborted and resumed, over channels whose only stored position is the snapshot."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest
from bytewax.inputs import AbortExecution

from gossip.engine.snapshots import Snapshot, unpacked
from gossip.operators.stream import Streaming
from gossip.schemas.stream import Polled, Position
from tests.unit.operators.test_stream import Memory
from tests.unit.stream.messages import TOKEN, Sent
from tests.unit.stream.resuming import resumed


def channels(end: int) -> Callable[[int, Snapshot | None], Memory]:
    """Open partitions that have a secret in each of `end` messages, and give one message per poll."""

    def channel(partition: int, snapshot: Snapshot | None) -> Memory:
        start = unpacked(snapshot, "") or 0
        polls: list[Polled | None] = [Polled(partition, at, at + 1, [Sent(at, TOKEN)]) for at in range(start, end)]
        return Memory(polls, Position(partition, start, start))

    return channel


@pytest.mark.parametrize("moment", ["fetched", "committed", "emitted"])
def test_an_abort_skips_no_result(moment: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Epochs end while the second batch is in flight; it is read again unless its result has reached the writer."""
    fetch, step = Streaming.fetch, Streaming.step
    state, waited = "", 0

    def stepped(streaming: Streaming, polled: Polled) -> object:
        nonlocal state
        if polled.end == 2:
            state = "committed" if polled.messages else "emitted"
        if polled.end == 2 and moment == "fetched":
            state = moment
            return []
        return step(streaming, polled)

    def fetched(streaming: Streaming, partition: int) -> Polled | None:
        nonlocal waited
        if state != moment:
            return fetch(streaming, partition)
        if commit := streaming._open[partition].commit:
            commit.result()
        waited += 1
        if waited > 3:
            raise AbortExecution
        return None

    with monkeypatch.context() as patch:
        patch.setattr(Streaming, "step", stepped)
        patch.setattr(Streaming, "fetch", fetched)
        before = resumed(tmp_path, channels(3)).paths
    after = resumed(tmp_path, channels(3)).paths
    assert (before, after) == ((["0/0", "0/1"], ["0/2"]) if moment == "emitted" else (["0/0"], ["0/1", "0/2"]))


def test_a_run_that_commits_nothing_keeps_the_snapshot(tmp_path: Path) -> None:
    """The snapshot that was resumed is stored again until there is a newer one."""
    assert [resumed(tmp_path, channels(end)).paths for end in (1, 1, 2)] == [["0/0"], [], ["0/1"]]


def test_the_partitions_may_change(tmp_path: Path) -> None:
    """Another set of partitions starts without snapshots, and the earlier set still finds its own."""
    runs = [(1, [0, 1]), (1, [1]), (2, [1, 0])]
    found = [sorted(resumed(tmp_path, channels(end), partitions).paths) for end, partitions in runs]
    assert found == [["0/0", "1/0"], ["1/0"], ["0/1", "1/1"]]
