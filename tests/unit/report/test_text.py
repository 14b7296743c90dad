"""What people see: blocks, colours, the summary."""

from __future__ import annotations

import io
import json
import os
import re
from pathlib import Path
from typing import Any

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from gossip.connectors.report import Options, Output, open_reporter
from gossip.connectors.report.display import json_utf8, utf8, visible
from gossip.connectors.report.places import location
from gossip.connectors.report.summary import Shown, summary_lines
from gossip.connectors.report.text import TextReporter
from gossip.schemas.summary import Loss, Summary
from tests.unit.report.examples import FINDINGS, LOSSES, Terminal, finding, summary

HIGH_IN_COLOR = (
    b"\x1b[1;31mHIGH    \x1b[0m\x1b[1mexample-token\x1b[0m  Example service token\n"
    b"\x1b[2m  at       \x1b[0mrepo/\\x1b[0m[red].py:3:9\n"
    b"\x1b[2m  secret   \x1b[0mexmp\xe2\x80\xa6 (20 bytes)\n\n"
)


def block(stream: io.BytesIO, options: Options) -> bytes:
    """What one hostile finding looks like on a stream."""
    TextReporter(Output(stream=stream), options).finding(finding(1, path="\x1b[0m[red].py"))
    return stream.getvalue()


@pytest.fixture(autouse=True)
def environment(monkeypatch: pytest.MonkeyPatch) -> None:
    """A terminal that can show colours, whatever the tests run in."""
    monkeypatch.delenv("NO_COLOR", raising=False)
    monkeypatch.setenv("TERM", "xterm-256color")


def test_color() -> None:
    """On a terminal the output is coloured, and the only escapes are ours."""
    assert block(Terminal(), Options()) == HIGH_IN_COLOR


