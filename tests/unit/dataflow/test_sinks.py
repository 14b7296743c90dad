"""The sinks hold each occurrence, whenever the flow is aborted, and never a secret. Only a topic gets repeats."""

from __future__ import annotations

import json
import shutil
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from random import Random

import pytest
from bytewax import operators as op

from gossip.connectors.lake.consistency import verify
from gossip.connectors.lake.location import location
from gossip.connectors.lake.views import connect
from gossip.dataflow import LakeSink, ParquetSink, Scan, ScanOut, TopicSink
from gossip.flows.parts import sinks
from tests.chaos.making import all_files, tables
from tests.support.cli import gossip
from tests.support.topics import Kafka
from tests.unit.dataflow.flows import (
    FILES,
    FOLDER,
    HISTORY,
    OPTIONS,
    TARGETS,
    WORKERS_MAX,
    OwnFlow,
    commit,
    epochs,
    lake_ids,
    parquet_rows,
    scanned_by_command,
    units_left_for_the_command,
)


def to_parquet(out: ScanOut, _run: Scan) -> None:
    """Write the findings to the folder `found`."""
    op.output("parquet", out.findings, ParquetSink("found"))


def findings_to_lake(out: ScanOut, run: Scan) -> None:
    """Write the findings to the lake."""
    op.output("lake", out.findings, LakeSink(run))


def results_flow() -> OwnFlow:
    """A flow whose only sink writes the results to the lake."""
    return OwnFlow(
        sinks=lambda out, run: op.output("lake", out.results, LakeSink(run)), watch_findings=False, state="state"
    )


def abort_and_resume(build: Callable[[], OwnFlow], seed: int) -> None:
    """Run a flow to its end, with three aborts and with drawn numbers of workers."""
    rng, own = Random(seed), build()
    for script in (*(epochs(rng.randint(2, 4)) for _ in range(3)), None):
        own = (own if rng.random() < 0.5 else build()).run(script, rng.randint(1, WORKERS_MAX))


def run_statuses() -> list[str]:
    """The status of each run in the lake, oldest first."""
    with closing(connect(location("state/lake"))) as connection:
        return [status for (status,) in connection.execute("SELECT status FROM runs ORDER BY finished_at").fetchall()]


def test_parquet_files_have_the_rows_of_the_command() -> None:
    """A run without the recovery folder emits everything again, and changes no file."""
    abort_and_resume(lambda: OwnFlow(sinks=to_parquet), seed=1)
    assert gossip("scan", *OPTIONS, "-j", "1", "-o", "all.parquet", *TARGETS).code == 1
    files = {file: file.read_bytes() for file in all_files(Path("found"))}
    assert [file.name for file in files] == [f"part-{number + 1:08}.parquet" for number in range(len(files))]
    assert parquet_rows(*files) == parquet_rows(Path("all.parquet"))
    assert len(OwnFlow(sinks=to_parquet).run(recovery=False).found) == 6
    assert {file: file.read_bytes() for file in all_files(Path("found"))} == files


def test_a_file_is_written_early_when_many_findings_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    """The memory of the writer is bounded, however long the epoch is."""
    monkeypatch.setattr(sinks, "FILE_ROWS_MAX", 2)
    findings = [finding for _, finding in OwnFlow([HISTORY]).run(recovery=False).pairs]
    writer, counts = ParquetSink("found").build_part("step", "all", None), []
    for finding in findings:
        writer.write_batch([finding])
        counts.append(len(parquet_rows(*all_files(Path("found")))))
    writer.snapshot()
    assert (counts, len(parquet_rows(*all_files(Path("found"))))) == ([0, 2, 2], 3)


