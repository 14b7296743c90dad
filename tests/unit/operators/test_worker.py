"""What a worker keeps."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, cast

from bytewax import operators as op
from bytewax._bytewax import cluster_main
from bytewax.dataflow import Dataflow
from bytewax.testing import TestingSink, TestingSource

from gossip.operators.worker import Worker
from gossip.schemas.config import ScanConfig

if TYPE_CHECKING:
    import pytest


def test_tools_are_made_once_a_thread(monkeypatch: pytest.MonkeyPatch) -> None:
    """The runtime's thread is a new one to Python at each call; sources that were open would be opened again."""
    worker = Worker(ScanConfig((), bytes(32)), cast("Any", None), cast("Any", None))
    made: list[object] = []
    monkeypatch.setattr("gossip.operators.worker.Tools", lambda *_: made.append(object()) or made[-1])
    flow = Dataflow("threads")
    numbers = op.input("numbers", flow, TestingSource(range(20), batch_size=1))
    used: list[object] = []
    op.output("used", op.map("use", numbers, lambda _: worker.tools), TestingSink(used))
    cluster_main(flow, [], 0)
    assert (len(made), len(used), set(used)) == (1, 20, set(made))
