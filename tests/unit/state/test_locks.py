"""File locks. Two opens of one file exclude each other as two processes do."""

from __future__ import annotations

import sys
import threading
from pathlib import Path

import pytest

from gossip.connectors.locks import locked
from gossip.connectors.state.asked import held_asked


@pytest.mark.parametrize("wait", [0, 0.05])
def test_a_lock_is_exclusive_until_it_is_closed(tmp_path: Path, wait: float) -> None:
    """The second caller gives up after its wait."""
    with locked(tmp_path / "lock"), pytest.raises(BlockingIOError):
        locked(tmp_path / "lock", wait)
    locked(tmp_path / "lock", 0).close()


@pytest.mark.parametrize("wait", [60, float("inf")])
def test_a_waiting_caller_gets_the_lock(tmp_path: Path, wait: float) -> None:
    """With a deadline and without."""
    first = locked(tmp_path / "lock")
    timer = threading.Timer(0.05, first.close)
    timer.start()
    locked(tmp_path / "lock", wait).close()
    timer.join()
    assert first.closed


def test_a_caller_can_give_up(tmp_path: Path) -> None:
    """`give_up` is called at each attempt, also without a deadline."""
    answers = [True, False, False]
    with locked(tmp_path / "lock"), pytest.raises(BlockingIOError):
        locked(tmp_path / "lock", give_up=answers.pop)
    assert not answers


def test_the_file_is_kept_as_it_is(tmp_path: Path) -> None:
    """Its content stays, a link is not followed, and it is created only if that is wanted."""
    (tmp_path / "file").write_bytes(b"a")
    with locked(tmp_path / "file", create=False) as file:
        file.write(b"b")
    assert (tmp_path / "file").read_bytes() == b"ab"
    (tmp_path / "link").symlink_to("file")
    with pytest.raises(OSError, match="symbolic link"):
        locked(tmp_path / "link")
    with pytest.raises(FileNotFoundError):
        locked(tmp_path / "missing", create=False)


def test_a_system_without_locks(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The error is an OSError, like that of a file system without locks."""
    monkeypatch.setitem(sys.modules, "fcntl", None)
    with pytest.raises(OSError, match="Linux and macOS"):
        locked(tmp_path / "lock")


def test_a_second_verification_run_says_that_it_waits(tmp_path: Path) -> None:
    """It gets the journal once the first run has released it."""
    with held_asked(str(tmp_path), pytest.fail):
        pass
    first = locked(tmp_path / "asked.jsonl")
    with held_asked(str(tmp_path), first.close):
        assert first.closed
