"""What providers have said, in `gossip findings` and on the page. Nobody is asked: the rows are written here."""

from __future__ import annotations

import csv
import io
import json
import re
from typing import TYPE_CHECKING

import pytest

from gossip.schemas.live import VerificationResult, unclear
from tests.e2e.test_page import choose, one, shown, texts
from tests.support.browser import chromium, complaints, opened
from tests.support.cli import Ran, gossip
from tests.support.lake import asking, digest, finding, record_askings, shard, unit
from tests.support.pages import HOSTILE, SHOWN
from tests.support.terminal import on_terminal

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from selenium.webdriver import Chrome

HOW = "Delete it under <b>Keys</b>."
PAGE = "https://example.com/keys"
RULES = f"""
[[rules]]
id = "token"
regex = "tok_[0-9]{{9}}"
keywords = ["tok_"]
references = ["https://example.com/rotate", "{PAGE}"]

[rules.live]
request = "GET https://api.example.com/me"
bearer = "{{secret}}"
success = {{ json = {{ id = "*" }} }}
revoke = {{ how = "{HOW}", page = "{PAGE}" }}
"""
FIRST, NEXT_DAY = "2026-01-02T03:04:05.000000Z", "2026-01-03T03:04:05.000000Z"


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A lake and rules. 1 is live, low, and a generic rule's; 2 limited; 3 unclear; 4 not asked; 5 revoked."""
    made = tmp_path_factory.mktemp("live")
    (made / "rules.toml").write_text(RULES)
    writer = shard(made / "lake")
    writer.add(unit(1, [finding(1, level="low", confidence=1, rule_id="generic"), *map(finding, range(2, 6))]))
    writer.commit()
    record_askings(
        made / "lake",
        asking(1, VerificationResult("live", facts=(("login", HOSTILE), ("scopes", "a=b")))),
        asking(2, VerificationResult("limited", facts=(("=id", "7"),))),
        asking(3, unclear("html")),
        asking(5, VerificationResult("revoked")),
    )
    record_askings(made / "lake", asking(1, unclear("timeout"), 24))
    return made


def findings(folder: Path, *arguments: str) -> Ran:
    """`gossip findings`."""
    return gossip("findings", "--lake", str(folder / "lake"), *arguments)


def show(folder: Path, number: int, *arguments: str) -> str:
    """`gossip findings show`."""
    return findings(
        folder, "show", digest("finding", number), "--rules", str(folder / "rules.toml"), *arguments
    ).out.decode()


def between(text: str, first: str, behind: str) -> list[str]:
    """The lines from that with one label up to that with another."""
    return text[text.index(f"  {first} ") : text.index(f"  {behind} ")].splitlines()


def test_rows(folder: Path) -> None:
    """Four keys and columns behind all that were there; the order stays oldest first."""
    names = ["occurrences", "live", "live_at", "live_reason", "live_facts"]
    rows = findings(folder).records
    assert {tuple(row)[-8:-3] for row in rows} == {tuple(names)}
    assert [list(row.values())[-7:-3] for row in rows] == [
        ["live", FIRST, "timeout", {"login": HOSTILE, "scopes": "a=b"}],
        ["limited", FIRST, None, {"": "id=7"}],
        ["unclear", FIRST, "html", {}],
        [None, None, None, {}],
        ["revoked", FIRST, None, {}],
    ]
    assert [row[21:26] for row in csv.reader(io.StringIO(findings(folder, "-f", "csv").out.decode()))] == [
        names,
        ["src/file1.py:2", "live", FIRST, "timeout", f"login={SHOWN};scopes=a=b"],
        ["src/file2.py:3", "limited", FIRST, "", "'=id=7"],
        ["src/file3.py:4", "unclear", FIRST, "html", ""],
        ["src/file4.py:5", "", "", "", ""],
        ["src/file5.py:6", "revoked", FIRST, "", ""],
    ]


@pytest.mark.parametrize(
    ("options", "code", "verdicts"),
    [
        ("--live", 1, ["live", "limited"]),
        ("--liveness unasked --liveness revoked", 1, [None, "revoked"]),
        ("--live --liveness unclear --level high", 1, ["limited", "unclear"]),
        ("--live --level medium", 0, []),
        ("--liveness asking", 2, []),
    ],
)
def test_filters(folder: Path, options: str, code: int, verdicts: list[str | None]) -> None:
    """Any of the verdicts will do, together with the other filters."""
    ran = findings(folder, *options.split())
    assert (ran.code, [row["live"] for row in ran.records]) == (code, verdicts)


