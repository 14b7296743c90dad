"""The recovery folder of a state: what is kept, what is replaced, and when a run does without it."""

from __future__ import annotations

import os
import shutil
import stat
from types import SimpleNamespace
from typing import TYPE_CHECKING

import pytest
from bytewax import operators as op
from bytewax.dataflow import Dataflow
from bytewax.testing import TestingSink, TestingSource

from gossip.connectors.state.recovery import FREE_BYTES_MIN, RecoveryFolder, damage_in
from tests.support.resuming import DAMAGE, DATABASE, connected, execute, overwrite, stored

if TYPE_CHECKING:
    from pathlib import Path


def emitted(folder: RecoveryFolder) -> list[int]:
    """Run a flow of three items, which is aborted before the third unless it resumes."""
    flow, out = Dataflow("flow"), list[int]()
    middle = 0 if stored(folder.path) else TestingSource.ABORT()
    op.output("out", op.input("in", flow, TestingSource([1, 2, middle, 3])), TestingSink(out))
    execute(flow, folder.path)
    return [item for item in out if item]


@pytest.fixture
def folder(tmp_path: Path) -> RecoveryFolder:
    """The recovery folder of an aborted run."""
    (tmp_path / "state").mkdir()
    made = RecoveryFolder(str(tmp_path / "state"), "scan")
    assert made.prepare()
    assert emitted(made) == [1, 2]
    return made


def test_a_sound_database_is_kept(folder: RecoveryFolder) -> None:
    """Only its owner can enter the folder, even if it was opened to others in the meantime."""
    folder.path.parent.chmod(0o777)
    assert (folder.prepare(), damage_in(folder.path / DATABASE), emitted(folder)) == (True, "", [3])
    assert (stat.S_IMODE(folder.path.parent.stat().st_mode), list(folder.empty.iterdir())) == (0o700, [])


@pytest.mark.parametrize("damage", DAMAGE)
def test_a_damaged_database_is_replaced(folder: RecoveryFolder, damage: str) -> None:
    """The next run starts from the beginning."""
    DAMAGE[damage](folder.path)
    assert (folder.prepare(), emitted(folder)) == (True, [1, 2])


def test_a_pickle_is_not_run(folder: RecoveryFolder, tmp_path: Path) -> None:
    """Loading this one would create a folder."""

    class Creating:
        def __reduce__(self) -> tuple[object, tuple[str]]:
            return os.mkdir, (str(tmp_path / "created"),)

    overwrite(folder.path, "flow.in", "iterable", Creating())
    assert (folder.prepare(), emitted(folder), (tmp_path / "created").exists()) == (True, [1, 2], False)


@pytest.mark.parametrize("level", ["recovery", "recovery/scan", f"recovery/scan/{DATABASE}"])
@pytest.mark.parametrize("kind", ["link", "file"])
def test_links_and_files_in_the_way_are_replaced(folder: RecoveryFolder, tmp_path: Path, level: str, kind: str) -> None:
    """The target of a link is neither used nor deleted."""
    path, elsewhere = tmp_path / "state" / level, tmp_path / "elsewhere"
    path.rename(elsewhere)
    before = sorted(elsewhere.rglob("*"))
    if kind == "link":
        path.symlink_to(elsewhere)
    else:
        path.write_text("in the way")
    assert (folder.prepare(), emitted(folder)) == (True, [1, 2])
    assert (elsewhere.exists(), sorted(elsewhere.rglob("*"))) == (True, before)


@pytest.mark.parametrize(("mode", "used"), [(0o777, False), (0o1777, True), (0o775, True)])
def test_a_state_that_anybody_can_change_gets_no_recovery(folder: RecoveryFolder, mode: int, used: bool) -> None:
    """Others could replace the folder between the check and its use, unless the sticky bit is set."""
    folder.path.parents[1].chmod(mode)
    assert (folder.prepare(), folder.path.exists()) == (used, used)


def test_a_folder_of_another_user_is_not_used(folder: RecoveryFolder, monkeypatch: pytest.MonkeyPatch) -> None:
    """That user could change the pickles."""
    monkeypatch.setattr(os, "geteuid", lambda: folder.path.stat().st_uid + 1)
    assert not folder.prepare()


def test_a_disk_that_is_nearly_full_gets_no_recovery(folder: RecoveryFolder, monkeypatch: pytest.MonkeyPatch) -> None:
    """The old snapshots are removed, which frees their space."""
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(free=FREE_BYTES_MIN - 1))
    assert (folder.prepare(), folder.path.parent.exists()) == (False, False)


def test_rows_of_discarded_keys_are_deleted(folder: RecoveryFolder) -> None:
    """Bytewax would keep one for every unit that was ever held. One of an epoch that is not committed has to stay."""
    with connected(folder.path) as connection:
        insert = "INSERT INTO snaps (step_id, state_key, snap_epoch) VALUES ('step', ?, ?)"
        connection.executemany(insert, [("old", 1), ("new", 1000)])
    assert folder.prepare()
    with connected(folder.path) as connection:
        assert connection.execute("SELECT state_key FROM snaps WHERE step_id = 'step'").fetchall() == [("new",)]


@pytest.mark.parametrize("method", ["prepare", "discard"])
def test_the_cache_of_earlier_releases_is_removed(folder: RecoveryFolder, tmp_path: Path, method: str) -> None:
    """Its matches are found again by scanning."""
    (tmp_path / "state/pending/policy").mkdir(parents=True)
    (tmp_path / "state/pending/policy/unit").write_text("{}")
    getattr(folder, method)()
    assert os.listdir(tmp_path / "state") == (["recovery"] if method == "prepare" else [])


def test_a_scan_leaves_the_snapshots_of_a_watch_alone(folder: RecoveryFolder, tmp_path: Path) -> None:
    """Each kind of run has its own database."""
    watch = RecoveryFolder(str(tmp_path / "state"), "watch")
    assert (watch.prepare(), emitted(watch)) == (True, [1, 2])
    folder.discard()
    assert (os.listdir(folder.path.parent), watch.prepare(), emitted(watch)) == (["watch"], True, [3])


def test_damage_is_described(folder: RecoveryFolder) -> None:
    """In SQLite's words."""
    DAMAGE["garbage"](folder.path)
    assert damage_in(folder.path / DATABASE) == "file is not a database"
