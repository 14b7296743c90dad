"""The HTML page of an evaluation."""

from __future__ import annotations

import re

from gossip.engine.evaluation.matching import Hit, Label, compare
from gossip.engine.evaluation.page import render_page
from gossip.engine.evaluation.report import ReportOptions, decide, make_report


def test_curves_tables_and_places() -> None:
    """Both curves with a point a confidence, every row, and names that are no markup."""
    labels = [Label("a<b>.py", line, line, "T", "Key") for line in (1, 2, 3, 4)]
    hits = [Hit("a<b>.py", 1, 1, "r&d", 8.0), Hit("a<b>.py", 9, 9, "r&d", 5.0), Hit("a<b>.py", 2, 2, "r&d", 5.0)]
    about = {"corpus": "c", "kind": "creddata", "view": "core", "min_level": "low"}
    before = make_report(compare(labels, hits), about, ReportOptions(rounds=0))
    report = make_report(compare(labels, hits[:2]), about, ReportOptions(rounds=0))
    report["gate"] = decide(report, before)
    page = render_page(report, before)
    # (kind, x, y): recall .25 at precision 1, then .25 at .5; before it was .5 at two thirds.
    points = re.findall(r"<circle class=(\w+) cx=([\d.]+) cy=([\d.]+)", page)
    assert points == [
        ("now", "134.0", "44.0"),
        ("now", "134.0", "224.0"),
        ("then", "134.0", "44.0"),
        ("then", "224.0", "164.0"),
    ]
    assert "<b>block</b>" in page
    assert re.findall(r"<summary>(.*?)</summary><code>(.*?)</code>", page) == [
        ("r&amp;d: 1", "a&lt;b&gt;.py:9"),
        ("Key: 3", "a&lt;b&gt;.py:2"),
    ]