def test_on_a_terminal(folder: Path) -> None:
    """What works is first, and counted; an empty list says where verdicts come from."""
    ids = [digest("finding", number)[:12] for number in range(6)]
    seen = on_terminal("gossip findings --lake lake", folder, NO_COLOR="1")
    assert re.findall(r"(?m)^(\w+) .*  (?:(\w+), )?added .* ago by Ann\n +(\S+) .* id (\w+)$", seen.text) == [
        ("LOW", "live", "src/file1.py:2", ids[1]),
        ("HIGH", "limited", "src/file2.py:3", ids[2]),
        ("HIGH", "", "src/file4.py:5", ids[4]),
        ("HIGH", "unclear", "src/file3.py:4", ids[3]),
        ("HIGH", "revoked", "src/file5.py:6", ids[5]),
    ]
    assert seen.lines[-4:-1] == [
        "5 secrets: 4 high, 1 low",
        "Providers say: 1 live, 1 limited, 1 unclear, 1 revoked; 1 not asked",
        "Next: look at the first, and how to revoke it:",
    ]
    assert on_terminal("gossip findings --lake lake --live --level medium", folder).lines == [
        "No secrets to list. Only verified secrets have a verdict; to verify, run:",
        "  gossip verify --state DIR",
    ]


def test_show_what_works(folder: Path) -> None:
    """The verdict beside the later asking that does not cover it; the help is that of the check that has answered."""
    text = show(folder, 1)
    assert between(text, "verdict", "in files") == [
        "  verdict    live: the provider accepts it",
        "  asked      2026-01-02 03:04:05 UTC by the check of token, at api.example.com",
        f"  facts      login={SHOWN}",
        "             scopes=a=b",
        "  later      2026-01-03 03:04:05 UTC, unclear: no whole answer came in time",
    ]
    assert between(text, "to do", "then")[1:] == [f"             {HOW}", f"    {PAGE}"]
    record = json.loads(show(folder, 1, "-f", "json"))
    times = {"asked_at": NEXT_DAY, "due_at": "2026-01-04T03:04:05.000000Z"}
    assert (record["revoke"], record["live_check"]) == (
        {"how": HOW, "page": PAGE},
        {"rule_id": "token", "endpoint": "api.example.com", **times},
    )


def test_show_what_is_unclear_or_revoked(folder: Path) -> None:
    """A reason is in words. A refusal leaves the finding open, for a person to close."""
    assert between(show(folder, 3), "verdict", "asked") == [
        "  verdict    unclear: the answer is a web page, as of a firewall or a login"
    ]
    text = show(folder, 5)
    assert between(text, "status", "asked") == ["  status     open", "  verdict    revoked: the provider refuses it"]
    assert between(text, "to do", "then") == [
        "  to do      make sure that it is revoked for good, and not only suspended; a refusal does not close the finding, you do",
        f"    {PAGE}",
        "  references",
        "    https://example.com/rotate",
    ]
    assert f" findings fix {digest('finding', 5)[:12]} " in text.splitlines()[-1]


def test_show_what_nobody_has_asked_about(folder: Path) -> None:
    """The command that would, where the rule has a check."""
    said, command = between(show(folder, 4), "verdict", "to do")
    assert said == "  verdict    not verified; to check with its provider, run:"
    assert command.endswith(f" verify --state DIR --finding {digest('finding', 4)[:12]}")
    without = findings(folder, "show", digest("finding", 4))
    assert (without.code, b"verdict" in without.out) == (0, False)


@pytest.fixture(scope="module")
def browser() -> Iterator[Chrome]:
    """One for all tests."""
    with chromium() as made:
        yield made


@pytest.fixture
def page(browser: Chrome, folder: Path) -> Iterator[Chrome]:
    """The lake's report, opened anew. The console stays empty."""
    if not (file := folder / "r.html").exists():
        ran = gossip("report", "--lake", str(folder / "lake"), "--rules", str(folder / "rules.toml"), "-o", str(file))
        assert ran.code == 0, ran.err
    opened(browser, file.as_uri())
    yield browser
    assert complaints(browser) == []


def test_the_page_counts_marks_and_filters(page: Chrome) -> None:
    """What works is first until somebody sorts otherwise; a count leads to its findings."""
    assert one(page, "h1").text == "5 open secrets, 2 still work"
    assert texts(page, ".verdicts a") == ["1 live", "1 limited", "1 unclear", "1 not asked", "1 revoked"]
    assert (shown(page), texts(page, "td.verdict")) == ([1, 2, 4, 3, 5], ["Live", "Limited", "", "Unclear", "Revoked"])
    one(page, "th.level button").click()
    assert shown(page) == [2, 4, 3, 5, 1]
    choose(page, "verdict", "unasked")
    assert shown(page) == [4]
    one(page, ".verdicts .is-live").click()
    assert (shown(page), one(page, "#verdict").get_attribute("value")) == ([1], "live")


def test_the_page_says_what_to_do(page: Chrome) -> None:
    """What a provider and a rule file wrote is text."""
    one(page, "#rows button").click()
    assert texts(page, ".more aside p")[1:-2] == [
        "Live the provider accepts it",
        "Asked 2026-01-02 03:04 UTC",
        f"login={SHOWN}; scopes=a=b",
        "A later verification was unclear: no whole answer came in time.",
        "Revoke it where it was issued and replace it. Taking it out of the files is not enough.",
        HOW,
        "Revoke it at example.com/keys",
    ]
    assert page.find_elements("css selector", "img, aside bdi *, [onerror]") == []
