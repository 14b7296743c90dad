"""What somebody at a terminal sees of a scan, and that the commands which it prints can be pasted."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.cli import ROOT, gossip, scan
from tests.support.console import steady
from tests.support.terminal import on_terminal

LIST = [
    "HIGH GitLab access token in files, added ~ by Ada Example",
    "ci.yaml:3 settings, gitlab-pat",
    "ci: ********",
    "base64-encoded",
    "",
    "HIGH AWS access key id in files, added ~ by Bob Example",
    "upload.py:3 aws-access-key-id",
    'KEY_ID = "AKIA****************"',
    "",
    "HIGH GitLab access token only in history, added ~ by Ada Example",
    "app.ini:2 settings, gitlab-pat",
    "token = glpa**********************",
    "git show ~:app.ini",
]
GIT = "git -c user.name=Eve -c user.email=eve@example.com"


def token(number: int) -> str:
    """A line with a made-up token."""
    return f"token = glpat-{'Zt5mB7cWx2KqJ9vLs'}{number:03}\n"


def plain(lines: list[str]) -> list[str]:
    """The lines without padding, ages and hashes."""
    return [" ".join(steady(line).split()) for line in lines]


@pytest.fixture
def demo(tmp_path: Path) -> Path:
    """The repository of README."""
    subprocess.run(["sh", ROOT / "docs/start/demo.sh", tmp_path / "demo"], check=True)
    return tmp_path / "demo"


def test_the_list(demo: Path) -> None:
    """Newest first, with whether the files hold it; the last line shows all detail. Nothing is written."""
    before = sorted(demo.parent.rglob("*"))
    seen = on_terminal("gossip scan .", demo, 90)
    assert (seen.code, plain(seen.lines)) == (
        1,
        [
            *LIST,
            "",
            "Found 3 secrets: 3 high",
            "Still in the files: 2; only in history: 1",
            "Next: revoke the real secrets. To see the details of each one, run:",
            "gossip scan . -v",
        ],
    )
    assert on_terminal(seen.lines[len(LIST) - 1], demo, GIT_PAGER="cat").lines[0] == "server = git.example.org"
    detail = on_terminal(seen.lines[-1], demo)
    assert (detail.text.count("  commit   "), [line for line in detail.lines if len(line) > 80]) == (3, [])
    assert sorted(demo.parent.rglob("*")) == before


def test_the_place_is_todays(demo: Path) -> None:
    """After an edit and a new name; who and when stay those of the first commit, in a scan and in a state's list."""
    later = f"(echo; cat upload.py) >a && mv a upload.py && {GIT} commit -qam a --date 2026-07-01T10:00Z"
    on_terminal(f"{later} && git mv upload.py z.py && {GIT} commit -qm z --date 2026-07-02T10:00Z", demo)
    for line in ("gossip scan . --state ../state", "gossip findings --state ../state"):
        title, place, source = plain(on_terminal(line, demo, 120).text.split("\n\n")[1].splitlines())
        assert (title, place.split()[0], source) == (LIST[5], "z.py:4", LIST[7])


def test_a_secret_in_a_message_is_in_history(demo: Path) -> None:
    """Also for a state, which records no presence of messages."""
    on_terminal(f'{GIT} commit -q --allow-empty -m "$TEXT" --date 2026-07-01T10:00Z', demo, TEXT=token(1))
    for line in ("gossip scan", "gossip scan --state ../state", "gossip findings --state ../state"):
        (block,) = (one for one in on_terminal(line, demo).text.split("\n\n") if "<commit message>" in one)
        title, _, source, show = plain(block.splitlines())
        assert (title, source, show) == (
            "HIGH GitLab access token only in history, added ~ by Eve",
            LIST[11],
            "git show -s ~",
        )


def test_what_was_not_looked_at_is_not_called_gone(demo: Path) -> None:
    """A scan of one branch has not seen HEAD; a remembered one has seen it earlier."""
    state = ("--state", str(demo.parent / "state"))
    ids = {one["finding_id"] for one in gossip("scan", ".", *state, cwd=demo).findings}
    for decision in ("accept", "reopen"):  # so that the next place of a secret is reported
        assert gossip("findings", decision, *ids, "--reason", "a test", *state).code == 0
    on_terminal(f"git switch -qc side && echo >>upload.py && {GIT} commit -qam a && git switch -q -", demo)
    assert "only in history" not in on_terminal("gossip scan . --branch side", demo, 120).text
    (row,) = [line for line in on_terminal("gossip scan . --state ../state", demo, 120).lines if "AWS" in line]
    assert "in files" in row


