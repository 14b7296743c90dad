"""Scans with a state keep the owners in the table `findings` up to date."""

import json
from pathlib import Path

import pytest

from gossip.connectors.lake.consistency import verify
from gossip.connectors.lake.location import location
from gossip.connectors.lake.views import query
from gossip.connectors.report.notes import sentences
from gossip.engine.owners import location as owners_location
from gossip.flows.scan import command
from gossip.flows.scan.options import ScanOptions
from tests.support.cli import TOKEN_RULES, gossip
from tests.support.gitserver import GitServer
from tests.support.realgit import git
from tests.support.repos import plain_token

A, B = (plain_token(number).decode() for number in range(2))


@pytest.fixture(autouse=True)
def _in_this_process(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(command, "execute", lambda scan, report, *_, **__: list(map(report.write, scan.results())))
    Path("rules.toml").write_text(TOKEN_RULES)


def _write(files):
    for name, text in files.items():
        path = Path("app", name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.unlink() if text is None else path.write_text(text)


def _commit(files):
    _write(files)
    for words in (["init", "-q"], ["add", "."], ["-c", "user.name=A", "-c", "user.email=a@b.org", "commit", "-qm."]):
        git(Path("app"), *words)


def _scan(target="app", **more):
    command.run_scan(
        ScanOptions((target,), rules="rules.toml", state="state", outputs=("o.jsonl",), quiet=True, **more)
    )
    return _stored()


def _stored():
    rows = location("state/lake").table("findings").rows(("first_path", "owners"), None, {})
    return {path: " ".join(owners) for path, owners in rows}


def test_owners_follow_a_repository(monkeypatch):
    """The lake begins without owners, like that of an earlier version. Only changes are written."""
    _commit({"pay/a": A, "web/b": B, "CODEOWNERS": "/pay/ @pay\n/web/ @web\n/ops/ @ops"})
    with monkeypatch.context() as patch:
        patch.setattr(owners_location, "_PATHS", ())
        assert _scan() == {"pay/a": "", "web/b": ""}
    assert _scan() == {"pay/a": "@pay", "web/b": "@web"}
    _commit({"pay/a": None, "ops/a": A, "web/b": None})
    _write({".github/CODEOWNERS": "* @new"})
    assert _scan() == {"pay/a": "@ops", "web/b": "@web"}
    _commit({"CODEOWNERS": "/ops/[ab] @lab"})
    assert _scan() == {"pay/a": "@new", "web/b": "@new"}
    place = location("state/lake")
    assert list(query(place, "SELECT count(*) FROM occurrence_rows WHERE kind = 'owned'").rows()) == [(5,)]
    assert verify(place).violations == ()


def test_a_repository_on_gitlab():
    """GitHub's location comes last there, and the dialect is GitLab's."""
    _commit({"x/a": A, "docs/CODEOWNERS": "/x/[ab] @lab", ".github/CODEOWNERS": "* @hub"})
    git(Path("app"), "config", "remote.origin.url", "https://gitlab.example.org/acme/app")
    assert _scan(exclude=("docs/",)) == {"x/a": "@lab"}


@pytest.mark.slow
def test_a_repository_on_a_server(tmp_path):
    """Only the default branch names owners, and identical files give the owners of both."""
    _commit({"a": A, "b": A, "CODEOWNERS": "a @ann\nb @bob"})
    git(Path("app"), "checkout", "-qb", "side")
    _commit({"CODEOWNERS": "* @side"})
    git(Path("app"), "checkout", "-q", "-")
    git(tmp_path, "clone", "-q", "--bare", "app", "app.git")
    with GitServer(tmp_path) as server:
        scan = ("scan", server.url("app.git"), "-j1", "--rules", "rules.toml", "--state", "state")
        for refs, code in (((), 1), (("--branch", "side"), 0)):
            assert (gossip(*scan, *refs, cwd=tmp_path).code, _stored()) == (code, {"a": "@ann @bob"})


def test_owners_follow_a_folder():
    """The file need not be scanned. One that is too large changes nothing, and a secret in it is not stored."""
    _write({"a": A, "b": A, "CODEOWNERS": f"a @ann\nb {B}@example.org"})
    assert _scan(exclude=("CODEOWNERS",)) == (owned := {"a": "@ann [redacted]@example.org"})
    _write({"CODEOWNERS": "* @bob\n".ljust(owners_location.BYTES_MAX + 1)})
    assert _scan(exclude=("CODEOWNERS",)) == owned
    notes = json.loads(Path("o.jsonl").read_text().splitlines()[-1])["notes"]
    assert list(sentences(notes)) == [("codeowners", "app: CODEOWNERS is ignored because it is larger than 3 MiB")]
    _write({"CODEOWNERS": None})
    assert _scan(exclude=("CODEOWNERS",)) == {"a": ""}


def test_a_single_file_has_no_owners():
    """It is not taken for its own CODEOWNERS."""
    _write({"a": f"* @ann\n{A}"})
    assert list(_scan("app/a").values()) == [""]
