"""Every way to run a `Scan` gives the same result, and nothing else assembles one."""

from __future__ import annotations

import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from gossip.flows.run.baseline import Collected
from gossip.flows.run.config import scan_config
from gossip.flows.run.scan import Scan
from gossip.flows.targets.sources import open_source
from gossip.schemas.errors import RetryableError
from gossip.schemas.summary import Loss
from tests.support.cli import ROOT, TOKEN_RULES, Ran, environment, gossip, scan
from tests.support.packages import needs
from tests.support.repos import BUILDERS, plain_token

IN_PROCESS = """
import sys
from contextlib import nullcontext
from dataclasses import replace
from gossip.connectors.report import open_reporter
from gossip.flows.run.config import scan_config
from gossip.flows.run.scan import Scan
from gossip.flows.run.session import Session, held_state

state = sys.argv[1]
if not state:
    sys.modules["bytewax"] = None  # importing it fails from now on
config = scan_config(sys.argv[2:], rules="rules.toml", tenant_key=bytes(32))
with held_state(state, bytes(32), None, ()) if state else nullcontext() as held:
    session = held and Session(held)
    summary = Scan(config, session).run(open_reporter("jsonl", None))
    if session:
        session.end(summary)
"""


def targets_in(folder: Path, *kinds: str) -> list[str]:
    """Repositories, and a folder with one secret and one damaged archive."""
    (folder / "rules.toml").write_text(TOKEN_RULES)
    (folder / "key").write_bytes(bytes(32))
    (folder / "files").mkdir()
    (folder / "files" / "a.txt").write_text("GSPTOKEN" + "999999Q\n")
    (folder / "files" / "cut.zip").write_bytes(b"PK\x03\x04" + bytes(40))
    return [*(str(BUILDERS[kind](folder / kind, plain_token).path) for kind in kinds), "files"]


def in_process(folder: Path, targets: list[str], state: str = "") -> Ran:
    """The output of `Scan.run`, in an interpreter of its own."""
    line = [sys.executable, "-c", IN_PROCESS, state, *targets]
    done = subprocess.run(line, cwd=folder, env=environment(), capture_output=True, check=False)
    assert done.returncode == 0, done.stderr
    return Ran(done.returncode, done.stdout, done.stderr)


def whole(ran: Ran) -> tuple[object, ...]:
    """Findings and summary, without the time that the scan took."""
    return ran.findings, ran.summary | {"seconds": 0}


def test_histories_are_scanned_without_bytewax(tmp_path: Path) -> None:
    """Findings, losses and totals are those of a dataflow in one process, and of one in two, for every kind of repository."""
    targets = targets_in(tmp_path, *BUILDERS)
    ours = in_process(tmp_path, targets)
    assert {bool(finding["commit"]) for finding in ours.findings} == {True, False}
    for jobs in ("1", "2"):
        flow = scan(*targets, "--rules", "rules.toml", "--tenant-key-file", "key", "-j", jobs, cwd=tmp_path)
        assert whole(ours) == whole(flow)


@needs("bytewax")
def test_an_incremental_scan_in_the_calling_process(tmp_path: Path) -> None:
    """It reports what the dataflow reports, and leaves a sound lake in which the dataflow finds nothing to do."""
    targets, options = targets_in(tmp_path, "packed"), ("--rules", "rules.toml", "--tenant-key-file", "key")
    ours = in_process(tmp_path, targets, "ours")
    assert whole(ours) == whole(scan(*targets, *options, "--state", "theirs", cwd=tmp_path))
    again = scan(*targets, *options, "--state", "ours", cwd=tmp_path)
    assert (bool(ours.findings), again.findings, again.summary["documents"]) == (True, [], 0)
    assert gossip("lake", "verify", "ours", cwd=tmp_path).code == 0


def test_a_plan_that_fails_is_a_loss(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The units before the failure are scanned, and the scan does not raise."""
    targets_in(tmp_path)
    config = scan_config([str(tmp_path / "files" / "a.txt")], rules=str(tmp_path / "rules.toml"))
    source = open_source(config.targets[0])
    unit = next(source.plan())

    def plan() -> Iterator[object]:
        yield unit
        raise RetryableError("the disk is gone")

    monkeypatch.setattr(source, "plan", plan)
    summary = Scan(config, sources=lambda _target: source).run(collected := Collected())
    assert [finding.rule_id for finding in collected.findings] == ["token"]
    assert summary.losses_named == [Loss("unreadable", config.targets[0].name, "the disk is gone")]


def test_only_scan_assembles_a_scan() -> None:
    """No other module builds a worker or a report."""
    files = (file for name in ("connectors", "flows", "operators") for file in (ROOT / name).rglob("*.py"))
    builders = [file for file in files if re.search(r"\b(?:Worker|RunReport)\(", file.read_text("utf-8"))]
    assert builders == [ROOT / "flows" / "run" / "scan.py"]
