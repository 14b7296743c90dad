"""What a scan with a state calls new, and when a secret that was marked as fixed is open again."""

from __future__ import annotations

import time
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

import pytest

from gossip.connectors.lake.location import location
from gossip.connectors.lake.triage import record_verdicts
from gossip.schemas.triage import Verdict
from tests.support import realgit
from tests.support.provider import LIVE, REVOKED, Desk, Provider, desk, lines_of, provider, tokens
from tests.support.realgit import git

if TYPE_CHECKING:
    from tests.support.cli import Ran

__all__ = ["desk", "provider"]  # fixtures
A, B, C, D, E = (lines_of([token]) for token in tokens(5))
ACCEPTED = "the provider still accepts it"


def commit(desk: Desk, *, old: bool = False, **files: str) -> str:
    """Commit files, now or long ago. An empty text deletes the file."""
    git(desk.tree, "init", "-q")
    for name, text in files.items():
        (desk.tree / name).write_text(text) if text else (desk.tree / name).unlink()
    git(desk.tree, "add", "-A")
    with pytest.MonkeyPatch.context() as patch:
        for who in () if old else ("AUTHOR", "COMMITTER"):
            patch.setitem(realgit.ENVIRONMENT, f"GIT_{who}_DATE", f"{int(time.time()) + 1} +0000")
        git(desk.tree, "commit", "-qm", "Change")
    return git(desk.tree, "rev-parse", "HEAD").decode().strip()


def told(ran: Ran, *names: str) -> list[tuple[Any, ...]]:
    """Some fields of the reported findings, which must agree with the exit code."""
    assert ran.code == bool(ran.findings), ran.err
    return sorted(tuple(one.get(name) for name in names) for one in ran.findings)


def decide(desk: Desk, verb: str, found: Ran, *more: str) -> Ran:
    """Decide on all findings of a scan."""
    ran = desk.run("findings", verb, *(one["finding_id"] for one in found.findings), "--state", desk.state, *more)
    assert ran.code == 0, ran.err
    return ran


def test_a_known_secret_is_no_news(desk: Desk) -> None:
    """The oldest commit is first. An edit is stored and not reported, unless the secret was opened again."""
    one, two = commit(desk, old=True, a=A), commit(desk, old=True, a=A + "x\n")
    found = desk.scan()
    assert told(found, "first_occurrence", "backfill", "commit") == [(False, True, two), (True, True, one)]
    commit(desk, a=A + "y\n")
    ran = desk.scan()
    assert (told(ran), ran.summary["notes"], desk.rows("SELECT places FROM secrets")) == ([], {"known": 1}, [(3,)])
    decide(desk, "reopen", found)
    commit(desk, a=A + "z\n")
    assert told(desk.scan(), "first_occurrence", "backfill") == [(True, False)]


def test_first_push_and_a_push_beside_new_rules_are_no_backfill(desk: Desk) -> None:
    """Only what the new rule finds in old commits is one."""
    rule = "[[rules]]\nid = '{0}'\nregex = '{0}_[a-z]{{9}}'\n"
    rules = desk.root / "rules.toml"
    rules.write_text(rule.format("acme"))
    git(desk.tree, "init", "-q")
    desk.scan("--rules", rules)
    commit(desk, old=True, a="acme_qhwjzkxpv\n", b="zeta_mnbqwrtzk\n")
    assert told(desk.scan("--rules", rules), "path", "backfill") == [("a", False)]
    rules.write_text(rule.format("acme") + rule.format("zeta"))
    commit(desk, old=True, c="acme_plkwqzhdn\n")
    commit(desk, d="zeta_hgwqpxzmv\n")
    assert told(desk.scan("--rules", rules), "path", "backfill") == [("b", True), ("c", False), ("d", False)]


