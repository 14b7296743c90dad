"""Reports of a scan that has asked providers. That others stay as they are, the golden files show."""

from __future__ import annotations

import csv
import io
import json
from datetime import UTC, datetime
from typing import TYPE_CHECKING
from xml.etree import ElementTree as ET

import pytest

from gossip.connectors.report import Options, Output, base, open_reporter
from gossip.connectors.report.text import render_finding
from gossip.flows.scan.listing import ListReporter
from gossip.schemas.finding import FINDING_FIELDS
from gossip.schemas.live import Liveness
from tests.support.pages import column, data_of
from tests.unit.report.examples import finding, reporter, summary

if TYPE_CHECKING:
    from pathlib import Path

    from gossip.schemas.finding import Finding

AT = "2026-03-01T12:00:00+00:00"
EVIL = "=1+1 [x](y) {0} <b>\x1b[31m\n\u202e"
SHOWN = "=1+1 [x](y) {0} <b>\\x1b[31m\\n\\u202e"
LIVE = Liveness("live", AT, "timeout", (("login", EVIL), ("id", "7")))
ASKED = [
    finding(1, path="a", rule_id="a-rule", liveness=Liveness("revoked", AT)),
    finding(2, path="b"),
    finding(3, path="c", liveness=Liveness("unclear", AT, "html")),
    finding(4, path="d", liveness=Liveness("limited", AT)),
    finding(5, path="e", target="-", confidence=1, liveness=LIVE),
]
ORDER = ["e", "d", "b", "c", "a"]
TOLD = {
    "verdict": "live: the provider accepts it",
    "asked": "2026-03-01 12:00:00 UTC",
    "facts": f"login={SHOWN}; id=7",
    "later": "unclear: no whole answer came in time",
}


def written(fmt: str, findings: list[Finding] = ASKED) -> bytes:
    """The whole report of a scan that verifies."""
    stream = io.BytesIO()
    report = reporter(fmt, Output(stream=stream), Options(verified=True))
    for item in findings:
        report.finding(item)
    report.close(summary(findings, []))
    return stream.getvalue()


def test_sarif() -> None:
    """Messages, ranks and order say it; what the provider wrote is in the properties alone; alerts stay the same."""
    results = json.loads(written("sarif"))["runs"][0]["results"]
    rest = "Example service token (rule example-token)"
    assert [(result["rank"], result["message"]["text"]) for result in results] == [
        (100, f"Live: the provider accepts it. {rest}"),
        (90, f"Limited: the provider accepts it, but not for what was asked. {rest}"),
        (50, rest),
        (50, f"Unclear: the answer is a web page, as of a firewall or a login. {rest}"),
        (0, "Revoked: the provider refuses it. Example service token (rule a-rule)"),
    ]
    assert [{k: v for k, v in result["properties"].items() if k.startswith("live")} for result in results] == [
        {"live": "live", "live_at": AT, "live_reason": "timeout", "live_facts": {"login": EVIL, "id": "7"}},
        {"live": "limited", "live_at": AT},
        {},
        {"live": "unclear", "live_at": AT, "live_reason": "html"},
        {"live": "revoked", "live_at": AT},
    ]
    plain = json.loads(written("sarif", [one._replace(liveness=None) for one in ASKED]))["runs"][0]["results"]
    assert [result["partialFingerprints"] for result in results] == [
        plain[at]["partialFingerprints"] for at in (0, 4, 2, 3, 1)
    ]


def test_what_works_is_kept_first(monkeypatch: pytest.MonkeyPatch) -> None:
    """However unsure its rule is; but its further places push out no other secret."""
    monkeypatch.setattr(base, "UPLOADED_MAX", 3)
    again = ASKED[4]._replace(path="f")
    assert [one.path for one in base.foremost([*ASKED, again], summary([], []), Options())] == ["b", "d", "e"]


def test_gitlab() -> None:
    """In the description, and as details of the type `text`."""
    found = json.loads(written("gitlab"))["vulnerabilities"]
    assert [one["location"]["file"][-1] for one in found] == ORDER
    assert found[0]["description"] == "Live: the provider accepts it. Example service token"
    del found[0]["details"]["preview"]
    assert found[0]["details"] == {k: {"name": k.capitalize(), "type": "text", "value": v} for k, v in TOLD.items()}