@pytest.mark.parametrize("name", ["it's $(my) app", "two\nlines\x1b[2J"])
def test_many_secrets(tmp_path: Path, name: str) -> None:
    """A screen of them is shown. The last line makes a page of all under the same options, and replaces no file."""
    (tmp_path / name).mkdir()
    for number in range(25):
        (tmp_path / name / str(number)).write_text(token(number))
    (tmp_path / "report.html").write_text("mine")
    seen = on_terminal('gossip scan "$NAME" --exit-zero', tmp_path, NAME=name)
    assert (seen.text.count("HIGH"), seen.lines[44], "\x1b[2J" in seen.raw) == (11, "and 14 more", False)
    pasted = on_terminal(seen.lines[-1], tmp_path)
    assert (pasted.code, pasted.lines[-1]) == (0, "Next: open report-2.html in a browser")
    assert "<title>25 secrets" in (tmp_path / "report-2.html").read_text()
    assert (tmp_path / "report.html").read_text() == "mine"
    assert gossip("scan", name, "--all", cwd=tmp_path).out.count(b"HIGH") == 25


def test_a_flood_hides_nothing(tmp_path: Path) -> None:
    """Rows are folded before the list is cut to a screen."""
    (tmp_path / "a").write_text("".join(map(token, range(25))))
    (tmp_path / "b").write_text(token(25))
    assert plain(on_terminal("gossip scan", tmp_path).lines)[:-2] == [
        *("HIGH GitLab access token", "a:1 gitlab-pat", LIST[11], "one of 25 values on lines 1-25; -v shows each", ""),
        *("HIGH GitLab access token", "b:1 gitlab-pat", LIST[11], ""),
        "Found 26 secrets: 26 high",
    ]


def test_long_paths_fit_the_terminal(demo: Path) -> None:
    """In the list and in the summary, which names the versions of a skipped file once."""
    folder = demo.joinpath(*["a-long-name-of-a-folder"] * 5)
    folder.mkdir(parents=True)
    (folder / "a.ini").write_text(token(1))
    for version in (b"\0\1\2\3" * 99, b"\0\3\2\1" * 99):
        (folder / "b.bin").write_bytes(version)
        on_terminal(f"git add . && {GIT} commit -qm more", demo)
    seen = on_terminal("gossip scan", demo)
    joined = "".join(seen.text.split())
    assert [joined.count(f"{folder.relative_to(demo)}/{name}") for name in ("a.ini:1", "b.bin")] == [1, 1]
    assert max(map(len, seen.lines)) == 80


def test_commands_name_a_gossip_that_is_not_on_the_path(demo: Path) -> None:
    """As that of an environment which nobody has activated."""
    seen = on_terminal('PATH=/nowhere "$G" scan .', demo, G=str(Path(sys.executable).with_name("gossip")))
    assert on_terminal(f"PATH=/nowhere {seen.lines[-1]}", demo).code == 1


def test_the_state_of_the_environment(demo: Path) -> None:
    """From a scan to a verdict by pasting last lines; scan, list, page and SQL count the same."""
    home = {"HOME": str(demo.parent), "GOSSIP_STATE": "~/state"}
    seen = on_terminal("gossip scan .", demo, 300, **home)
    assert f"State: {demo.parent}/state, from GOSSIP_STATE; --no-state scans without it" in seen.lines
    listed = on_terminal(seen.lines[-1], demo.parent, **home)
    assert (listed.lines[0], listed.lines[2].split()[0], listed.lines[-3]) == ("demo", "ci.yaml:3", "3 secrets: 3 high")
    shown = on_terminal(listed.lines[-1], demo, **home)
    assert on_terminal(shown.lines[-1].removeprefix("  then"), demo, **home).lines == [
        "gossip: marked 1 finding as fixed"
    ]
    asked = on_terminal("gossip query \"SELECT count(*) n FROM findings WHERE status = 'open'\" | cat", demo, **home)
    assert json.loads(asked.text) == {"n": 2}
    assert on_terminal("gossip report -o ../a.html && gossip status && gossip lake verify", demo, **home).code == 0
    assert "<title>2 open secrets" in (demo.parent / "a.html").read_text()
    assert on_terminal("gossip scan .", demo, **home).lines[:2] == [
        "Found no new secrets",
        "Still open from earlier scans: 2 secrets",
    ]
    wide = on_terminal("gossip query 'SELECT rule_id, finding_id FROM findings ORDER BY 1'", demo, **home)
    assert wide.lines[0] == "rule_id     aws-access-key-id"