@pytest.mark.parametrize(
    ("stream", "color", "name", "value"),
    [
        (Terminal, None, "NO_COLOR", "1"),
        (Terminal, None, "TERM", "dumb"),
        (Terminal, False, "TERM", "xterm"),
        (io.BytesIO, None, "TERM", "xterm"),
        (io.BytesIO, None, "FORCE_COLOR", "1"),
    ],
)
def test_no_color(
    stream: type[io.BytesIO], color: bool | None, name: str, value: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """No escape is written to what is no terminal, nor where the user or the terminal says no."""
    monkeypatch.setenv(name, value)
    assert b"\x1b" not in block(stream(), Options(color=color))


def test_color_forced(monkeypatch: pytest.MonkeyPatch) -> None:
    """An explicit yes wins over everything."""
    monkeypatch.setenv("NO_COLOR", "1")
    assert block(io.BytesIO(), Options(color=True)) == HIGH_IN_COLOR


def test_debug() -> None:
    """With debug a block has confidence, offsets and ids too."""
    stream = io.BytesIO()
    TextReporter(Output(stream=stream), Options(debug=True)).finding(FINDINGS[0])
    assert stream.getvalue().decode() == (
        "HIGH    example-token  Example service token\n"
        "  at       repo/src/app.py:3:9\n"
        "  role     settings\n"
        "  secret   exmp… (20 bytes)\n"
        "  commit   cdcdcdcdcdcd  Zoë Ünal <zoe@example.org>  2026-03-01T12:00:00+01:00\n"
        "  format   well-formed, which does not mean that it works\n"
        "  score    9 of 10\n"
        "  bytes    40 to 60\n"
        f"  object   {'ab' * 20}\n"
        f"  finding  {1:064x}\n"
        f"  place    {0x101:064x}\n"
        f"  rule     {'ef' * 32}\n\n"
    )


def test_long_line_is_whole() -> None:
    """A path longer than any terminal stays in one line, to be copied."""
    stream = io.BytesIO()
    path = "folder/" * 100 + "a b c"
    TextReporter(Output(stream=stream)).finding(finding(1, path=path))
    assert stream.getvalue().decode().splitlines()[1] == f"  at       repo/{path}:3:9"


@pytest.mark.parametrize(
    ("target", "path", "shown"),
    [("repo/", "a", "repo/a"), (".", "a", "./a"), ("-", "", "-"), ("a.py", "a.py", "a.py"), ("/", "a", "/a")],
)
def test_location(target: str, path: str, shown: str) -> None:
    """Target and path read as one path."""
    stream = io.BytesIO()
    TextReporter(Output(stream=stream)).finding(finding(1, target=target, path=path))
    assert stream.getvalue().decode().splitlines()[1] == f"  at       {shown}:3:9"


def printed(totals: Summary, **shown: Any) -> str:
    """The summary as text."""
    return "".join(f"{line}\n" for line in summary_lines(totals, Shown(**shown)))


def test_summary_complete() -> None:
    """A complete run: what was scanned, found by level, left out."""
    assert printed(summary(FINDINGS, []), levels={"high": 4, "low": 2}) == (
        "Scanned 1,234 files, 5.2 MiB, in 3.2 s, with 411 rules\n"
        "Found 6 secrets: 4 high, 2 low\n"
        "In unreachable Git objects: 1 place; --reachable-only skips these\n"
        "Skipped: binary 12, symlink 3\n"
    )


def test_summary_of_secrets_in_many_places() -> None:
    """Versions of a file hold the same secrets: they are counted once."""
    assert "Found 2 secrets in 6 places: 2 high\n" in printed(summary(FINDINGS, []), levels={"high": 2})


def test_a_secret_is_shown_once_a_file(tmp_path: Path) -> None:
    """However many versions of the file hold it; in another file, it is another thing to be mended."""
    first = FINDINGS[0]
    versions = [first._replace(occurrence_id=f"{number:064}", line=number) for number in (3, 4)]
    moved = first._replace(path="elsewhere.txt")
    reporter = open_reporter(None, str(tmp_path / "a.txt"))
    for each in (*versions, moved, versions[0]):
        reporter.finding(each)
    reporter.close(summary([], []))
    places = [line.split()[1] for line in (tmp_path / "a.txt").read_text().splitlines() if line.startswith("  at ")]
    assert places == [location(versions[0]), location(moved)]


def test_summary_incomplete() -> None:
    """An incomplete run names its losses, without an escape or markup, and says how many it does not name."""
    many = "".join(f"    many/{number:02}: permission denied\n" for number in range(49))
    assert printed(summary([], LOSSES), debug=True) == (
        "Scanned 1,234 files, 5.2 MiB, in 3.2 s, with 411 rules\n"
        "Found no secrets\n"
        "Skipped: binary 12, symlink 3\n"
        "Rejected by gate: allowlist 4, entropy 1,200\n"
        "later\\x1b 1\n"
        "12 files are Git LFS pointers; after git lfs pull, --no-history reads them\n"
        "Incomplete: not scanned, though it should have been\n"
        "  missing-object 1\n"
        f"    {'ab' * 20}\n"
        "  unreadable 51\n"
        "    b\\x1b]0;x\\x07[red]{0}: permission denied\n"
        f"{many}"
        "    and 1 more\n"
    )


def test_summary_of_a_stopped_scan() -> None:
    """It says so in plain words; below a short list it names few losses."""
    stopped = Summary()
    stopped.add_losses([Loss("interrupted", "the run", "by SIGINT"), *(Loss("unreadable", name) for name in "abcd")])
    assert printed(stopped, brief=True).splitlines()[1:] == [
        "Stopped before the places of findings were known",
        "Incomplete: not scanned, though it should have been",
        "  unreadable 4",
        "    a",
        "    b",
        "    and 2 more (--all)",
        "Incomplete: the scan was stopped",
    ]


@given(st.text(st.characters()))
def test_visible(text: str) -> None:
    """Whatever the text, what is shown is one line of harmless UTF-8; harmless text is shown as it is."""
    assume("::" not in text and "##" not in text)
    shown = visible(text)
    assert len(shown.encode().decode().splitlines()) <= 1
    assert shown == visible(shown)
    assert shown == text or any(not char.isprintable() for char in text)


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("::stop-commands::x", r":\x3astop-commands::x"),
        (" \t::Error::x", r" \t:\x3aError::x"),
        ("a\n::error::x", r"a\n:\x3aerror::x"),
        ("a ##[add-mask]b", r"a ##\x5badd-mask]b"),
        ("##vso[task.setvariable variable=A]b", r"##vso\x5btask.setvariable variable=A]b"),
        ("##teamcity[buildStop]", r"##teamcity\x5bbuildStop]"),
        ("a::b", "a::b"),
        ("::1", "::1"),
        ("## [a](b)", "## [a](b)"),
    ],
)
def test_commands_of_logs(text: str, shown: str) -> None:
    """No name is a command to the CI system in whose log it is shown. JSON keeps its value."""
    assert visible(text) == shown == visible(shown)
    raw = json_utf8([text])
    assert json.loads(raw) == [text]
    assert re.search(rb"##\w*\[", raw) is None


@given(st.binary())
def test_visible_bytes(name: bytes) -> None:
    r"""A file name that is not UTF-8 shows its bytes as `\xNN`, as Findings do."""
    assert visible(os.fsdecode(name), keep="".join(map(chr, range(0x80)))) == visible(
        name.decode("utf-8", "backslashreplace"), keep="".join(map(chr, range(0x80)))
    )


@given(st.text(st.characters(exclude_categories=["Cs"])))
def test_json_text_survives(text: str) -> None:
    """JSON gives every text back that is text, and fills one line for every reader of lines."""
    raw = json_utf8([text])
    assert json.loads(raw) == [text]
    assert len(raw.decode().splitlines()) == 1
    assert utf8(text) == text.encode()
