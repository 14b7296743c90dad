"""What people decided about a secret holds, whatever becomes of the rule that found it."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

import pytest

from tests.support.cli import TOKEN_RULES, Ran, gossip, scan
from tests.support.hooks import commit, git, secret

if TYPE_CHECKING:
    from pathlib import Path

GENERIC = TOKEN_RULES.replace('id = "token"', 'id = "generic-token"\ntags = ["generic"]')
CHANGES = {
    "same": (TOKEN_RULES, TOKEN_RULES),
    "definition": (TOKEN_RULES, TOKEN_RULES.replace("[0-9]{6}", "[0-9]{1,9}")),
    "confidence": (TOKEN_RULES, TOKEN_RULES.replace("confidence = 8", "confidence = 5")),
    "name": (TOKEN_RULES, TOKEN_RULES.replace('id = "token"', 'id = "acme-token"\nformerly = ["token"]')),
    "provider": (GENERIC, GENERIC + TOKEN_RULES),
    "less text": (TOKEN_RULES, TOKEN_RULES.replace("GSPTOKEN[0-9]{6}Q", "GSPTOKEN([0-9]{6}Q)")),
    "more text": (TOKEN_RULES, TOKEN_RULES.replace("GSPTOKEN[0-9]{6}Q", "= GSPTOKEN[0-9]{6}Q")),
    "provider, more text": (GENERIC, GENERIC + TOKEN_RULES.replace("GSPTOKEN[0-9]{6}Q", "= GSPTOKEN[0-9]{6}Q")),
}
"""Rules before and after."""


DECIDED, OPEN = 1, 2
"""Numbers of the secrets."""


class Work:
    """A repository with two secrets, a state and rules."""

    def __init__(self, folder: Path, rules: str) -> None:
        folder.mkdir(exist_ok=True)
        self.folder = folder
        self.rules = folder / "rules.toml"
        self.rules.write_text(rules)
        self.repository = folder / "app"
        git(folder, "init", "-q", str(self.repository))
        self.edit("")

    def edit(self, text: str) -> None:
        """Commit both files with another text around their secrets."""
        for number in (DECIDED, OPEN):
            commit(self.repository, f"{number}.txt", f"{text}\n{secret(number)}")

    def scan(self, *more: str) -> Ran:
        """A scan that remembers."""
        given = ("--state", str(self.folder / "state"), "--rules", str(self.rules))
        return scan(str(self.repository), *given, *more)

    def findings(self, *more: str) -> dict[str, dict[str, Any]]:
        """What `gossip findings` lists, by path."""
        ran = gossip("findings", "--state", str(self.folder / "state"), "-f", "jsonl", *more)
        return {record["occurrences"][0]["path"]: record for record in ran.records}


@pytest.mark.parametrize("change", CHANGES)
def test_a_decision_outlives_the_rule(change: str, tmp_path: Path) -> None:
    """The secret is neither news nor open again, and so is the other one, even at a new place."""
    before, after = CHANGES[change]
    work = Work(tmp_path, before)
    assert {found["path"] for found in work.scan().findings} == {"1.txt", "2.txt"}
    first = work.findings()
    name = first["1.txt"]["finding_id"]
    assert gossip("findings", "false", name, "--reason", "a test", "--state", str(tmp_path / "state")).code == 0
    work.rules.write_text(after)
    assert (work.scan().findings, work.scan("--decode", "off").findings) == ([], [])
    assert list(work.findings()) == ["2.txt"]
    now = work.findings("--status", "open", "--status", "false")
    assert [now[path]["status"] for path in ("1.txt", "2.txt")] == ["false", "open"]
    same = "text" not in change, "provider" not in change
    kept = ("introduced", "first_seen", *["secret_hash"][: same[0]], *["finding_id"][: all(same)])
    assert [[now[path][key] for key in kept] for path in first] == [
        [old[key] for key in kept] for old in first.values()
    ]
    shown = gossip("findings", "show", name[:12], "--state", str(tmp_path / "state")).out.decode()
    assert "false since" in shown
    other = "" if all(same) else f"  found as   token  {now['1.txt']['finding_id'][:12]}  false, present\n"
    if same == (True, False):  # the same value is one secret, which is shown under today's rule
        assert f"  finding    {now['1.txt']['finding_id']}\n" in shown
        other = f"  found as   {first['1.txt']['rule_id']}  {name[:12]}  false, retracted\n"
    assert other in shown
    assert ("found as" in shown) is bool(other)
    assert list(work.findings("--rule", "token")) == ["2.txt"]
    work.edit("more")
    ran = work.scan()
    assert (ran.findings, ran.summary["notes"]) == ([], {"known": 1, "settled": 1})


def test_decisions_become_a_baseline(tmp_path: Path) -> None:
    """For those who scan without the state, and have another key; an acceptance that ends is none for them."""
    work = Work(tmp_path, TOKEN_RULES)
    work.scan()
    state, given = str(tmp_path / "state"), (str(work.repository), "--rules", str(work.rules))
    ids = {path: record["finding_id"] for path, record in work.findings().items()}
    assert gossip("findings", "false", ids["1.txt"], "--reason", "a test", "--state", state).code == 0
    more = ("--reason", "soon", "--until", "2999-01-01", "--state", state)
    assert gossip("findings", "accept", ids["2.txt"], *more).code == 0
    report, known = tmp_path / "decided.jsonl", tmp_path / "known"
    gossip("findings", "--state", state, "--status", "false", "--status", "accepted", "-o", str(report))
    for key in ((), ("--tenant-key-file", str(tmp_path / "state" / "tenant.key"))):
        ran = gossip("baseline", "import", str(report), *given, *key, "-b", str(known))
        assert (ran.code, ran.error_lines) == (1, [f"gossip: {known}: imported entries: 1 of 2; added secrets: 1"])
        assert ran.out.decode().endswith("2.txt:2 token: it was accepted until a date, and a baseline has no end\n")
        assert [line.split("\t")[1:] for line in known.read_text().splitlines()[1:]] == [["token", "1.txt", "a test"]]
        assert {found["path"] for found in scan(*given, *key, "--baseline", str(known)).findings} == {"2.txt"}
        known.unlink()


@pytest.mark.parametrize("form", ["json", "jsonl"])
def test_a_report_becomes_a_baseline(form: str, tmp_path: Path) -> None:
    """All that it names is known."""
    work = Work(tmp_path, TOKEN_RULES)
    given, report, known = (str(work.repository), "--rules", str(work.rules)), tmp_path / form, tmp_path / "known"
    report.write_bytes(gossip("scan", *given, "-f", form).out)
    ran = gossip("baseline", "import", str(report), *given, "-b", str(known))
    assert (ran.code, ran.error_lines) == (0, [f"gossip: {known}: imported entries: 2 of 2; added secrets: 2"])
    assert scan(*given, "--baseline", str(known)).findings == []


def test_alerts_outlive_a_new_name(tmp_path: Path) -> None:
    """What GitHub and GitLab know an alert by is the same, or they would close it and open another one."""
    seen = []
    for rules in CHANGES["name"]:
        work = Work(tmp_path / str(len(seen)), rules)
        given = ("scan", ".", "--rules", str(work.rules))
        results = json.loads(gossip(*given, "-f", "sarif", cwd=work.repository).out)["runs"][0]["results"]
        alerts = json.loads(gossip(*given, "-f", "gitlab", cwd=work.repository).out)["vulnerabilities"]
        places = [one["locations"][0]["physicalLocation"]["artifactLocation"]["uri"] for one in results]
        hashes = [one["partialFingerprints"]["primaryLocationLineHash"] for one in results]
        github = list(zip(places, [one["ruleId"] for one in results], hashes, strict=True))
        gitlab = [(one["id"], one["identifiers"][0]["value"], one["tracking"]) for one in alerts]
        seen.append((github, gitlab))
    assert len(seen[0][0]) == len(seen[0][1]) == 2
    assert seen[0] == seen[1]
