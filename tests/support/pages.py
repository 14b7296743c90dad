"""A lake whose report is known number by number, written in part by somebody hostile; and what a page holds."""

from __future__ import annotations

import gzip
import io
import json
import re
from base64 import b64decode
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.filters import Wanted
from gossip.connectors.lake.location import location
from gossip.connectors.lake.overview import overview
from gossip.connectors.lake.status import write_run
from gossip.connectors.lake.triage import record_verdicts
from gossip.connectors.lake.views import connect
from gossip.connectors.report.page.building import About, build_page
from gossip.schemas.ledger import Event, RunRecord
from gossip.schemas.summary import Loss, Summary
from gossip.schemas.triage import Verdict
from tests.support.lake import START, digest, finding, shard, unit

if TYPE_CHECKING:
    from pathlib import Path

NOW = START + timedelta(days=30)
HOSTILE = "</script><img src=x onerror=alert(1)>\"'`&amp;\u2028\u202e\x1b[31m{{7*7}}${alert(2)}"
"""Ends a script, an attribute and a template; turns a line, a screen and a terminal."""
SHOWN = HOSTILE.replace("\u2028", "\\u2028").replace("\u202e", "\\u202e").replace("\x1b", "\\x1b")
_DATA = re.compile(rb'<script type="application/gzip" id="data">([A-Za-z0-9+/=]*)</script>')


def data_of(page: bytes) -> dict[str, Any]:
    """What the table of a page is made of."""
    (text,) = _DATA.findall(page)
    found: dict[str, Any] = json.loads(gzip.decompress(b64decode(text)))
    return found


def spelled_out(data: bytes) -> str:
    """The text of a report in any format, with what it holds compressed."""
    if data.startswith(b"PAR1"):
        import pyarrow.parquet as pq

        return str(pq.read_table(io.BytesIO(data)).to_pylist())
    packed = json.dumps(data_of(data), ensure_ascii=False) if data.startswith(b"<!doctype html>") else ""
    return data.decode() + packed


def column(table: dict[str, Any], name: str) -> list[Any]:
    """The values of a column."""
    found = table[name]
    return [found["of"][at] for at in found["at"]] if isinstance(found, dict) else found


def presence(kind: str, *numbers: int) -> list[Event]:
    """What a scan said about the head, of occurrences that are a secret of their own."""
    return [
        Event(kind, finding_id=digest("finding", n), occurrence_id=digest("occurrence", n), commit=kind)  # type: ignore[arg-type]
        for n in numbers
    ]


def fill(folder: Path) -> None:
    """Seven findings in two targets: 1 in two places; 3 accepted; 4 fixed; 5 no secret; 2 left the head; 7 hostile."""
    writer = shard(folder)
    here = [
        finding(1, path="src/app.py", date="2025-10-10T00:00:00+00:00"),
        finding(10, secret=1, path="src/old.py", date="2025-11-20T00:00:00+00:00", author="Bob", email="bob@x.org"),
        finding(2, rule_id="other", level="medium", confidence=5, path="b.ini", date="2025-12-01T00:00:00+00:00"),
        finding(3, date="2025-12-02T23:59:59+00:00"),
        finding(4, date="2025-12-23T03:04:05+00:00"),
        finding(5, date="2025-12-24T00:00:00+00:00"),
        finding(6, level="low", confidence=1, date="2025-12-25T00:00:00+00:00"),
    ]
    writer.add(unit(1, here, documents=40, bytes=3_000_000, losses=[Loss("unreadable", "old", "was read since")]))
    writer.commit()
    writer.add(unit(2, [], kind="head", documents=0, bytes=0, events=presence("present", 1, 2)))
    writer.commit()
    writer.add(unit(3, [], kind="head", documents=0, bytes=0, events=presence("absent", 2, 6)))
    writer.commit()
    fields = dict.fromkeys(("rule_id", "description", "preview", "path", "author", "email"), HOSTILE)
    web = finding(7, **fields, date="9999-01-01T00:00:00+00:00", decode_path=(HOSTILE,))
    late = [Loss("too-large", HOSTILE, "1 GiB")]
    writer.add(unit(4, [web], target="web", target_id=digest("web"), documents=2, bytes=500_000, losses=late))
    writer.commit()
    place = location(str(folder))
    known = Summary(targets=["repo"], policy_hash=digest("policy"), version="0")
    known.add_losses([Loss("missing-object", "ab" * 20), Loss("unreadable", "x/y", "permission denied")])
    times = (datetime(2026, 1, 2, tzinfo=UTC), START + timedelta(seconds=5))
    write_run(place, RunRecord("run-1", "default", "", "", (), *times), known)
    verdicts = [
        Verdict(digest("finding", 3), "accepted", "Ann", START, HOSTILE),
        Verdict(digest("finding", 4), "fixed", "Ann", START, "revoked"),
        Verdict(digest("finding", 5), "false", "Ann", START, "an example"),
    ]
    record_verdicts(place, verdicts)


def page_of(folder: Path) -> bytes:
    """The report of a lake at NOW."""
    connection = connect(location(str(folder)))
    try:
        return build_page(
            overview(connection, Wanted(), NOW), About("the lake", NOW, "0"), {"token": ("https://example.com/x",)}
        )
    finally:
        connection.close()
