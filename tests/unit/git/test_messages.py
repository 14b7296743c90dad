"""Secrets in the messages and author fields of commits and tags."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from gossip.connectors.git.modes import messages
from gossip.connectors.git.source import GitSource
from gossip.engine.incremental.head import presence
from gossip.flows.run.scan import Scan
from gossip.operators.authors import without_secrets
from gossip.schemas.protocols import Document, Seen
from gossip.schemas.summary import Loss
from gossip.schemas.units import Target
from tests.support.realgit import git, needs_git
from tests.unit.git.scans import commit, config_for, found, run, started, token

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = needs_git

ADA = "Ada <ada@example.com> 1700000000 +0000"
SIGNATURE = f"-----BEGIN PGP SIGNATURE-----\n\nAAAA/{token(99)}/AAAA\n=AbCd\n-----END PGP SIGNATURE-----\n"


def written(repo: Path, kind: str, data: bytes, ref: str) -> str:
    """Store an object as it is under a ref, and return its id."""
    name = git(repo, "hash-object", "-w", "--literally", "-t", kind, "--stdin", data=data).decode().strip()
    git(repo, "update-ref", ref, name)
    return name


def header(repo: Path) -> str:
    """The usual fields of a commit."""
    return f"tree {git(repo, 'rev-parse', 'HEAD^{tree}').decode()}author {ADA}\ncommitter {ADA}\n"


def folded(field: str, value: str) -> str:
    """A header field with a value of several lines."""
    return f"{field} " + value.rstrip("\n").replace("\n", "\n ") + "\n"


@pytest.mark.parametrize("form", ["loose", "packed", "sha256"])
def test_messages_of_a_history(tmp_path: Path, form: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each part is found at its place. An amended commit and a deleted tag are unreachable."""
    monkeypatch.setattr(messages, "MESSAGES_PER_UNIT", 3)
    repo = started(tmp_path, *(["--object-format=sha256"] if form == "sha256" else []))
    first = commit(repo, f"Deploy\n\nUse {token(1)} for now")
    git(repo, "tag", "-a", "v1", "-m", f"Release with {token(2)}")
    git(repo, "tag", "-a", "v2", "-m", token(3))
    second = commit(repo, "Work", f"--author=Bo <{token(4)}@example.com>")
    amended = commit(repo, token(5))
    commit(repo, "Reworded", "--amend")
    git(repo, "notes", "add", "-m", token(6), first)
    if form == "packed":
        git(repo, "repack", "-adq")
    git(repo, "tag", "-d", "v2")
    findings, summary = run(config_for(repo))
    assert [(x.secret, x.path, x.line, x.column, x.commit, x.email, x.unreachable) for x in findings[:5]] == [
        (token(1), "<commit message>", 3, 5, first, "ada@example.com", False),
        (token(2), "<tag v1 message>", 1, 14, first, "ada@example.com", False),
        (token(3), "<tag v2 message>", 1, 1, first, "ada@example.com", True),
        (token(4), "<commit author>", 1, 5, second, "[redacted]@example.com", False),
        (token(5), "<commit message>", 1, 1, amended, "ada@example.com", True),
    ]
    assert (findings[5].secret, len(findings), summary.status) == (token(6), 6, "complete")
    assert [secret for secret, _ in found(repo, reachable_only=True)] == [token(n) for n in (1, 2, 4, 6)]
    assert [secret for secret, _ in found(repo, refs=["main"])] == [token(1), token(4)]
    assert found(repo, messages=False) == [(token(6), first)]
    source = GitSource(Target("git", str(repo), "repo"))
    for one in findings:
        (again,) = source.reopen(one.path.encode(), one.object_id)
        assert isinstance(again, Document)
        assert b"".join(again.chunks)[one.start : one.end].decode() == one.secret


def test_ranges_and_pushes(tmp_path: Path) -> None:
    """Only the new commits and their tags are scanned."""
    repo = started(tmp_path)
    old = commit(repo, token(1))
    git(repo, "tag", "-a", "old", "-m", token(2))
    new = commit(repo, token(3))
    git(repo, "tag", "-a", "new", "-m", token(4))
    expected = [(token(3), "<commit message>"), (token(4), "<tag new message>")]
    assert found(repo, mode="since", since=old) == expected
    assert found(repo, mode="since", since=old, all_refs=True) == expected
    assert found(repo, mode="since", since=old, messages=False) == found(repo, mode="staged") == []

    def pushed(tips: str, most: int = 1000) -> tuple[list[tuple[str | None, str]], list[Loss]]:
        options = {"tips": tips, "hidden": old, "objects_max": "1", "bytes_max": str(most)}
        target = Target("pushed", str(repo), "repo", tuple(options.items()))
        findings, summary = run(replace(config_for(repo), targets=(target,)))
        return [(one.secret, one.path) for one in findings], summary.losses_named

    assert pushed(f"{new}=main refs/tags/new=new") == (expected, [])
    assert pushed("refs/tags/old=old") == ([(token(2), "<tag old message>")], [])
    assert pushed(f"{new}=main", 0) == (
        [],
        [Loss("push-limit", "the push", "commit messages: over the limit of bytes")],
    )


