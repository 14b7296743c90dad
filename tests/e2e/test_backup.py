"""Backup and restore as docs/run/operations.md has it, while scans go on."""

from __future__ import annotations

import os
import re
import shutil
import sqlite3
import subprocess
from contextlib import closing
from typing import TYPE_CHECKING

import pytest

from gossip.schemas.tables import TABLES
from tests.support.cli import ROOT, gossip
from tests.support.repo_base import RepoWriter, body
from tests.support.repos import plain_token

if TYPE_CHECKING:
    from pathlib import Path


def recipe() -> str:
    """The commands of the page."""
    text = (ROOT / "docs/run/operations.md").read_text().partition("## Backup and restore")[2]
    return text.partition("```sh\n")[2].partition("```")[0]


@pytest.mark.parametrize("tables", [(), (*TABLES, "a later table")])
def test_the_copy_has_all_but_mirrors_and_snapshots(tmp_path: Path, tables: tuple[str, ...]) -> None:
    """The recipe does not depend on which tables and files exist. A state may have no local lake and no key."""
    state, copy = tmp_path / "the state", tmp_path / "backups/the copy"
    kept = {"format.json", "health.json", "unparked.json", "outbox/1", "unreported/1.jsonl", "later/recovery"}
    kept |= {f"lake/{table}/{name}" for table in tables for name in ("_delta_log/0.json", "0.parquet")}
    for name in (*kept, "mirrors/app/HEAD", "recovery/watch/0", "lock"):
        (state / name).parent.mkdir(parents=True, exist_ok=True)
        (state / name).write_text(name)
    subprocess.run(
        ["sh", "-euc", recipe()], env={"STATE": str(state), "COPY": str(copy), "PATH": "/usr/bin:/bin"}, check=True
    )
    found = {str(path.relative_to(copy)): path.read_text() for path in copy.rglob("*") if path.is_file()}
    assert found == {name: name for name in kept}


def test_the_copy_has_the_committed_notifications(tmp_path: Path) -> None:
    """A transaction is under way while the queue is copied."""
    state, copy = tmp_path / "state", tmp_path / "copy"
    state.mkdir()
    with closing(sqlite3.connect(state / "notify.sqlite", isolation_level=None)) as queue:
        queue.executescript("CREATE TABLE messages AS SELECT 1; BEGIN; INSERT INTO messages VALUES (2)")
        variables = {"STATE": str(state), "COPY": str(copy), "PATH": os.environ["PATH"]}
        subprocess.run(["sh", "-euc", recipe()], env=variables, check=True)
    assert os.listdir(copy) == ["notify.sqlite"]
    with closing(sqlite3.connect(copy / "notify.sqlite")) as queue:
        assert queue.execute("SELECT * FROM messages").fetchall() == [(1,)]


def test_a_state_is_copied_while_it_is_used_and_goes_on(tmp_path: Path, rules: str) -> None:
    """Between any two steps of the copy a scan commits. Restored, the state lacks nothing that its ledger calls done."""
    state, copy = tmp_path / "state", tmp_path / "copy"
    writer, files, tip = RepoWriter.create(tmp_path / "repo", bare=True), dict[bytes, bytes](), tuple[str, ...]()

    def scanned() -> list[str]:
        ran = gossip("scan", "-q", "-f", "jsonl", "--rules", rules, "--state", str(state), str(tmp_path / "repo"))
        assert (ran.code in {0, 1}, ran.err) == (True, b"")
        return [finding["path"] for finding in ran.findings]

    def grow() -> str:
        nonlocal tip
        name = f"f{len(files)}"
        files[name.encode()] = body(plain_token(len(files)), name)
        tip = (writer.commit(files, tip, ref="refs/heads/main"),)
        return name

    grow()
    assert scanned() == ["f0"]
    script = re.sub(r"(?<=&& )cp -r |^tar ", lambda found: f"echo; read -r _; {found[0]}", recipe(), flags=re.MULTILINE)
    with subprocess.Popen(
        ["bash", "-euc", script],
        env={"STATE": str(state), "COPY": str(copy), "PATH": "/usr/bin:/bin"},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as copying:
        assert copying.stdout is not None
        assert copying.stdin is not None
        while copying.stdout.readline():  # it waits before each step
            grown = grow()
            assert scanned() == [grown]
            copying.stdin.write(b"\n")
            copying.stdin.flush()
    assert copying.returncode == 0
    assert len(files) == 8
    shutil.rmtree(state)
    shutil.copytree(copy, state)
    # The copy of the ledger has f1, and that of the occurrences f3. Those of `secrets` and `targets` are further ahead.
    assert sorted(scanned()) == ["f4", "f5", "f6", "f7"]
    assert gossip("lake", "verify", str(state)).code == 0
    listed = gossip("query", "SELECT path FROM occurrences ORDER BY ALL", "--state", str(state), "-f", "jsonl").records
    assert [row["path"] for row in listed] == [name.decode() for name in sorted(files)]
