"""Every number of a report, counted by hand."""

from __future__ import annotations

from collections import Counter
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from gossip.connectors.lake.derived.updating import update
from gossip.connectors.lake.filters import Wanted
from gossip.connectors.lake.location import location
from gossip.connectors.lake.overview import VIEWS, Overview, overview
from gossip.connectors.lake.views import connect
from gossip.flows.findings.page import make_page
from tests.support import teams
from tests.support.lake import digest, finding, shard, unit
from tests.support.lake_store import BUCKET, LakeStore, options_of
from tests.support.pages import HOSTILE, NOW, data_of, fill


def seen(folder: Path, *targets: str) -> Overview:
    """The overview at NOW."""
    connection = connect(location(str(folder)), *VIEWS)
    try:
        return overview(connection, Wanted(targets=targets), NOW)
    finally:
        connection.close()


@pytest.fixture(scope="module")
def lake(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """One for all tests, which only read."""
    folder = tmp_path_factory.mktemp("lake")
    fill(folder)
    return folder


def test_numbers(lake: Path) -> None:
    """Totals and exposure; open ones were introduced 114, 62, 38 and 0 days ago, one of them in the future."""
    found = seen(lake)
    totals = dict(found.totals)
    days = [round(totals.pop(name), 2) for name in ("days_open", "days_open_most")]
    assert days == [50.13, 114.13]
    assert totals == {
        "findings": 7, "open": 4, "high": 2, "medium": 1, "low": 1, "at_head": 1, "head_unknown": 1,
        "accepted": 1, "fixed": 1, "false": 1, "places": 8, "dated": 7, "unreachable": 0, "retired": 0, "targets": 2,
        "on_branch": 0,
    }  # fmt: skip
    assert (found.scanned["documents"], found.scanned["bytes"]) == (42, 3_500_000)


@pytest.mark.parametrize(
    ("wanted", "secrets", "targets"),
    [
        (Wanted(labels=(("team", "pay*"),)), 6, ["billing", "checkout", "legacy"]),
        (Wanted(labels=(("team", "payments"), ("tier", "1"))), 3, ["billing"]),
        (Wanted(labels=(("team", ""),)), 1, ["tools"]),
        (Wanted(labels=(("team", "data"),)), 0, ["new"]),
        (Wanted(owners=("@ANN",)), 3, ["billing", "web"]),
    ],
)
def test_labels_and_owners_select_secrets_and_targets(wanted: Wanted, secrets: int, targets: list[str]) -> None:
    """A team's page has the targets without findings, too."""
    found = teams.overview_of(wanted)
    assert (found.totals["findings"], sorted(found.coverage["target"].to_pylist())) == (secrets, targets)


def test_each_file_of_a_bucket_is_fetched_once() -> None:
    """Secrets and targets come from their stored tables."""
    with LakeStore() as store:
        place = location(f"s3://{BUCKET}/lake", options_of(store.port))
        writer = shard(place)
        for number in range(3):
            writer.add(unit(number, [finding(number)]))
            writer.commit()
        update(place)
        store.requests.clear()
        assert data_of(make_page(place, Wanted(), {}))["size"] == 3
        fetched = Counter(key for _, key in store.requests if "/part-" in key)
    assert {key.split("/")[1] for key in fetched} == {"secrets", "targets", "occurrences", "ledger"}
    assert set(fetched.values()) == {1}


def test_losses(lake: Path) -> None:
    """What the last run of a target says holds; of later units, and of targets without a run, the ledger."""
    assert seen(lake).losses == [
        {"kind": "missing-object", "count": 1, "named": [("repo", "ab" * 20)]},
        {"kind": "too-large", "count": 1, "named": [("web", f"{HOSTILE}: 1 GiB")]},
        {"kind": "unreadable", "count": 1, "named": [("repo", "x/y: permission denied")]},
    ]


def test_losses_of_renamed_and_retired_targets(lake: Path) -> None:
    """A run knows a target by its old name. The losses of a retired target are left out."""
    with connect(location(str(lake)), *VIEWS) as connection:
        changed = "'new ' || target AS target, if(target = 'web', now(), NULL) AS retired_at"
        connection.register("targets", connection.sql(f"SELECT * REPLACE ({changed}) FROM targets").to_arrow_table())
        losses = overview(connection, Wanted(targets=("new *",)), NOW).losses
    assert [(loss["kind"], loss["count"]) for loss in losses] == [("missing-object", 1), ("unreadable", 1)]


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
