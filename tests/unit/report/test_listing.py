"""The list of secrets at any width."""

from __future__ import annotations

import re
from datetime import UTC, datetime, timedelta

import pytest
from rich.cells import cell_len

from gossip.connectors.report.kinds import kind_of
from gossip.connectors.report.listing import Style, listed
from gossip.connectors.report.phrases import ago, expiry
from gossip.connectors.report.rows import Row
from gossip.connectors.report.terminal import wrapped
from gossip.connectors.report.today import commit_time
from gossip.engine.rules.cache import cached_builtin
from gossip.schemas.excerpts import Excerpt
from gossip.schemas.live import SecretPlace

NOW = datetime(2026, 12, 1, tzinfo=UTC)
STYLE = Style(80, color=False, now=NOW)
LONG = "walkthrough/Notes on the web application and how to sign in to it, part two.md"
LINK = "https://git.example.org/app#L2"


def place(rule, preview, path, line, **more):
    """An occurrence in a blob of the working folder's repository."""
    return SecretPlace("", "f" * 64, rule, 8, preview, "", (), ".", path, line, "b" * 40, 0, 9, (), ())._replace(**more)


ROWS = [
    Row(place("gitlab-pat", "glpa...(26)", "設定/a b.ini", 2), "high", "", "files", "山田 太郎", commit_time("2026-02-20T00:00Z"), link=LINK, excerpt=Excerpt("令牌 = ", "glpa" + "*" * 22, "")),
    Row(place("jwt", "eyJh...(99)", LONG, 12, facts=(("expires", "2024-04-02T10:00:00Z"),)), "high", "JSON Web Token, which signs in.", "history", "Maximiliane Musterfrau-Beispiel", NOW - timedelta(800), "c" * 40, excerpt=Excerpt("var a=1;" * 20 + 'jwt="', "eyJh" + "*" * 22, '";' + "b();" * 40)),
    Row(place("shop-key", "sh...(12)", "", 1), "high", "", "no ref"),
    Row(place("generic-api-key", "...(9)", "a.zip", 7, container_path=("b.pdf",), facts=(("location", "page 3"),)), "medium", "", "files", other_files=2),
]  # fmt: skip


def test_at_80_columns() -> None:
    """A long path continues on the next line, a long line is cut around its secret, and a name is shortened."""
    assert listed(ROWS, STYLE)[0].splitlines() == [
        "HIGH    GitLab access token            in files, added 9 months ago by 山田 太郎",
        "        設定/a b.ini:2                                                gitlab-pat",
        "        令牌 = glpa**********************",
        "",
        "HIGH    JSON Web Token         only in history, added 2 years ago by Maximiliane",
        "        walkthrough/Notes on the web application and how to sign in to it, part",
        "        two.md:12                                                            jwt",
        '        ... a=1;var a=1;var a=1;var a=1;var a=1;jwt="eyJh********";b();b();b(...',
        "        expired on 2024-04-02",
        "        git show bbbbbbbbbbbb",
        "",
        "HIGH    shop-key                                                     unreachable",
        "        <blob bbbbbbbb>:1",
        "        sh**********",
        "        git show bbbbbbbbbbbb",
        "",
        "MEDIUM  Password or key                                                 in files",
        "        a.zip!b.pdf:7                                            generic-api-key",
        "        ********",
        "        page 3, also in 2 other files",
    ]


def test_no_line_is_wider_than_the_terminal() -> None:
    """And no width loses a path, an id or a verdict."""
    rows = [row._replace(live="limited") for row in ROWS]
    for columns in range(32, 160):
        text, _ = listed(rows, STYLE._replace(columns=columns, ids=True))
        assert max(map(cell_len, text.splitlines())) <= columns
        joined = re.sub(r"\s", "", text)
        assert [joined.count(part) for part in (f"{LONG}:12".replace(" ", ""), "f" * 12, "limited")] == [1, 4, 4]


