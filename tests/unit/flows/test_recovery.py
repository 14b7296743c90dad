"""The commands' use of Bytewax's recovery: its options, and what follows a failure of its store."""

from __future__ import annotations

from datetime import timedelta
from types import SimpleNamespace
from typing import TYPE_CHECKING

import pytest
from bytewax import operators as op
from bytewax.dataflow import Dataflow
from bytewax.testing import TestingSink, TestingSource

from gossip.flows.process.cluster import run_single
from gossip.flows.process.errors import ClusterError, RecoveryError
from gossip.flows.process.recovery import SECONDS_VARIABLE, Recovery
from gossip.schemas.errors import MisuseError, RetryableError
from tests.support.resuming import DAMAGE

if TYPE_CHECKING:
    from pathlib import Path

FULL = (
    "worker process 0 failed: RuntimeError: panicked at src/recovery.rs:633:22: called `Result::unwrap()` on an `Err` "
    'value: SqliteFailure(Error { code: DiskFull, extended_code: 13 }, Some("database or disk is full"))'
)


@pytest.fixture
def recovery(tmp_path: Path) -> Recovery:
    """The recovery of a scan, with an empty database."""
    made = Recovery(str(tmp_path), "scan")
    assert made.ready() is made
    return made


@pytest.mark.parametrize(("kind", "text", "seconds"), [("scan", "", 10), ("watch", "", 60), ("watch", "0.1", 0.1)])
def test_the_length_of_an_epoch(monkeypatch: pytest.MonkeyPatch, kind: str, text: str, seconds: float) -> None:
    """An empty variable counts as unset."""
    monkeypatch.setenv(SECONDS_VARIABLE, text)
    assert Recovery("state", kind).seconds == seconds


@pytest.mark.parametrize("text", ["soon", "0", "-1", "nan", "inf", "86401", "10s"])
def test_a_wrong_length_is_refused(monkeypatch: pytest.MonkeyPatch, text: str) -> None:
    """The message names the variable and its range."""
    monkeypatch.setenv(SECONDS_VARIABLE, text)
    with pytest.raises(MisuseError) as raised:
        Recovery("state", "scan")
    assert str(raised.value) == f"GOSSIP_SNAPSHOT_SECONDS={text!r}: must be a number from 0.1 to 86400"


def test_only_the_first_process_opens_the_database(recovery: Recovery) -> None:
    """The others are given an empty folder."""
    options = [recovery.options(process) for process in range(3)]
    folders = [str(each["recovery_config"].db_dir) for each in options]
    assert folders == [str(recovery.folder.path), str(recovery.folder.empty), str(recovery.folder.empty)]
    assert {each["epoch_interval"] for each in options} == {timedelta(seconds=10)}


def test_the_run_after_a_failure_does_without_recovery(recovery: Recovery) -> None:
    """The one after that gets a new database."""
    with pytest.raises(RecoveryError) as raised, recovery.explaining():
        raise ClusterError(FULL)
    said = f"{recovery.folder.path}: database or disk is full; it was removed, and the lake is intact"
    assert (str(raised.value), recovery.folder.path.exists()) == (said, False)
    assert (recovery.ready(), recovery.ready()) == (None, recovery)


@pytest.mark.parametrize(
    ("free", "reason"),
    [(0, "database or disk is full"), (1 << 40, "the workers failed, possibly because of this database")],
)
def test_a_panic_whose_cause_is_hidden(
    recovery: Recovery, monkeypatch: pytest.MonkeyPatch, free: int, reason: str
) -> None:
    """Bytewax hides it if there are several processes. A database that was the cause would fail every later run."""
    monkeypatch.setattr("shutil.disk_usage", lambda _path: SimpleNamespace(free=free))
    with pytest.raises(RecoveryError) as raised, recovery.explaining():
        raise ClusterError("worker process 0 failed: PanicException: Send thread panic: Any { .. }")
    said = f"{recovery.folder.path}: {reason}; it was removed, and the lake is intact"
    assert (str(raised.value), recovery.folder.path.exists()) == (said, False)


@pytest.mark.parametrize(
    "error",
    [
        ClusterError("gossip-0: was killed by SIGKILL"),
        ClusterError("/data/Sqlite: Permission denied", kind="RetryableError"),
        RetryableError("/data/recovery.rs: Permission denied"),
        ValueError("a bug"),
    ],
    ids=["a worker's death", "a worker's own error", "an own error", "a bug"],
)
def test_other_errors_keep_the_snapshots(recovery: Recovery, error: Exception) -> None:
    """Also if a path in their message looks like an error of the store."""
    with pytest.raises(type(error)) as raised, recovery.explaining():
        raise error
    assert (raised.value, recovery.folder.path.exists(), recovery.ready()) == (error, True, recovery)


def test_a_closed_output_ends_the_flow(recovery: Recovery) -> None:
    """Its error and the one that Bytewax wraps around it are each other's causes."""

    def write(_item):
        raise BrokenPipeError

    flow = Dataflow("flow")
    op.output("out", op.map("write", op.input("in", flow, TestingSource([1])), write), TestingSink([]))
    with pytest.raises(BrokenPipeError):
        run_single(flow, recovery)


@pytest.mark.parametrize("damage", ["deleted", "garbage", "truncated", "no partition", "no table", "later schema"])
def test_the_errors_of_bytewax_are_recognised(recovery: Recovery, damage: str) -> None:
    """They have no type of their own. Here the damage comes after the check."""
    DAMAGE[damage](recovery.folder.path)
    flow = Dataflow("flow")
    op.output("out", op.input("in", flow, TestingSource([1])), TestingSink([]))
    with pytest.raises(RecoveryError, match="it was removed, and the lake is intact"):
        run_single(flow, recovery)
