"""Every number of a report, counted by hand."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from gossip.connectors.lake.location import location
from gossip.connectors.lake.overview import Overview, overview
from gossip.connectors.lake.views import connect
from tests.support.lake import START, digest
from tests.support.pages import HOSTILE, NOW, fill


def seen(folder: Path, *targets: str) -> Overview:
    """The overview at NOW."""
    connection = connect(location(str(folder)))
    try:
        return overview(connection, targets, NOW)
    finally:
        connection.close()


@pytest.fixture(scope="module")
def lake(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """One for all tests, which only read."""
    folder = tmp_path_factory.mktemp("lake")
    fill(folder)
    return folder


def test_numbers(lake: Path) -> None:
    """Totals, ranks and exposure; open ones were introduced 114, 62, 38 and 0 days ago, one of them in the future."""
    found = seen(lake)
    totals = dict(found.totals)
    days = [round(totals.pop(name), 2) for name in ("days_open", "days_open_most", "days_fixed")]
    assert days == [50.13, 114.13, 10]
    assert totals == {
        "findings": 7, "open": 4, "high": 2, "medium": 1, "low": 1, "at_head": 1, "head_unknown": 1,
        "accepted": 1, "fixed": 1, "false": 1, "places": 8, "dated": 7, "unreachable": 0,
    }  # fmt: skip
    assert [tuple(row.values()) for row in found.rules] == [
        ("token", 2, 1, 0, 1),
        (HOSTILE, 1, 1, 0, 0),
        ("other", 1, 0, 1, 0),
    ]
    assert [tuple(row.values()) for row in found.targets] == [("repo", 3, 1, 1, 1), ("web", 1, 1, 0, 0)]
    assert found.scanned == {"documents": 42, "bytes": 3_500_000, "last": START + timedelta(seconds=4)}
    counts = [(row["open"], row["fixed"]) for row in found.exposure]
    assert counts == [(1, 0), (0, 0), (0, 1), (2, 0), (1, 0), (0, 0), (0, 0)]


def test_over_time(lake: Path) -> None:
    """Weeks in which something happened: (introduced, left the head, open at its end). Three verdicts close three."""
    found = seen(lake)
    rows = [tuple(row.values()) for row in found.over_time]
    assert (found.period, len(rows), rows[0], rows[-1]) == (
        "week",
        17,
        ("2025-10-06", 1, 0, 1),
        ("2026-01-26", 1, 0, 4),
    )
    moved = [row for row, before in zip(rows[1:-1], rows, strict=False) if row[1] or row[2] or row[3] != before[3]]
    assert moved == [("2025-12-01", 2, 0, 3), ("2025-12-22", 3, 0, 6), ("2025-12-29", 0, 1, 3)]


def test_losses(lake: Path) -> None:
    """What the last run of a target says holds; of later units, and of targets without a run, the ledger."""
    assert seen(lake).losses == [
        {"kind": "missing-object", "count": 1, "named": [("repo", "ab" * 20)]},
        {"kind": "too-large", "count": 1, "named": [("web", f"{HOSTILE}: 1 GiB")]},
        {"kind": "unreadable", "count": 1, "named": [("repo", "x/y: permission denied")]},
    ]


def test_one_target(lake: Path) -> None:
    """Nothing of another target is told."""
    found = seen(lake, "w*")
    assert (found.totals["findings"], found.scanned["documents"]) == (1, 2)
    assert [loss["kind"] for loss in found.losses] == ["too-large"]
    assert found.findings.column("target").to_pylist() == ["web"]
    assert found.places.num_rows == 1


def test_findings_and_places(lake: Path) -> None:
    """One row a secret, the most urgent first, followed by its places in the same order."""
    found = seen(lake)
    rows = found.findings.select(["id", "status", "state", "places"]).to_pylist()
    assert [tuple(row.values()) for row in rows] == [
        (digest("finding", 7)[:12], "open", "open", 1),
        (digest("finding", 5)[:12], "false", "open", 1),
        (digest("finding", 4)[:12], "fixed", "open", 1),
        (digest("finding", 3)[:12], "accepted", "open", 1),
        (digest("finding", 1)[:12], "open", "present", 2),
        (digest("finding", 2)[:12], "open", "removed", 1),
        (digest("finding", 6)[:12], "open", "removed", 1),
    ]
    first = datetime(1970, 1, 1, tzinfo=UTC)
    days = [f"{first + timedelta(days=day):%m-%d}" for day in found.findings.column("introduced").to_pylist()[1:]]
    assert days == ["12-24", "12-23", "12-02", "10-10", "12-01", "12-25"]
    assert found.places.column("date").to_pylist()[1:] == [20446, 20445, 20424, 20371, 20412, 20423, 20447]
    paths = ["src/file5.py", "src/file4.py", "src/file3.py", "src/app.py", "src/old.py", "b.ini", "src/file6.py"]
    assert found.places.column("path").to_pylist() == [HOSTILE, *paths]
