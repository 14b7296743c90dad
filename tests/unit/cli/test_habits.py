"""Command lines of gitleaks, trufflehog and detect-secrets."""

from __future__ import annotations

import re
import shlex

import pytest

from gossip.flows.cli.habits import translated
from gossip.flows.scan.options import ScanOptions
from gossip.flows.scan.summary import can_be_repeated
from gossip.schemas.errors import MisuseError
from tests.support.cli import ROOT
from tests.support.shells import accepts

PAGE = (ROOT / "docs/start/from-other-scanners.md").read_text()
DOCUMENTED = re.findall(r"(?m)^\| `(?:gitleaks|trufflehog|detect-secrets) (.*?)` \| `gossip (.*?)` \|$", PAGE)


@pytest.mark.parametrize(
    ("theirs", "ours"),
    [
        *DOCUMENTED,
        ("detect -s=app --redact=20 --no-banner -l debug --exit-code 1", "scan app"),
        ("detect -vc a.toml -j2", "scan . -v --rules a.toml -j 2"),
        ("detect --pipe --no-git=false", "scan -"),
        ("git --pre-commit --staged --verbose", "scan . --staged --verbose"),
        ("git -f json -r -", "scan . --format json"),
        ("--no-update --json git file://app", "scan app --json"),
        ("filesystem -j a -- -b", "scan a ./-b --no-git --json"),
        ("scan . --redact -f csv -o a.json", "scan . --format csv -o a.json"),
        ("git --max-target-megabytes 0", "scan ."),
        ("git --exclude a --exclude '!a' --exclude a", "scan . --exclude a --exclude '!a' --exclude a"),
        ("scan . --max-decode-depth 0", "scan . --decode off"),
    ],
)
def test_their_words_become_ours(theirs: str, ours: str, capsys: pytest.CaptureFixture[str]) -> None:
    """Those of the manual too; the command that runs is said."""
    assert len(DOCUMENTED) > 10
    assert translated(shlex.split(theirs)) == shlex.split(ours)
    accepts(shlex.split(ours))
    assert capsys.readouterr().err.endswith(f" {ours}\n")


@pytest.mark.parametrize(
    "line", ["", "--json", "scan . -v --json", "scan -- -r", "scan . --ref -s", "baseline check -b a"]
)
def test_our_words_stay(line: str, capsys: pytest.CaptureFixture[str]) -> None:
    """Also where a value or a target looks like an option of theirs."""
    assert (translated(line.split()), capsys.readouterr().err) == (line.split(), "")


@pytest.mark.parametrize(
    ("line", "answer"),
    [
        ("protect", "`gossip scan --staged`"),
        ("git . --only-verified", "--verify checks secrets"),
        ("git --log-opts=a...", "--since BASE"),
        ("git --log-opts=a..b", "--since BASE"),
        ("detect -b old.json", "gossip baseline import"),
        ("detect --exit-code 2", "--exit-zero"),
        ("detect -f sarif -r out.json", " scan . --format sarif > out.json`"),
        ("detect --redact --show-secrets", "exclude each other"),
        ("detect --source", "needs a value"),
        ("git --include-paths a.txt", "--include GLOB"),
        ("s3 --bucket a", "s3://BUCKET"),
    ],
)
def test_what_has_no_counterpart_is_answered(line: str, answer: str) -> None:
    """No other scan is run in its place."""
    with pytest.raises(MisuseError, match=re.escape(answer)):
        translated(line.split())


def test_no_login_is_said(capsys: pytest.CaptureFixture[str]) -> None:
    """Neither in the command that runs, nor in one to paste."""
    urls = ["https://ada:" + "hidden@example.com/a.git", "https://example.com/a.txt?sig=hidden"]
    assert translated(["git", *urls, "--storage-option=key=hidden"])[1:3] == urls
    assert "hidden" not in capsys.readouterr().err
    assert [can_be_repeated(ScanOptions((target,))) for target in (*urls, "-", ".")] == [False, False, False, True]
