"""What earlier releases offered is offered still, and what they wrote is opened, scanned on and judged."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from gossip.connectors.lake.consistency import verify
from gossip.connectors.lake.location import location
from gossip.connectors.lake.table import LakeTable
from gossip.schemas.tables import OCCURRENCES
from tests.released.offers import offers
from tests.released.outputs import outputs
from tests.support.cli import ROOT, Ran, gossip, scan
from tests.support.notes import assert_package_brings_scheme, assert_suite_passes
from tests.support.packages import needs
from tests.support.unpacking import unpack

RELEASES = sorted(folder.parent for folder in Path(__file__).parent.glob("*/offers.txt"))
LAKE_FORMAT_2 = Path(__file__).parent / "0.1.0"
"""The release whose lake needs an upgrade."""
STEPS_MAX = 4
"""Commits of an upgrade from the oldest format, and one more."""
CORRECTED = re.compile(
    r"^output of sarif: .*(?:\.TARGET0|\.defaultEncoding|\.byteOffset|\.byteLength|defaultConfiguration\.level = note)\b"
)
"""What was wrong. Readers of SARIF took a region with bytes for a binary file, and showed no line; they found no file whose
name did not begin at the root of its repository; and how bad a rule is went with what it had found."""
by_release = pytest.mark.parametrize("release", RELEASES, ids=lambda folder: folder.name)


@cache
def now(facts: Callable[[Path], list[str]]) -> frozenset[str]:
    """The facts of this checkout."""
    return frozenset(facts(ROOT))


class Disk:
    """What a release left: a repository with five secrets, a state, rules and a baseline."""

    def __init__(self, release: Path, folder: Path) -> None:
        unpack(release / "disk.tar.gz", folder)
        self.folder = folder / "disk"
        self.old = [json.loads(line) for line in (self.folder / "findings.jsonl").read_text().splitlines()]
        """What the release itself said of its findings."""

    def findings(self, *more: str) -> dict[str, dict[str, Any]]:
        """What `gossip findings` says now, by hash of the secret."""
        ran = gossip("findings", "--status", "all", "--state", "state", "-f", "jsonl", *more, cwd=self.folder)
        return {record["secret_hash"]: record for record in ran.records}

    def scan(self, *more: str) -> Ran:
        """A scan that goes on where the release stopped."""
        return scan("app", "--state", "state", "--rules", "rules.toml", *more, cwd=self.folder)

    def same(self) -> None:
        """Assert that nothing is lost of what was known."""
        now = self.findings()
        kept = ("status", "reason", "introduced", "first_seen", "state", "places", "preview", "rule_id")
        assert [[now[old["secret_hash"]][key] for key in kept] for old in self.old] == [
            [old[key] for key in kept] for old in self.old
        ]


@by_release
def test_what_was_offered_is_offered(release: Path) -> None:
    """Commands, options and what they take, columns, keys, rules, imports, metrics, routes, what deployments name."""
    assert sorted(set((release / "offers.txt").read_text().splitlines()) - now(offers)) == []


@by_release
@needs("bytewax")
def test_what_was_put_out_is_put_out(release: Path) -> None:
    """Fields with their types, columns in their order, exit codes."""
    lost = sorted(set((release / "outputs.txt").read_text().splitlines()) - now(outputs))
    assert [fact for fact in lost if not CORRECTED.search(fact)] == []


@by_release
def test_a_connector_of_ones_own_goes_on(release: Path, tmp_path: Path) -> None:
    """The one that the release showed, which nobody has changed since; its suite, too."""
    for name, holds in (("suite", assert_suite_passes), ("package", assert_package_brings_scheme)):
        (tmp_path / name).mkdir()
        holds(release / "connectors.md", tmp_path / name)


@by_release
def test_what_was_written_is_read(release: Path, tmp_path: Path) -> None:
    """A lake that may not be written is read as it is."""
    disk = Disk(release, tmp_path)
    before = sorted((path, path.stat().st_mtime_ns) for path in disk.folder.rglob("*"))
    disk.same()
    assert sorted((path, path.stat().st_mtime_ns) for path in disk.folder.rglob("*")) == before


@by_release
def test_a_scan_goes_on(release: Path, tmp_path: Path) -> None:
    """Nothing is news, under the same rules and under better ones; the lake is sound, and old ids name their findings."""
    disk = Disk(release, tmp_path)
    # The releases passed over some content, so the first scan reads everything again.
    for reads in (True, False):
        again = disk.scan()
        assert (again.code, again.findings, bool(again.summary["documents"])) == (0, [], reads), again.err
        disk.same()
    rules = disk.folder / "rules.toml"
    rules.write_text(rules.read_text().replace("[0-9]{6}", "[0-9]{1,6}"))
    assert disk.scan().findings == []
    disk.same()
    verified = gossip("lake", "verify", "state", cwd=disk.folder)
    assert verified.code == 0, verified.out
    for old in disk.old:
        shown = gossip("findings", "show", old["finding_id"], "--state", "state", "-f", "json", cwd=disk.folder)
        assert json.loads(shown.out)["secret_hash"] == old["secret_hash"]


@by_release
def test_a_baseline_holds(release: Path, tmp_path: Path) -> None:
    """For all that it knew."""
    disk = Disk(release, tmp_path)
    key = ("--tenant-key-file", "state/tenant.key")
    ran = scan("app", "--rules", "rules.toml", "--baseline", "baseline", *key, cwd=disk.folder)
    assert (ran.findings, ran.summary["suppressed"]["baseline"]) == ([], len(disk.old))


def test_an_upgrade_that_was_stopped_goes_on(tmp_path: Path) -> None:
    """After any of its steps, and in the middle of the long one: the rows are those of an upgrade in one go."""
    release, ends = LAKE_FORMAT_2, []
    for steps in range(STEPS_MAX):
        disk = Disk(release, tmp_path / str(steps))
        place = location(str(disk.folder / "state" / "lake"))
        for _ in range(steps):
            LakeTable.open(place, OCCURRENCES).upgrade()
        (disk.folder / "state" / "lake" / OCCURRENCES / "part-of-a-write.parquet").write_bytes(b"PAR1")
        table = place.table(OCCURRENCES, create=True)
        ends.append((table.version, sorted(table.dataset().to_table().to_pylist(), key=str)))
        disk.scan()
        assert verify(place).violations == ()
    assert ends == ends[:1] * STEPS_MAX
    assert {row["former_id"] for row in ends[0][1]} == {old["finding_id"] for old in Disk(release, tmp_path).old}


KILLED_UPDATE = """
import os, sys
from gossip.connectors.lake.derived.stored import StoredTable
from gossip.connectors.lake.derived.updating import update
from gossip.connectors.lake.location import location
commit = StoredTable.commit
StoredTable.commit = lambda table, *rest: os.kill(os.getpid(), 9) if table.name in sys.argv else commit(table, *rest)
update(location(sys.argv[1]))
"""


@by_release
def test_a_lake_gains_the_derived_tables(release: Path, tmp_path: Path) -> None:
    """At its next write, even after kills between a table's files and its commit; and a later upgrade keeps them right."""
    from tests.support.derived import computed, stored

    disk = Disk(release, tmp_path)
    place = location(str(disk.folder / "state" / "lake"))
    for name in ("findings", "secrets"):
        killed = [sys.executable, "-c", KILLED_UPDATE, place.uri, name, "secrets"]  # the two commit side by side
        assert subprocess.run(killed, check=False).returncode == -9
        assert not (disk.folder / "state" / "lake" / name / "_delta_log").exists()
        disk.same()
    assert gossip("findings", "fix", disk.old[0]["finding_id"], "--state", "state", cwd=disk.folder).code == 0
    assert stored(place) == computed(place)
    disk.scan()
    assert stored(place) == computed(place)
