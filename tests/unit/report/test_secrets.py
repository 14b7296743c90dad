"""One row for each secret, the order of the rows, and their folding."""

from __future__ import annotations

import io
from datetime import UTC, datetime

import pytest

from gossip.connectors.report import Output
from gossip.connectors.report.folding import fold
from gossip.connectors.report.listing import Style, listed
from gossip.connectors.report.rows import row_of, urgency
from gossip.connectors.report.today import Today
from tests.unit.report.examples import finding, reporter, summary

STYLE = Style(80, color=False, now=datetime(2026, 12, 1, tzinfo=UTC))
EXPIRED = (("expires", "2018-10-15"),)


def scored(number, **fields):
    """A finding without a format, on the line with its number."""
    usual = {"tags": ("generic",), "confidence": 5, "name_hash": "a", "line": number, "preview": ""}
    return finding(number, finding_id=str(number) * 64, **usual | fields)


def row(number=1, presence="files", **fields):
    """The row of one such finding."""
    return row_of([scored(number, **fields)], Today(presence, ()))


def test_several_rules_on_one_value():
    """The rule, the level and the place are each the best of all occurrences."""
    found = [
        scored(1, rule_id="generic", confidence=7, role="code"),
        scored(1, rule_id="url", tags=("login",), role="settings", path="a.ini"),
        scored(1, rule_id="jwt", tags=(), role="test", path="tests/a", facts=EXPIRED),
    ]
    rows = row_of(found, Today("history", ())), row_of(found[:2], Today("files", (found[2], found[0])))
    assert [(one.place.rule_id, one.level, one.place.path, one.expired) for one in rows] == [
        ("jwt", "high", "a.ini", True),
        ("url", "high", "src/app.py", False),
    ]


def test_the_order():
    """Each criterion outweighs those after it."""
    rows = [
        row(confidence=1)._replace(live="live"),
        row(presence="history", tags=(), role="test"),
        row(role="settings", tags=(), facts=EXPIRED),
        row(confidence=7, date="2020-01-01T00:00Z"),
        row(date="2022-01-01T00:00Z")._replace(live="unclear"),
        row(date="2021-01-01T00:00Z"),
        row(confidence=9, facts=EXPIRED),
        row(presence="history", role="settings"),
        row(presence="no ref", role="settings"),
        row(confidence=3, tags=()),
        row(confidence=9, tags=())._replace(live="revoked"),
    ]
    assert list(map(urgency, rows)) == sorted(set(map(urgency, rows)))


@pytest.mark.parametrize(
    "other",
    [
        *(row(name_hash="b"), row(path="b"), row(target="b"), row(container_path=("b",)), row(presence="history")),
        *(row(tags=()), row(facts=EXPIRED), row()._replace(live="live"), row()._replace(status="fixed")),
    ],
)
def test_what_is_not_folded(other):
    """Three similar rows are too few, and a different one does not join them."""
    rows = [row(2), row(3), row(4), other]
    assert fold(rows) == rows


@pytest.mark.parametrize(("fields", "count"), [({}, 1), ({"tags": ()}, 2), ({"name_hash": ""}, 2)])
def test_where_rules_stay_apart(fields, count):
    """The rule matters for keys with a format, and for values without a name."""
    assert len(fold([row(number, rule_id="ab"[number % 2], **fields) for number in range(8)])) == count


def test_a_folded_row():
    """It shows the highest level, counts every secret, and leads to the others."""
    rows = [row(number, confidence=7 if number == 2 else 5, role="ci") for number in (1, 2, 3, 4, 5, 9)]
    values = "        one of 6 values (1 high, 5 medium) on lines 1-5, 9"
    text = (
        "HIGH    Example service token                                           in files\n"
        "        src/app.py:2                                           ci, example-token\n"
        f"{values}; -v shows each\n"
    )
    assert listed(rows, STYLE) == listed(fold(rows), STYLE) == (text, 6)
    ids = STYLE._replace(ids=True, columns=100)
    assert listed(rows, ids, brief=True)[0].splitlines()[2:] == [f"{values}; --all lists their ids"]
    others = " ".join(digit * 12 for digit in "13459")
    assert listed(rows, ids)[0].splitlines()[2:] == [values, f"        other ids, by line: {others}"]


def test_markdown_folds():
    """A second rule on one of the values adds no secret."""
    found = [scored(number, role="ci") for number in range(1, 5)]
    stream = io.BytesIO()
    report = reporter("markdown", Output(stream=stream))
    for one in (*found, found[0]._replace(finding_id="b", rule_id="other")):
        report.finding(one)
    report.close(summary(found, []))
    assert list(filter(None, stream.getvalue().decode().splitlines()))[:-1] == [
        "## Gossip found 4 secrets: 4 medium",
        "| Level | Kind | Place | Role |",
        "| --- | --- | --- | --- |",
        "| medium | Example service token | `repo/src/app.py:1`, one of 4 values on lines 1-4 | ci |",
        "Similar values in one file share a row. The formats text and json list each.",
    ]
