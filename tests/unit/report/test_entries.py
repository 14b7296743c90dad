"""The formats `github` and `markdown`, which show the same entries."""

from __future__ import annotations

import io
from collections import Counter
from typing import TYPE_CHECKING

import pytest
from markdown_it import MarkdownIt

from gossip.connectors.report import Options, Output
from gossip.connectors.report.base import ADVICE
from gossip.connectors.report.today import Today
from gossip.schemas.live import Liveness
from gossip.schemas.summary import Loss, Summary
from tests.unit.report.examples import finding, reporter

if TYPE_CHECKING:
    from pathlib import Path

    from gossip.schemas.finding import Finding

LINK = "https://example.org/app#L9"
OLD = finding(1, commit="a" * 40, author="Ada", date="2026-01-01T00:00:00Z", description="Token", preview="...(20)")
NEW = OLD._replace(occurrence_id="2", commit="b" * 40, author="Bo", date="2026-02-01T00:00:00Z", line=9, link=LINK)


@pytest.fixture(autouse=True)
def _target(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The target `repo` of the examples is the working folder."""
    (tmp_path / "repo").symlink_to(tmp_path)
    monkeypatch.chdir(tmp_path)


def lines(fmt: str, findings: list[Finding], today: Today | None = None, totals: Summary | None = None) -> list[str]:
    """Return the lines of a report. `today` is the state of every secret."""
    stream = io.BytesIO()
    options = Options(today=(lambda found, _: {one.secret_key: today for one in found}) if today else None)
    report = reporter(fmt, Output(stream=stream), options)
    for one in findings:
        report.finding(one)
    report.close(totals or Summary())
    return stream.getvalue().decode().splitlines()


def marks(findings: list[Finding], today: Today | None = None) -> list[str]:
    """Return the type and position of each annotation."""
    return [line[2:].partition("title=")[0][:-1] for line in lines("github", findings, today)[:-1]]


def test_a_secret_that_moved() -> None:
    """It has one entry, at today's path and line, with the commit that added it."""
    today = Today("files", (NEW._replace(path="new.py"),))
    assert lines("github", [NEW, OLD], today) == [
        (
            "::error file=new.py,line=9,title=Token (high)::Token ...(20) at new.py:9, in files.%0A"
            f"Added in commit aaaaaaaaaaaa by Ada.%0A{LINK}%0A{ADVICE}"
        ),
        "Gossip found 1 secret: 1 high.",
    ]
    assert lines("markdown", [NEW, OLD], today) == [
        "## Gossip found 1 secret: 1 high",
        "",
        "| Level | Kind | Preview | Place | State | Commit | Author |",
        "| --- | --- | --- | --- | --- | --- | --- |",
        f"| high | Token | `...(20)` | [`new.py:9`]({LINK}) | in files | `aaaaaaaaaaaa` | Ada |",
        "",
        ADVICE,
    ]


@pytest.mark.parametrize(
    ("findings", "today", "expected"),
    [
        ([OLD, NEW], Today("history", ()), ["error"]),
        ([OLD, NEW], None, ["error"]),
        ([OLD._replace(path="a.py"), NEW], Today("files", (NEW,)), ["error file=src/app.py,line=9", "error"]),
        ([finding(1, path="<tag v1 message>")], None, ["error"]),
        ([finding(1, target="s3://bucket")], None, ["error"]),
        ([finding(1, path="a\nb")], None, ["error"]),
        ([finding(1, path="a.zip", container_path=("b",))], None, ["error file=a.zip"]),
        ([finding(1, path="a,line=1::%0A")], None, ["error file=a%2Cline=1%3A%3A%250A,line=3"]),
    ],
)
def test_what_is_marked(findings: list[Finding], today: Today | None, expected: list[str]) -> None:
    """Only a line that is known to hold the secret now is marked."""
    assert marks(findings, today) == expected


def test_verdicts() -> None:
    """A secret that works comes first and is an error at any level."""
    findings = [
        finding(1, path="a", liveness=Liveness("revoked", "")),
        finding(2, path="b", confidence=5),
        finding(3, path="c", confidence=2, liveness=Liveness("live", "")),
    ]
    assert marks(findings) == ["error file=c,line=3", "warning file=b,line=3", "error file=a,line=3"]
    assert lines("github", findings)[0].split("%0A")[1] == "The verdict is live: the provider accepts it."
    verdicts = [row.split(" | ")[1] for row in lines("markdown", findings)[4:7]]
    assert verdicts == ["live: the provider accepts it", "", "revoked: the provider refuses it"]
    assert lines("markdown", findings, totals=Summary(unverified=1))[-1] == "- not verified: 1 secret"


@pytest.mark.parametrize("text", ["a", "界" * 3000], ids=["short", "long"])
def test_limits(text: str) -> None:
    """Both formats stay within GitHub's limits and count what they leave out."""
    findings = [
        finding(n, confidence=n % 10, path=f"{text}{n}", author=text, commit="a", link=LINK + text) for n in range(300)
    ]
    totals = Summary()
    totals.add_losses(Loss("unreadable", f"{text}{number}") for number in range(60))
    commands = [line.split("::")[1:] for line in lines("github", findings, totals=totals)[:-1]]
    assert Counter(head.split()[0] for head, _ in commands) == {"error": 10, "warning": 8, "notice": 10}
    assert max(len(message) for _, message in commands) <= 4096
    assert commands[-1][1] == "GitHub's limit leaves 274 more findings without an annotation."
    page = lines("markdown", findings, totals=totals)
    rest = len(findings) - sum("Example" in line for line in page)
    assert f"This table leaves out {rest} more findings. The formats text and json list all." in page
    assert len("\n".join(page).encode()) <= 65_536


@pytest.mark.parametrize(
    "markup",
    [
        *("@ada", "#1", "GH-1", "www.example.org", "a:tada:b", "$a$", "&lt", "<img src=a>", "![a](b)", "](b)", "_a_"),
        *("`<b>`", "a|b", "a\\|b\\", "a\r::error::b", "::error::a", "##[error]a", "a\u2028# b"),
    ],
)
def test_text_stays_text(markup: str) -> None:
    """Markup appears only in code spans, and adds no element, line or command."""

    def shape(text: str) -> tuple[object, ...]:
        found = [NEW._replace(path=text, author=text, description=text, preview=text)]
        totals = Summary(notes=Counter([f"login:{text}"]))
        totals.add_losses([Loss("unreadable", text)])
        page, log = (lines(fmt, found, totals=totals) for fmt in ("markdown", "github"))
        blocks = MarkdownIt().enable("table").parse("\n".join(page))
        tokens = [token for block in blocks for token in block.children or [block]]
        elements = [(token.type, token.attrs, token.type == "text" and token.content) for token in tokens]
        return elements, [line.split()[0] for line in log], "##[" in "".join(page + log)

    assert shape(markup) == shape("a/b")