def test_signatures_are_left_out_and_merged_tags_are_not(tmp_path: Path) -> None:
    """Nor does a NUL hide the rest of a message."""
    repo = started(tmp_path)
    tag = f"object {commit(repo, 'x')}\ntype commit\ntag v1\ntagger {token(1)} <a@b> 1 +0000\n\n{token(2)}\n{SIGNATURE}"
    written(repo, "tag", tag.encode(), "refs/tags/v1")
    signed = header(repo) + folded("gpgsig", SIGNATURE)
    written(repo, "commit", f"{signed}\nPK\3\4\0 {token(3)}".encode(), "refs/heads/signed")
    written(repo, "commit", f"{signed}{folded('mergetag', tag)}\nMerge\n".encode(), "refs/heads/merged")
    written(repo, "commit", header(repo).replace("committer Ada", f"committer {token(4)}").encode(), "refs/heads/bare")
    assert found(repo) == [
        (token(1), "<commit mergetag>"),
        (token(1), "<tag v1 tagger>"),
        (token(2), "<commit mergetag>"),
        (token(2), "<tag v1 message>"),
        (token(3), "<commit message>"),
        (token(4), "<commit committer>"),
    ]


@pytest.mark.parametrize("before", ["", folded("gpgsig", SIGNATURE)], ids=["unsigned", "as JGit signs"])
def test_the_encoding_of_a_commit(tmp_path: Path, before: str) -> None:
    """Rules see the message as UTF-8."""
    repo = started(tmp_path)
    data = f"{header(repo)}{before}encoding windows-1251\n\nпароль 1234567\n".encode("cp1251")  # noqa: RUF001
    written(repo, "commit", data, "refs/heads/old")
    rules = "[[rules]]\nid = 'russian'\nregex = 'пароль ([0-9]{7})'\nsecretGroup = 1\n"
    assert found(repo, rules=rules) == [("1234567", "<commit message>")]


def test_each_message_is_a_text_of_its_own(tmp_path: Path) -> None:
    """An anchored rule matches in every message, and no match spans two."""
    repo = started(tmp_path)
    for message in ("KEYTWO", "KEYONE", "KEYONE", "KEYTWO"):
        commit(repo, message)
    rule = "[[rules]]\nid = 'key'\nregex = '{}'\n"
    assert found(repo, rules=rule.format(r"\AKEYONE")) == [("KEYONE", "<commit message>")] * 2
    assert found(repo, rules=rule.format(r"KEY(?:ONE|TWO)\s+KEY")) == []


@pytest.mark.parametrize("mode", ["history", "since"])
def test_no_author_shows_a_secret(tmp_path: Path, mode: str) -> None:
    """That holds for findings in files and for the lake's events, also without scanning messages."""
    repo = started(tmp_path)
    (repo / "b").write_text(token(1))
    git(repo, "add", "b")
    commit(repo, "Add", f"--author=Zoë {token(2)} Z <{token(3)}>")
    config = config_for(repo, messages=False, mode=mode, since="HEAD~" if mode == "since" else None)
    redacted = ("Zoë [redacted] Z", "[redacted]")
    assert [(one.author, one.email) for one in run(config)[0]] == [redacted]
    worker = Scan(config).worker
    head = worker.head(0)
    assert head is not None
    assert (head.author, head.email) == redacted
    assert without_secrets(worker.tools.detector, "Ada", "a@b") == ("Ada", "a@b")


def test_a_message_never_leaves_head(tmp_path: Path) -> None:
    """It is in no file, so the lake must not call it removed."""
    repo = started(tmp_path)
    name = commit(repo, token(1))
    seen = Seen("occurrence", "finding", "<commit message>", name, 0, 15, (), None)
    assert presence(GitSource(Target("git", str(repo), "repo")).head(), [seen]) == ([], True)
