"""What only a folder can suffer: stopped and killed writers, NFS, rights, a full disk."""

from __future__ import annotations

import errno
import os
import threading
from typing import TYPE_CHECKING

import pytest

from gossip.connectors.share import folder
from gossip.connectors.share.folder import FolderStore
from gossip.connectors.share.store import OvertakenError
from gossip.schemas.errors import MisuseError, RetryableError

if TYPE_CHECKING:
    from pathlib import Path


def renew(store: FolderStore, times: int, tag: str | None = None) -> str | None:
    """Write `lane` so often."""
    for _ in range(times):
        tag = store.put("lane", f"after {tag}".encode(), tag)
    return tag


@pytest.mark.parametrize("before", [0, 1, 5])
@pytest.mark.parametrize("meanwhile", [1, 2, 3, 9])
@pytest.mark.parametrize("step", ["makedirs", "fsync", "link"])
def test_a_stopped_writer_loses(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, step: str, meanwhile: int, before: int
) -> None:
    """Wherever it stood, and also where the version that it makes has come and gone."""
    store, real = FolderStore(str(tmp_path)), getattr(os, step)
    tag = renew(store, before)

    def late(*given: object, **named: object) -> None:
        monkeypatch.setattr(os, step, real)
        renew(store, meanwhile, tag)
        real(*given, **named)

    monkeypatch.setattr(os, step, late)
    with pytest.raises(OvertakenError):
        store.put("lane", b"late", tag)
    assert b"late" not in {file.read_bytes() for file in tmp_path.iterdir()}


def test_nothing_piles_up(tmp_path: Path) -> None:
    """Neither versions nor the drafts of killed writers; one that may still be linked stays."""
    store = FolderStore(str(tmp_path))
    for name in ("lane.1.aa.draft", "old.1.bb.draft", "young.1.cc.draft"):
        (tmp_path / name).write_bytes(b"half")
    os.utime(tmp_path / "old.1.bb.draft", (0, 0))
    assert (store.listed(""), store.get("lane")) == ({}, None)
    renew(store, 20)
    assert sorted(os.listdir(tmp_path)) == ["lane.0", "lane.19", "lane.20", "young.1.cc.draft"]


def test_a_link_that_was_made_counts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Though NFS, having asked twice, says that it was there."""
    real = os.link
    monkeypatch.setattr(os, "link", lambda *paths: real(*paths) or real(*paths))
    store = FolderStore(str(tmp_path))
    assert renew(store, 9) == "9"
    assert sorted(os.listdir(tmp_path)) == ["lane.0", "lane.8", "lane.9"]


def test_the_group_may_write(tmp_path: Path) -> None:
    """Where the umask lets it. Nothing is made by a look."""
    store, before = FolderStore(str(tmp_path / "share")), os.umask(0o002)
    try:
        assert (store.get("lane"), store.listed("lanes"), os.listdir(tmp_path)) == (None, {}, [])
        renew(store, 2)
    finally:
        os.umask(before)
    assert {path.stat().st_mode & 0o777 for path in tmp_path.rglob("*")} == {0o775, 0o664}


@pytest.mark.parametrize(
    ("step", "number", "kind", "words"),
    [
        ("fsync", errno.ENOSPC, RetryableError, "cannot write lane: No space left"),
        ("makedirs", errno.EACCES, MisuseError, "permission denied"),
        ("makedirs", errno.EROFS, MisuseError, "Read-only"),
        ("link", errno.EOPNOTSUPP, MisuseError, "hard links"),
        ("link", errno.EPERM, MisuseError, "hard links"),
    ],
)
def test_a_failure_is_named(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, step: str, number: int, kind: type[Exception], words: str
) -> None:
    """And leaves nothing."""

    def fail(*_: object, **__: object) -> None:
        raise OSError(number, os.strerror(number))

    monkeypatch.setattr(os, step, fail)
    with pytest.raises(kind, match=words):
        renew(FolderStore(str(tmp_path)), 1)
    assert os.listdir(tmp_path) == []


def test_a_mount_that_hangs_is_left(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The caller goes on."""
    back = threading.Event()
    monkeypatch.setattr(folder, "WAIT_SECONDS", 0.05)
    monkeypatch.setattr(folder, "_files", lambda _: back.wait(30) and [])
    with pytest.raises(RetryableError, match="no answer"):
        FolderStore(str(tmp_path)).get("lane")
    back.set()
