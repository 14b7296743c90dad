"""Small targets, and a flow of one's own that tests run, abort and resume in their own process.

Every pass over the sources is an epoch, so a test can act between any two of them.
"""

from __future__ import annotations

import json
import pickle
import sqlite3
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing
from datetime import timedelta
from itertools import count, islice, repeat
from pathlib import Path
from typing import Any
from zlib import crc32

import pyarrow.parquet as pq
from bytewax import operators as op
from bytewax.dataflow import Dataflow, Stream
from bytewax.inputs import AbortExecution, FixedPartitionedSource, StatefulSourcePartition
from bytewax.recovery import RecoveryConfig, init_db_dir
from bytewax.testing import TestingSink, cluster_main, run_main

from gossip.connectors.disk.units import UNIT_FILES_MEAN
from gossip.dataflow import Scan, ScanOut, TargetSource, scan
from gossip.operators.cursors import Recall
from gossip.schemas.finding import Finding
from gossip.schemas.units import ScanUnit
from tests.chaos.making import KEY, tables
from tests.support import cli
from tests.support.repos import RepoWriter, body, plain_token

RULES, KEY_FILE = "rules.toml", "tenant.key"
OPTIONS = ("--rules", RULES, "--tenant-key-file", KEY_FILE)
"""Gives a command the settings of the flows."""
HISTORY, FOLDER = "app.git", "uploads"
TARGETS = (HISTORY, FOLDER)
FILES = tuple(islice((n for n in map("{}.txt".format, count()) if crc32(n.encode()) % UNIT_FILES_MEAN == 0), 3))
"""Each of these names ends a unit."""
WORKERS_MAX = 3

Script = Iterable[object]
"""Takes one step at the start of each epoch. The execution is aborted one epoch after its end."""
Record = dict[str, Any]


def epochs(number: int) -> Script:
    """A script that lets this many epochs complete, at least one."""
    return repeat(None, number - 1)


def commit(number: int, content: bytes | None = None) -> RepoWriter:
    """Add a commit with token `number` to the history, which is created if need be."""
    writer = RepoWriter.create(Path(HISTORY), bare=True)
    parents = () if writer.repo.head_is_unborn else (str(writer.repo.head.target),)
    writer.clock += 60 * number
    writer.commit({b"app.ini": content or body(plain_token(number))}, parents, ref="refs/heads/main")
    return writer


def make_targets() -> None:
    """In the working directory, a history of three units and a folder of three, with one token in each unit."""
    for number in range(2):
        writer = commit(number)
        loose = writer.loose_ids()
        writer.pack(loose)
        writer.drop_loose(loose)
    commit(2)
    Path(FOLDER).mkdir()
    for number, name in enumerate(FILES, 100):
        Path(FOLDER, name).write_bytes(body(plain_token(number)))


def ordered(records: Iterable[Record]) -> list[Record]:
    """Records in the order of `Ran.findings`."""
    return sorted(records, key=lambda record: json.dumps(record, sort_keys=True, default=str))


def scanned_by_command(*arguments: str) -> list[Record]:
    """The findings of `gossip scan` with these targets and options."""
    return cli.scan(*OPTIONS, "-j", "1", *arguments).findings


def parquet_rows(*files: Path) -> list[Record]:
    """The rows of Parquet files, sorted."""
    return ordered(row for file in files for row in pq.ParquetFile(file).read(use_threads=False).to_pylist())


def lake_ids(state: str = "state") -> list[str]:
    """The occurrence id of each row in which the lake of a state has found something, sorted."""
    return sorted(row[1] for row in tables(Path(state, "lake"))[0] if row[-1] == "found")


def units_left_for_the_command() -> int:
    """The number of units that `gossip scan --state` scans."""
    return cli.scan(*OPTIONS, "--state", "state", "-j", "1", *TARGETS).summary["units"]


def stored(query: str, folder: str = "recovery") -> list[Any]:
    """The answer of a recovery database."""
    with closing(sqlite3.connect(Path(folder, "part-0.sqlite3"))) as connection:
        return connection.execute(query).fetchall()


def snapshots(step_id: str) -> dict[str, Any]:
    """The last snapshot of each key of a step."""
    rows = stored(f"SELECT state_key, ser_change FROM snaps WHERE step_id = '{step_id}' ORDER BY snap_epoch")
    return {key: pickle.loads(data) for key, data in dict(rows).items() if data is not None}


def execute(flow: Dataflow, workers: int = 1, *, recovery: bool = True) -> None:
    """Run a flow until it ends or is aborted, with the recovery folder in the working directory."""
    folder = Path("recovery")
    if recovery and not folder.exists():
        folder.mkdir()
        init_db_dir(folder, 1)
    options: dict[str, Any] = {"epoch_interval": timedelta(0)}
    options["recovery_config"] = RecoveryConfig(folder) if recovery else None
    if workers == 1:
        run_main(flow, **options)
    else:
        cluster_main(flow, [], 0, worker_count_per_proc=workers, **options)