def test_fixed_and_committed_again(desk: Desk) -> None:
    """A revert, a copy and a new line reopen it once. Edits, renames and rescans do not, and it can be fixed again."""
    commit(desk, old=True, a=A, b=B, c=C, d=D, e=E)
    commit(desk, old=True, a="", b="nothing\n")
    decide(desk, "fix", desk.scan())
    commit(desk, d=D + "edited\n", e="", renamed=E + "edited\n")
    assert told(desk.scan("--decode", "off")) == []
    reason = f"it was committed again in {commit(desk, a=A, b='new ' + B, copy=C)[:12]}"
    commit(desk, b="newer " + B)
    again = desk.scan("--decode", "off")
    assert told(again, "path", "first_occurrence", "backfill", "reopened") == [(x, True, False, reason) for x in "abc"]
    statuses = "SELECT status, reopened FROM secrets ORDER BY first_path"
    assert desk.rows(statuses) == [("open", reason)] * 3 + [("fixed", None)] * 2
    commit(desk, another=A + "more\n")
    assert told(desk.scan("--decode", "off")) == []
    decide(desk, "fix", again)
    commit(desk, a=A + "edited\n")
    assert (told(desk.scan()), desk.rows(statuses)) == ([], [("fixed", None)] * 5)
    assert desk.run("lake", "verify", desk.state).code == 0


def test_fixed_in_a_folder(desk: Desk, provider: Provider) -> None:
    """A fixed secret whose file is gone fails no verification, and is open again when it comes back."""
    provider.reply = lambda _heard: REVOKED
    decide(desk, "fix", desk.scan(a=A, b=B))
    assert told(desk.scan("--verify", *provider.all, a="nothing", b=B + "edited")) == []
    assert told(desk.scan(a=A), "path", "reopened") == [("a", "it was put into a file again")]


def test_fixed_but_live(desk: Desk, provider: Provider) -> None:
    """The provider is asked anew after each `fix`, until it refuses the secret."""
    provider.reply = lambda _heard: LIVE
    found = desk.scan("--verify", *provider.all, a=A)
    assert b"was live when it was last verified" in decide(desk, "fix", found).err
    assert desk.verify(*provider.all).code == 1
    listed = desk.run("findings", "--live", "--state", desk.state)
    assert (listed.code, [(one["status"], one["reopened"]) for one in listed.records]) == (1, [("open", ACCEPTED)])
    for words in (("show", found.findings[0]["finding_id"]), ("-f", "table")):
        assert ACCEPTED.encode() in desk.run("findings", *words, "--state", desk.state).out
    decide(desk, "fix", found)
    ran = desk.scan("--verify", *provider.all)
    assert told(ran, "first_occurrence", "reopened", "live") == [(True, ACCEPTED, "live")]
    provider.reply = lambda _heard: REVOKED
    decide(desk, "fix", found)
    assert [desk.verify("--again", *provider.all).code for _ in range(2)] == [0, 0]
    assert (list(provider.tokens.values()), desk.rows("SELECT status FROM secrets")) == ([4], [("fixed",)])


@pytest.mark.parametrize(
    ("before", "during", "after"), [("open", "fixed", "open"), ("fixed", "false", "false"), ("fixed", "fixed", "open")]
)
def test_a_decision_during_a_verification(desk, provider, before, during, after):
    """The run reports a secret as open again exactly if the lake says so."""
    name = desk.scan(a=A).findings[0]["finding_id"]

    def record(status):
        return record_verdicts(location(str(desk.state / "lake")), [Verdict(name, status, "Ann", datetime.now(UTC))])

    def reported():
        return [line for line in desk.verify("--again", *provider.all).error_lines if "open again" in line]

    record(before)
    provider.reply = lambda _heard: record(during) and LIVE
    line = f"Finding {name[:12]} was marked as fixed and is open again: {ACCEPTED}."
    assert (reported(), desk.rows("SELECT status FROM secrets")) == ([line] if after == "open" else [], [(after,)])
    provider.reply = lambda _heard: LIVE
    assert reported() == []