def test_colours_and_links_take_no_room(monkeypatch) -> None:
    """A link that could end its own escape sequence is left out."""
    monkeypatch.setenv("TERM", "xterm")
    rows = [ROWS[0]._replace(live="live"), ROWS[1]._replace(live="revoked", link=f"{LINK}\a")]
    text, _ = listed(rows, STYLE._replace(color=True))
    assert re.findall(r"\[([\d;]+)m(live|revoked)", text) == [("1;7;31", "live"), ("32", "revoked")]
    assert re.findall(r"\x1b]8;;(.*?)\x1b\\", text) == [LINK, ""]
    assert re.sub(r"\x1b\[[\d;]+m|\x1b]8;;.*?\x1b\\", "", text) == listed(rows, STYLE)[0]


def test_headings() -> None:
    """A single file needs none, and targets with the same name get their ids."""
    targets = [("shop", "1"), ("app", "2"), ("shop", "1"), ("app", "3"), ("etc/x", "4")]
    rows = [Row(place("r", "", "x", 1, object_id="", target=name, target_id=of), "low", "") for name, of in targets]
    block = ["LOW     r", "        x:1", ""]
    assert listed(rows, STYLE._replace(headings=True))[0].split("\n") == [
        *("LOW     r", "        etc/x:1", ""),
        *("shop", *block, *block),
        *("app (target 2)", *block),
        *("app (target 3)", *block),
    ]


def test_a_brief_list_fits_a_screen() -> None:
    """It ends after a whole secret."""
    rows = [ROWS[0]._replace(place=ROWS[0].place._replace(path=str(number))) for number in range(30)]
    text, count = listed(rows, STYLE, brief=True)
    assert (count, text.count("\n"), text) == (11, 43, listed(rows[:11], STYLE)[0])


def test_scanned_text_controls_nothing() -> None:
    """Neither the terminal nor, at the start of a line, a CI runner."""
    row = Row(place("r", "...(9)", "a" * 60 + "/::error::" + "b" * 20, 1), "low", "\x1b[2J", author="\u202e")
    text, _ = listed([row._replace(excerpt=Excerpt("::stop-commands::", "*", "\x1b[2J##[error]"))], STYLE)
    assert re.findall(r"(?m)^\s*::|##\[|[\x1b\u202e]", text) == []


def test_every_built_in_rule_has_a_kind() -> None:
    """So has a rule of gitleaks, whose description is a sentence."""
    assert [rule.id for rule in cached_builtin(None).rules if kind_of(rule.id, rule.description) == rule.id] == []
    assert kind_of("shop", "Identified a potential Shop API Key, risking unpaid orders.") == "Shop API Key"


def test_times() -> None:
    """A commit may claim a date in the future."""
    assert [ago(NOW - timedelta(days), NOW) for days in (-9, 0, 1, 13, 14, 61, 730, 731)] == [
        "today", "today", "yesterday", "13 days ago", "2 weeks ago", "2 months ago", "23 months ago", "2 years ago",
    ]  # fmt: skip
    assert [expiry(text, NOW) for text in ("", "soon", "2026-11-30", "2027-01-01T00:00:00Z")] == [
        "", "", "expired on 2026-11-30", "expires on 2027-01-01",
    ]  # fmt: skip


@pytest.mark.parametrize("text", ["", None, "0001-01-01T00:00:00+14:00", "99999-01-01T00:00:00+00:00"])
def test_dates_that_are_none(text: str | None) -> None:
    """A commit may claim any."""
    assert commit_time(text) is None


def test_a_command_in_a_sentence_stays_whole() -> None:
    """It is there to be copied."""
    assert wrapped("see `gossip rules list` for all", 12, indent=2) == "see\n  `gossip rules list`\n  for all"


def test_no_break_makes_a_command_of_a_log() -> None:
    """A file may be named so that one would come to begin a line."""
    assert wrapped("some name ::error::x y", 10) == "some name ::error::x\ny"