class Aborter(FixedPartitionedSource[None, None]):
    """Runs a script, and then aborts all workers in the same epoch. `TestingSource.ABORT` can stop only one."""

    def __init__(self) -> None:
        self.follow(None)

    def follow(self, script: Script | None) -> None:
        """Set the script of the next execution. Without one, the flow runs to its end."""
        self.script = None if script is None else iter(script)
        self.last_epoch: int | None = None
        self.error: Exception | None = None

    def list_parts(self) -> list[str]:
        """At least one partition for each worker."""
        return [str(number) for number in range(WORKERS_MAX)]

    def build_part(self, step_id: str, for_part: str, resume_state: None) -> _AborterPartition:
        """The first partition runs the script."""
        return _AborterPartition(self, leads=for_part == "0")


class _AborterPartition(StatefulSourcePartition[None, None]):
    def __init__(self, aborter: Aborter, *, leads: bool) -> None:
        self._aborter, self._leads, self._epoch = aborter, leads, 0

    def next_batch(self) -> list[None]:
        aborter = self._aborter
        if aborter.script is None:
            raise StopIteration
        self._epoch += 1
        if aborter.last_epoch is not None and self._epoch > aborter.last_epoch:
            raise AbortExecution
        if self._leads:
            try:
                next(aborter.script)
            except StopIteration:
                aborter.last_epoch = self._epoch
            except Exception as err:  # it would make Bytewax panic
                aborter.last_epoch, aborter.error = self._epoch, err
        return []

    def snapshot(self) -> None:
        return None


class OwnFlow:
    """A flow that scans targets. Its attributes say what the last execution did in the epochs that it completed.

    `sinks` adds steps. With `watch_findings=False`, no other step reads the findings.
    """

    def __init__(
        self,
        targets: Iterable[str] = TARGETS,
        sinks: Callable[[ScanOut, Scan], object] = lambda _out, _run: None,
        *,
        watch_findings: bool = True,
        **keywords: Any,
    ) -> None:
        self.flow, self._aborter = Dataflow("own"), Aborter()
        op.output("nothing", op.input("abort", self.flow, self._aborter), TestingSink([]))
        self.scan = Scan(targets, **{"rules": RULES, "tenant_key": bytes.fromhex(KEY), **keywords})
        source = TargetSource(self.scan)
        self.rounds = source.progress.rounds
        self._items: list[tuple[str, int, Any]] = []
        self._next_epoch = float("inf")
        planned = op.input("targets", self.flow, source)
        out = scan("scan", planned, self.scan)
        self._watch("planned", planned)
        self._watch("losses", out.losses)
        if watch_findings:
            self._watch("findings", out.findings)
        sinks(out, self.scan)

    def _watch(self, name: str, stream: Stream[Any]) -> None:
        op.inspect_debug(name, stream, lambda _step, item, epoch, _worker: self._items.append((name, epoch, item)))

    def run(self, script: Script | None = None, workers: int = 1, *, recovery: bool = True) -> OwnFlow:
        """One execution."""
        self._items, self._next_epoch = [], float("inf")
        self._aborter.follow(script)
        execute(self.flow, workers, recovery=recovery)
        if self._aborter.error is not None:
            raise self._aborter.error
        if script is not None and recovery:
            last = "SELECT min(worker_frontier) FROM fronts WHERE ex_num = (SELECT max(ex_num) FROM exs)"
            [(self._next_epoch,)] = stored(last)
        return self

    def _of(self, stream: str) -> list[Any]:
        return [item for name, epoch, item in self._items if name == stream and epoch < self._next_epoch]

    @property
    def pairs(self) -> list[tuple[str, Finding]]:
        """The items of `out.findings`."""
        return self._of("findings")

    @property
    def found(self) -> list[Record]:
        """The findings, as `gossip scan` prints them."""
        pairs = self.pairs
        assert [key for key, _ in pairs] == [finding.occurrence_id for _, finding in pairs]
        return ordered(finding.to_record() for _, finding in pairs)

    @property
    def losses(self) -> list[tuple[str, str, str]]:
        """The target, the kind and the place of each loss."""
        return [(target, loss.kind, loss.where) for target, loss in self._of("losses")]

    @property
    def units(self) -> list[str]:
        """The ids of the units that were given to the workers to scan."""
        return sorted(item.id for item in self._of("planned") if isinstance(item, ScanUnit))

    @property
    def recalled(self) -> list[str]:
        """The ids of the units whose matches were recalled."""
        return sorted(item.unit_id for item in self._of("planned") if isinstance(item, Recall))

    def next_round(self, *targets: int) -> Iterator[None]:
        """Steps of a script: poll targets that have changed, without waiting for the interval, until they are scanned."""
        before = {target: self.rounds.current(target) for target in targets}
        for target in targets:
            self.rounds.call(target)
        deadline = time.monotonic() + cli.TIMEOUT_SECONDS / 4
        while any(self.rounds.current(target) == before[target] or self.rounds.running(target) for target in targets):
            assert time.monotonic() < deadline, "the round did not end"
            yield
        yield  # the planners note that the rounds have ended
