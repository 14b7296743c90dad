"""Standard error while a flow runs in the calling process."""

from __future__ import annotations

import os
import sys

import pytest

from gossip.flows.process.cluster import _quiet_runtime


def test_another_thread_may_write_after_the_flow_has_ended(capfd: pytest.CaptureFixture[str]) -> None:
    """The progress bar's thread looks up `sys.stderr` and writes later, when the flow may be over."""
    with _quiet_runtime():
        os.write(2, b"from the runtime\n")
        looked_up = sys.stderr
    looked_up.write("from the thread\n")
    assert capfd.readouterr().err == "from the thread\n"
