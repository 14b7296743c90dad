"""Makes the lake on which the examples of docs/use/analytics.md are tested, with real commands at fixed dates."""

from __future__ import annotations

import json
import subprocess
import time
from datetime import UTC, datetime
from pathlib import Path
from random import Random

from tests.support import tokens
from tests.support.cli import TIMEOUT_SECONDS, command, environment
from tests.support.clock import SteppedClock
from tests.support.repo_base import RepoWriter

MISSING = "file:///no/such/repository.git"
_TARGETS = f"api team=payments\nweb team=shop\nuploads team=shop\ntools\nlegacy team=payments\n{MISSING} team=shop\n"
_HISTORIES = {
    "api": {
        "2024-01-01": "pay/everywhere server.jks pay/revoked deleted mistaken retracted",
        "2024-01-11": "pay/everywhere server.jks pay/revoked",
        "2024-02-15": "pay/everywhere server.jks",
    },
    "web": {"2024-02-01": "everywhere twice server.jks accepted retracted"},
    # The second commit claims to be older than its parent.
    "tools": {"2024-03-01": "everywhere twice backdated", "2024-02-20": "everywhere twice"},
    "legacy": {"2024-01-01": "everywhere"},
}
"""The date and the files of each commit. Every file is one secret, and files of the same name have the same value."""
_CODEOWNERS = {"api": b"/pay/ @acme/payments @Ada\n", "web": b"* @ada\n"}


def _seconds(moment: str) -> int:
    return int(datetime.fromisoformat(moment).replace(tzinfo=UTC).timestamp())


def _content(path: str) -> bytes:
    name = Path(path).name
    return b"keys" if name.endswith(".jks") else tokens.github(Random(name), "npm_" if name == "retracted" else "ghp_")


def _write_targets(folder: Path) -> None:
    for name, history in _HISTORIES.items():
        writer, parents = RepoWriter.create(folder / name, bare=True), ()
        owners = {b"CODEOWNERS": _CODEOWNERS[name]} if name in _CODEOWNERS else {}
        for day, paths in history.items():
            files = {path.encode(): _content(path) for path in paths.split()}
            parents = (writer.commit(files | owners, parents, ref="refs/heads/main", when=_seconds(day)),)
        writer.built()
    (folder / "uploads").mkdir()
    (folder / "uploads" / "note").write_bytes(_content("note"))
    (folder / "uploads" / "damaged.gz").write_bytes(b"\x1f\x8b\x08" + bytes(7) + b"\xff" * 64)
    (folder / "targets.txt").write_text(_TARGETS)


def make_lake(folder: Path) -> Path:
    """Write the targets and a state into an empty folder, and return the lake. Only the last scan happens today."""
    _write_targets(folder)
    clock = SteppedClock(folder)

    def run(moment: str | None, line: str, code: int = 0) -> bytes:
        clock.set(_seconds(moment) - int(time.time()) if moment else 0)
        done = subprocess.run(
            command(*line.split(), "--state", "state"),
            cwd=folder,
            env=environment() | clock.environment,
            capture_output=True,
            timeout=TIMEOUT_SECONDS,
            check=False,
        )
        assert done.returncode == code, (line, done.returncode, done.stderr)
        return done.stdout

    records = map(json.loads, run("2024-04-01T01", "scan -j1 -f jsonl --targets targets.txt", 3).splitlines())
    ids = {Path(one["path"]).name: one["finding_id"] for one in records if one["type"] == "finding"}
    (folder / "uploads" / "note").unlink()
    run("2024-04-08T02", "scan -j1 uploads", 3)
    run("2024-04-10T01", f"findings fix {ids['revoked']}")
    run("2024-05-01T01", f"findings false {ids['mistaken']} --reason example")
    run("2024-05-02T01", f"findings accept {ids['accepted']} --reason sandbox")
    run("2024-07-01T01", "targets retire legacy")
    run(None, "scan -j1 api web uploads --disable-rule npm-access-token", 3)
    return folder / "state" / "lake"
