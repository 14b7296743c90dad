"""Helpers for tests that stop a flow and resume it from Bytewax's recovery database."""

from __future__ import annotations

import pickle
import shutil
import sqlite3
from contextlib import closing
from dataclasses import replace
from datetime import timedelta
from random import Random
from typing import TYPE_CHECKING, Any

from bytewax.recovery import RecoveryConfig, init_db_dir
from bytewax.testing import cluster_main, run_main

from gossip.flows.run.config import scan_config
from gossip.flows.run.scan import Scan
from gossip.operators.planners import OncePlanner
from gossip.operators.units import has_history
from gossip.schemas.memory import LedgerState
from gossip.schemas.units import PlanReport
from tests.support.repo_base import RepoWriter, body
from tests.support.repos import plain_token

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from pathlib import Path

    from bytewax.dataflow import Dataflow

    from gossip.operators.units import Planned
    from gossip.operators.worker import Worker

DATABASE = "part-0.sqlite3"
LANES, HELD = "gossip_scan.lanes", "gossip_scan.scan.held.matches"
"""The ids of the two steps of a scan that store more than None."""
_LATEST = """
SELECT step_id, state_key, ser_change, max(snap_epoch) FROM snaps
WHERE snap_epoch <= (SELECT commit_epoch FROM commits) GROUP BY step_id, state_key
"""
_plan = OncePlanner.plan


def execute(flow: Dataflow, folder: Path, workers: int = 1) -> None:
    """Run a flow with the recovery database in `folder`, which is created if necessary. Each batch is an epoch."""
    if not folder.exists():
        folder.mkdir()
        init_db_dir(folder, 1)
    options: dict[str, Any] = {"epoch_interval": timedelta(0), "recovery_config": RecoveryConfig(folder)}
    if workers == 1:
        run_main(flow, **options)
    else:
        cluster_main(flow, [], 0, worker_count_per_proc=workers, **options)


def connected(folder: Path) -> closing[sqlite3.Connection]:
    """A connection to an existing recovery database, which commits each statement."""
    return closing(sqlite3.connect(f"{(folder / DATABASE).as_uri()}?mode=rw", uri=True, isolation_level=None))


def stored(folder: Path) -> dict[str, dict[str, Any]]:
    """The snapshots that a flow would resume from, by step and key. Empty until the first epoch is stored."""
    steps: dict[str, dict[str, Any]] = {}
    try:
        with connected(folder) as connection:
            rows = connection.execute(_LATEST).fetchall()
    except sqlite3.OperationalError:  # a running command has not created it yet
        return {}
    for step, key, data, _ in rows:
        if data is not None:
            steps.setdefault(step, {})[key] = pickle.loads(data)
    return steps


def overwrite(folder: Path, step: str, key: str, snapshot: object) -> None:
    """Replace the stored snapshots of one key."""
    with connected(folder) as connection:
        change = "UPDATE snaps SET ser_change = ? WHERE step_id = ? AND state_key = ?"
        assert connection.execute(change, (pickle.dumps(snapshot), step, key)).rowcount


def delaying_reports(released: Callable[[OncePlanner], bool]) -> Callable[[OncePlanner], list[Planned]]:
    """A replacement for `OncePlanner.plan` that keeps back the report of each history until it is `released`.

    Meanwhile all units are scanned and epochs go on, but no match is placed.
    """

    def plan(self: OncePlanner) -> list[Planned]:
        kept, targets = vars(self).setdefault("kept_reports", []), self._worker.config.targets
        try:
            items = _plan(self)
        except StopIteration:
            if not kept:
                raise
            items = []
        kept += [item for item in items if isinstance(item, PlanReport) and has_history(targets[item.target])]
        items = [item for item in items if item not in kept]
        if kept and released(self):
            items += kept
            kept.clear()
        return items

    return plan


def history_of(folder: Path, tokens: Iterable[int]) -> str:
    """Create a bare repository with one commit, in which each file holds one token, and return its path."""
    files = {b"f%d" % number: body(plain_token(number), str(number)) for number in tokens}
    RepoWriter.create(folder, bare=True).commit(files, (), ref="refs/heads/main")
    return str(folder)


def worker_of(targets: Iterable[str], rules: Path, **options: Any) -> Worker:
    """The worker of an incremental scan whose ledger is empty. It has no lake, so its flow has no commit step."""
    worker = Scan(scan_config(targets, rules=str(rules), **options)).worker
    return replace(worker, ledger=lambda _target: LedgerState(policy="policy"))


def _changing(statement: str, *values: object) -> Callable[[Path], None]:
    def damage(folder: Path) -> None:
        with connected(folder) as connection:
            connection.execute(statement, values)

    return damage


def _rewriting(change: Callable[[bytes], bytes]) -> Callable[[Path], None]:
    def damage(folder: Path) -> None:
        _changing("PRAGMA wal_checkpoint(TRUNCATE)")(folder)  # the log would supply the pages that are changed
        (folder / DATABASE).write_bytes(change((folder / DATABASE).read_bytes()))

    return damage


DAMAGE: dict[str, Callable[[Path], object]] = {
    "deleted": shutil.rmtree,
    "garbage": _rewriting(lambda data: Random(1).randbytes(len(data))),
    "emptied": _rewriting(lambda _data: b""),
    "truncated": _rewriting(lambda data: data[: len(data) // 2]),
    "flipped bytes": _rewriting(lambda data: bytes(byte ^ 0xFF * (at % 512 == 0 < at) for at, byte in enumerate(data))),
    "pickle of a class": _changing("UPDATE snaps SET ser_change = ?", b"cgossip.renamed\nState\n)\x81."),
    "no pickle": _changing("UPDATE snaps SET ser_change = ?", b"\x80"),
    "no partition": _changing("DELETE FROM parts"),
    "no table": _changing("DROP TABLE snaps"),
    "no progress": _changing("DROP TABLE fronts"),
    "one of two partitions": _changing("UPDATE parts SET part_count = 2"),
    "a second database": lambda folder: (folder / "part-1.sqlite3").write_text("garbage"),
    "commit after the last epoch": _changing("UPDATE commits SET commit_epoch = 1000000"),
    "negative epoch": _changing("UPDATE exs SET resume_epoch = -1, ex_num = -5 - ex_num"),
    "too many workers": _changing("UPDATE exs SET worker_count = 1 << 50"),
    "later schema": _changing("PRAGMA user_version = 99"),
}
"""Ways to damage the recovery database in a folder."""
