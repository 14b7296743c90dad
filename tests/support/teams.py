"""The report of a small company. Its rows of `secrets` and `targets` are written by hand, with dates in days ago."""

from contextlib import closing
from dataclasses import replace
from datetime import timedelta
from functools import cache

import pyarrow as pa

from gossip.connectors.lake.connection import connect_rows
from gossip.connectors.lake.overview import VIEWS, overview
from gossip.connectors.report.page.building import About, build_page
from gossip.connectors.report.tables import scan_tables
from gossip.schemas.summary import Summary
from gossip.schemas.tables import arrow_schema
from tests.support.lake import digest, finding
from tests.support.pages import HOSTILE, NOW


def ago(days):
    """The time so many days before the report."""
    return NOW - timedelta(days=days)


TARGETS = {
    "billing": {"labels": {"team": "payments", "tier": "1"}, "commits": 1200},
    "checkout": {"labels": {"team": "payments"}, "health": "failing", "last_error": HOSTILE, "failing_since": ago(1)},
    "legacy": {"labels": {"team": "payments"}, "health": "retired", "retired_at": ago(10)},
    "web": {"labels": {"team": HOSTILE, HOSTILE: "__proto__", "tier": "1"}, "losses": 2, "last_error": "recovered"},
    "tools": {"labels": {}, "last_read": ago(8)},
    "new": {"labels": {"team": "data"}, "health": "never_read", "last_read": None},
}
SECRETS = (
    # The target, the value, its age, and other columns. Findings are numbered from 1.
    ("billing", "a", 100, {"owners": ["@ann", "@org/ops"]}),
    ("billing", "b", 80, {"status": "fixed", "decided_at": ago(60), "removed_date": ago(78), "removed_at": ago(1)}),
    ("billing", "c", 20, {"owners": ["@ann"], "removed_date": ago(10)}),
    ("checkout", "a", 5, {"level": "low", "owners": [HOSTILE], "state": "open", "at_head": False}),
    ("checkout", "d", 45, {"status": "fixed", "decided_at": ago(5)}),
    ("legacy", "a", 200, {"status": "retired", "decided_at": ago(150)}),
    ("web", "a", 50, {"owners": ["@Ann"]}),
    ("web", "e", 90, {"status": "false", "decided_at": ago(2), "removed_date": ago(3)}),
    ("tools", "c", 40, {"removed_date": ago(41)}),
)


@cache
def _tables():
    found = [
        finding(number, target=target, secret_hash=digest(value), preview=f"{value}...", date=ago(age).isoformat())
        for number, (target, value, age, _) in enumerate(SECRETS, 1)
    ]
    events = scan_tables(found, Summary(targets=list(TARGETS), policy_hash="", version="0"), NOW)
    with closing(connect_rows(events, "secrets")) as connection:
        rows = connection.sql("FROM secrets ORDER BY first_line").to_arrow_table().to_pylist()
    usual = {"tenant": "default", "health": "ok", "last_read": ago(2)}
    return events, {
        "secrets": [
            row | {"labels": TARGETS[one[0]]["labels"]} | one[3] for row, one in zip(rows, SECRETS, strict=True)
        ],
        "targets": [usual | {"target": name, "target_id": name} | own for name, own in TARGETS.items()],
    }


def overview_of(wanted):
    """The contents of the report."""
    events, derived = _tables()
    with closing(connect_rows(events, *(set(VIEWS) - set(derived)))) as connection:
        for name, rows in derived.items():
            connection.register(name, pa.Table.from_pylist(rows, arrow_schema(name)))
        return overview(connection, wanted, NOW)


def write_page(file, wanted, copies=1):
    """Write the report with so many copies of each finding, and return its URL."""
    found = overview_of(wanted)
    rows = pa.array(list(range(len(found.findings))) * copies, pa.int32())
    found = replace(found, findings=found.findings.take(rows), places=found.places.take(rows))
    file.write_bytes(build_page(found, About("the lake", NOW, "0"), {}))
    return file.as_uri()
