"""A finding of an incremental scan counts as reported only when an output has it."""

from __future__ import annotations

import json
import signal
from typing import TYPE_CHECKING

import pytest

from gossip.connectors.lake.consistency import verify
from gossip.connectors.lake.location import find_location
from gossip.connectors.lake.maintain import tables
from gossip.connectors.lake.triage import record_verdicts
from gossip.connectors.lake.views import query
from gossip.connectors.report.base import Output
from gossip.flows.process.errors import Interrupted
from gossip.flows.scan import command
from gossip.flows.scan.options import ScanOptions
from gossip.schemas.errors import RetryableError
from gossip.schemas.triage import Verdict
from tests.support.cli import TOKEN_RULES
from tests.support.lake import START
from tests.support.repos import plain_token

if TYPE_CHECKING:
    from pathlib import Path

    from gossip.flows.run.report import RunReport
    from gossip.flows.run.scan import Scan


class Scans:
    """Scans in this process of the folders `app`, with two secrets, and `other`, with none."""

    def __init__(self, folder: Path, patch: pytest.MonkeyPatch) -> None:
        self.folder = folder
        self.stop_after: int | None = None
        """The number of findings that reach the report before a signal arrives."""
        patch.chdir(folder)
        patch.setattr(command, "execute", self._execute)
        (folder / "rules.toml").write_text(TOKEN_RULES)
        (folder / "other").mkdir()
        (folder / "app").mkdir()
        for number, name in enumerate("ab"):
            (folder / "app" / name).write_bytes(plain_token(number))

    def __call__(self, target: str = "app") -> tuple[int, list[str]]:
        """Return the exit code and the paths in the report."""
        options = ScanOptions((target,), rules="rules.toml", state="state", outputs=("out.jsonl",), quiet=True)
        code = command.run_scan(options)
        records = map(json.loads, (self.folder / "out.jsonl").read_bytes().splitlines())
        return code, sorted(record["path"] for record in records if record["type"] == "finding")

    def failing(self, error: BaseException) -> None:
        """Scan into an output that fails at its end."""

        def fail(_output: Output) -> None:
            raise error

        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(Output, "commit", fail)
            try:
                self()
            except type(error):
                return

    def _execute(self, scan: Scan, report: RunReport, *_rest: object, **_named: object) -> None:
        stop_after, self.stop_after = self.stop_after, None
        for result in scan.results():
            result.findings = result.findings[:stop_after]
            report.write(result)
        if stop_after is not None:
            raise Interrupted(signal.SIGINT)


@pytest.fixture
def scans(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Scans:
    """With a new state."""
    return Scans(tmp_path, monkeypatch)


@pytest.mark.parametrize("error", [RetryableError("no space left"), BrokenPipeError()], ids=["full", "closed"])
def test_the_next_scan_of_the_target_reports_them_once(scans: Scans, error: BaseException) -> None:
    """A scan of another target leaves them alone."""
    scans.failing(error)
    assert [scans("other"), scans(), scans()] == [(0, []), (1, ["a", "b"]), (0, [])]


def test_a_signal_between_commit_and_report(scans: Scans) -> None:
    """The findings that the interrupted run has written are not repeated."""
    scans.stop_after = 1
    assert [scans(), scans()] == [(130, ["a"]), (1, ["b"])]


def test_a_decision_in_between(scans: Scans) -> None:
    """A secret that somebody has seen in the lake, and accepted, is not reported."""
    scans.failing(RetryableError("no space left"))
    lake = find_location("state")
    ((name,),) = query(lake, "SELECT finding_id FROM occurrences WHERE path = 'a'").rows()
    record_verdicts(lake, [Verdict(name, "accepted", "ada", START, "a test key")])
    assert scans() == (1, ["b"])


def test_scans_compact_their_lake(scans: Scans, monkeypatch: pytest.MonkeyPatch) -> None:
    """The number of files, which every command reads, does not grow with the number of scans."""
    monkeypatch.setattr("gossip.flows.run.session.SCAN_FILES_MAX", 2)
    assert [scans()[0] for _ in range(4)] == [1, 0, 0, 0]
    lake = find_location("state")
    assert (max(len(table.files()) for table in tables(lake)), verify(lake).violations) == (2, ())