@pytest.mark.parametrize(
    ("words", "code"), [(". --no-state", 1), ("--staged", 0), ("--since @~", 1), ("- <ci.yaml", 1)]
)
def test_scans_that_remember_nothing(demo: Path, words: str, code: int) -> None:
    """The variable does not get into their way."""
    state = demo.parent / "state"
    assert (on_terminal(f"gossip scan {words}", demo, GOSSIP_STATE=str(state)).code, state.exists()) == (code, False)


def test_targets_of_a_state_have_distinct_names(tmp_path: Path) -> None:
    """A dot never stays, and a relative name only for the first folder that had it."""
    state = str(tmp_path / "state")
    scans = [("a/app", "."), ("b/app", "./"), ("c", "app"), ("d", "app"), ("c", "app")]
    for number, (folder, name) in enumerate(scans):
        (tmp_path / folder / name).mkdir(parents=True, exist_ok=True)
        (tmp_path / folder / name / str(number)).write_text(token(number))
        scan(name, "--state", state, cwd=tmp_path / folder)
    names = [record["target"] for record in gossip("findings", "--state", state).records]
    assert names == [f"{tmp_path}/a/app", f"{tmp_path}/b/app", "app", f"{tmp_path}/d/app", "app"]
    again = gossip("scan", ".", "--state", state, cwd=tmp_path / "c/app")
    assert (again.code, again.error_lines[2]) == (
        0,
        "Still open from earlier scans: 2 secrets in this target, and 3 in others",
    )


def test_files_of_a_repository_silence_nothing(demo: Path) -> None:
    """Each is named with the command that uses it, and that works from another folder."""
    (demo / ".gitleaks.toml").write_text("[[rules]]\nid = 'none'\nregex = 'NO[0-9]{9}'\n")
    (demo / ".gitleaksignore").write_text("upload.py:aws-access-token:3\n")
    seen = on_terminal("gossip scan demo", demo.parent)
    assert "Found 3 secrets: 3 high" in seen.lines
    assert seen.lines[-6:-2] == [
        "Not used: .gitleaks.toml. If you trust it, scan with its rules:",
        "  gossip scan demo --rules demo/.gitleaks.toml",
        "Not used: .gitleaksignore. If you trust it, convert it to a baseline:",
        "  gossip baseline import demo/.gitleaksignore demo -b demo/.gossip-baseline",
    ]
    assert [on_terminal(seen.lines[at], demo.parent).code for at in (-5, -3)] == [0, 0]
    again = on_terminal("gossip scan demo", demo.parent)
    assert "Found 3 secrets: 3 high" in again.lines
    assert "Found 2 secrets: 2 high" in on_terminal(again.lines[-3], demo.parent).lines


def test_comments_are_named_and_can_be_disobeyed(tmp_path: Path) -> None:
    """Also by a state that has seen the file while they were obeyed."""
    (tmp_path / "a").write_text(token(1).replace("\n", " # gitleaks:allow\n"))
    ran = gossip("scan", "a", "--state", "state", cwd=tmp_path)
    assert (ran.code, ran.error_lines[-1]) == (0, "Allow comments let something pass; --no-allow-comments reports it")
    strict = scan("a", "--state", "state", "--no-allow-comments", cwd=tmp_path)
    assert [found["rule_id"] for found in strict.findings] == ["gitlab-pat"]


def test_a_habit_of_gitleaks(demo: Path) -> None:
    """`--no-git` reads all files on disk, ignored ones too, and no history."""
    (demo / ".gitignore").write_text(".env\n")
    (demo / ".env").write_text(token(1))
    ran = gossip("detect", "--no-git", "--redact", "--report-format", "json", "--report-path", "../a.json", cwd=demo)
    report = json.loads((demo.parent / "a.json").read_text())
    assert (ran.code, ran.out, report["summary"]["notes"]) == (1, b"", {})
    assert [found["path"] for found in report["findings"]] == [".env", "ci.yaml", "upload.py"]


def test_compiling_shows_that_it_lives(tmp_path: Path) -> None:
    """The line counts, and is gone afterwards."""
    code = "import time; from gossip.flows.process.stdio import say_compiling\nwith say_compiling(): time.sleep(2)"
    seen = on_terminal('python -c "$CODE"', tmp_path, CODE=code)
    assert ("\rCompiling the rules, once for all later scans: " in seen.raw, seen.text) == (True, "")
