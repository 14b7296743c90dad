"""Which process is named when a cluster fails."""

from __future__ import annotations

import io
import signal
from typing import Any
from unittest.mock import Mock

import pytest

from gossip.flows.process.cluster import _first_error
from gossip.flows.process.errors import ClusterError


@pytest.mark.parametrize(
    "text", ["PanicException: timely communication error", "RuntimeError: failed to initialize networking"]
)
def test_the_worker_that_was_killed_is_the_cause(text: str) -> None:
    """Also where another one notices it first, while they still connect."""
    children: list[Any] = [Mock(ended=False, stderr=io.BytesIO()) for _ in range(2)]
    children[1].process.configure_mock(name="gossip-1", exitcode=None)
    children[1].pipe.poll.return_value = False
    assert str(_first_error(ClusterError(text), children[0], children)) == f"worker process 0 failed: {text}"
    children[1].process.exitcode = -signal.SIGKILL
    assert str(_first_error(ClusterError(text), children[0], children)) == "gossip-1: was killed by SIGKILL"