def test_junit() -> None:
    """The suite with what works comes first, and in it that test."""
    cases = list(ET.fromstring(written("junit")).iter("testcase"))
    assert [case.attrib["file"][-1] for case in cases] == ORDER
    assert cases[0][0].attrib["message"] == "Live: the provider accepts it. Example service token"
    assert (cases[0][0].text or "").splitlines()[:4] == [f"{label}: {text}" for label, text in TOLD.items()]


def test_text() -> None:
    """Lines at the end of the block; in colour, the verdict stands out."""
    lines = render_finding(ASKED[4], None, color=False, debug=False).splitlines()
    assert lines[3:] == [*(f"  {label:9}{text}" for label, text in TOLD.items()), ""]
    assert "\x1b[1;7;31mlive\x1b[0m: the provider" in render_finding(ASKED[4], 80, color=True, debug=False)


def test_the_list_of_a_scan(capfd: pytest.CaptureFixture[str]) -> None:
    """It has the verdicts of the findings."""
    found = [one._replace(target="repo") for one in ASKED]
    report = ListReporter(Options(), everything=True)
    for item in found:
        report.finding(item)
    report.close(summary(found, []))
    assert [" ".join(block.split()) for block in capfd.readouterr().out.split("\n\n")] == [
        "repo LOW Example service token live e:3 example-token ********",
        "HIGH Example service token limited d:3 example-token ********",
        "HIGH Example service token b:3 example-token ********",
        "HIGH Example service token unclear c:3 example-token ********",
        "HIGH Example service token revoked a:3 a-rule ********",
    ]


def test_json() -> None:
    """The records of the findings."""
    assert json.loads(written("json"))["findings"] == [ASKED[at].to_record() for at in (4, 3, 1, 2, 0)]


def test_csv() -> None:
    """Four columns between the secret and the role; a fact is never a formula."""
    formula = ASKED[3]._replace(secret="x", liveness=Liveness("limited", AT, "", (("=a", "1"),)))
    head, *rows = csv.reader(io.StringIO(written("csv", [*ASKED[:3], formula]).decode(), newline=""))
    assert head == [*FINDING_FIELDS[:-1], "secret", "live", "live_at", "live_reason", "live_facts", "role"]
    assert [row[-5:-1] for row in rows] == [
        ["limited", AT, "", "'=a=1"],
        ["", "", "", ""],
        ["unclear", AT, "html", ""],
        ["revoked", AT, "", ""],
    ]


def test_parquet() -> None:
    """Typed as in the view `findings`."""
    import pyarrow.parquet as pq

    table = pq.read_table(io.BytesIO(written("parquet")))
    at = datetime(2026, 3, 1, 12, tzinfo=UTC)
    assert [tuple(row.values()) for row in table.select(["path", *table.column_names[-5:-1]]).to_pylist()] == [
        ("e", "live", at, "timeout", [f"login={EVIL}", "id=7"]),
        ("d", "limited", at, None, []),
        ("b", None, None, None, None),
        ("c", "unclear", at, "html", []),
        ("a", "revoked", at, None, []),
    ]


@pytest.mark.parametrize("verified", [False, True])
def test_columns_depend_on_the_scan_and_not_on_its_findings(tmp_path: Path, *, verified: bool) -> None:
    """Files of one command can be read as one table."""
    import pyarrow.parquet as pq

    for name in ("r.csv", "r.parquet"):
        open_reporter(None, str(tmp_path / name), verified=verified).close(summary([], []))
    heads = [(tmp_path / "r.csv").read_text().strip().split(","), pq.read_schema(tmp_path / "r.parquet").names]
    assert [set(head) >= set(Liveness._fields) for head in heads] == [verified, verified]


def test_html() -> None:
    """The page of a scan knows what that of a lake does."""
    page = written("html")
    found = data_of(page)["findings"]
    assert b"<h1>5 secrets, <strong>2 still work</strong></h1>" in page
    assert set(zip(*(column(found, name) for name in ("verdict", "unclear", "facts")), strict=True)) == {
        ("live", "timeout", TOLD["facts"]),
        ("limited", None, ""),
        ("unasked", None, None),
        ("unclear", "html", ""),
        ("revoked", None, ""),
    }