@pytest.mark.slow
def test_a_lake_of_findings_has_each_once_and_marks_nothing_as_done() -> None:
    """A later `gossip scan --state` reads all units, and adds no occurrence."""
    expected = sorted(record["occurrence_id"] for record in scanned_by_command(*TARGETS))
    abort_and_resume(lambda: OwnFlow(sinks=findings_to_lake, state="state"), seed=2)
    assert (lake_ids(), run_statuses()) == (expected, [])
    OwnFlow(sinks=findings_to_lake, state="state").run(recovery=False)
    assert lake_ids() == expected
    assert (units_left_for_the_command(), lake_ids()) == (7, expected)
    assert verify(location("state/lake")).violations == ()


@pytest.mark.slow
@pytest.mark.parametrize("seed", [3, 4])
def test_a_lake_of_results_is_that_of_the_command(seed: int) -> None:
    """The occurrences and the ledger are equal row by row, so the command has nothing left to scan."""
    scanned_by_command("--state", "reference", *TARGETS)
    abort_and_resume(results_flow, seed)
    assert tables(Path("state/lake")) == tables(Path("reference/lake"))
    assert units_left_for_the_command() == 0
    assert verify(location("state/lake")).violations == ()


@pytest.mark.slow
def test_the_ledger_says_what_is_done_without_recovery() -> None:
    """The flow goes on from the command's scan, and notes new and removed secrets as the command does."""
    for state in ("state", "reference"):
        scanned_by_command("--state", state, *TARGETS)
    own = results_flow()
    assert own.run(recovery=False).units == []
    commit(3)
    Path(FOLDER, FILES[0]).write_text("The secret was removed.")
    assert len(own.run(workers=2, recovery=False).units) == 3
    scanned_by_command("--state", "reference", *TARGETS)
    assert tables(Path("state/lake")) == tables(Path("reference/lake"))


@pytest.mark.slow
def test_a_deleted_lake_is_filled_again_in_spite_of_the_snapshots() -> None:
    """With `out.results` only the ledger says what is done."""
    results_flow().run()
    expected = tables(Path("state/lake"))
    shutil.rmtree("state")
    results_flow().run()
    assert tables(Path("state/lake")) == expected


@pytest.mark.slow
def test_an_aborted_run_is_not_recorded_as_complete() -> None:
    """Only the run that has committed the end of every target is."""
    results_flow().run(epochs(3))
    assert run_statuses() == ["incomplete"]
    results_flow().run()
    assert run_statuses() == ["incomplete", "complete"]


def test_no_secret_is_stored_even_if_the_findings_show_them() -> None:
    """Neither the recovery database, while a history is unfinished and afterwards, nor the files, nor the lake."""

    def both(out: ScanOut, run: Scan) -> None:
        to_parquet(out, run)
        findings_to_lake(out, run)

    found = []
    for script in (epochs(3), None):
        found += OwnFlow(sinks=both, state="state", show_secrets=True).run(script).found
        assert [file for file in all_files(Path("recovery")) if b"GSPTOKEN" in file.read_bytes()] == []
    assert sorted(record["secret"] for record in found) == [f"GSPTOKEN{n:06}Q" for n in (0, 1, 2, 100, 101, 102)]
    files = [*all_files(Path("found")), *all_files(Path("state"))]
    contents = [repr(parquet_rows(file)).encode() if file.suffix == ".parquet" else file.read_bytes() for file in files]
    assert [file for file, content in zip(files, contents, strict=True) if b"GSPTOKEN" in content] == []
    assert len(lake_ids()) == len(parquet_rows(*all_files(Path("found")))) == 6


def test_a_topic_gets_every_occurrence_and_no_secret(kafka: Kafka) -> None:
    """Events may be repeated after an abort, with the same key and value."""
    topic = kafka.topic("leaks")

    def to_topic(out: ScanOut, _run: Scan) -> None:
        op.output("topic", out.findings, TopicSink(kafka.url(topic)))

    abort_and_resume(lambda: OwnFlow(sinks=to_topic, show_secrets=True), seed=6)
    events = {(record.key.decode(), record.value) for record in kafka.read(topic)}
    expected = {record["occurrence_id"]: record for record in scanned_by_command(*TARGETS)}
    assert ({key: json.loads(value) for key, value in events}, len(events)) == (expected, len(expected))
