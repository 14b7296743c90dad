"""What the lake and the commands say about removed secrets while a repository changes."""

from contextlib import closing
from unittest.mock import patch

import pytest

from gossip.connectors.git.history.removals import RemovalSearch
from gossip.connectors.git.modes.head import RepositoryHead
from gossip.connectors.lake.location import location
from gossip.connectors.lake.views import query
from gossip.flows.run.baseline import Collected
from gossip.flows.run.cache_folder import default_cache_folder
from gossip.flows.run.scan import Scan
from gossip.flows.run.session import Session, held_state
from gossip.schemas.config import ScanConfig
from gossip.schemas.units import Target
from tests.support.cli import gossip
from tests.support.presence import RULES, named
from tests.support.repo_base import RepoWriter

VALUE = "winter63-spring64"
LEAK, CLEAN = {b"a.txt": named(VALUE)}, {b"a.txt": b"nothing"}


class Project:
    """A bare repository that is scanned into a state in this process."""

    def __init__(self, folder):
        self.writer, self.state = RepoWriter.create(folder / "repo", bare=True), str(folder / "state")
        self.rules = folder / "rules.toml"
        self.rules.write_text(RULES)

    def push(self, files, *parents, branch="main", when=None):
        """Commit to a branch."""
        return self.writer.commit(files, parents, ref=f"refs/heads/{branch}", when=when)

    def delete(self, branch):
        """Delete a branch."""
        self.writer.repo.references.delete(f"refs/heads/{branch}")

    def rows(self, sql):
        """Query the lake."""
        with closing(query(location(f"{self.state}/lake"), sql)) as answer:
            return list(answer.rows())

    def scanned(self, **options):
        """Scan, and return the one secret's state, its removing commit, and whether a scan saw it go."""
        target = Target("git", str(self.writer.root), "t", (("mode", "history"), *options.items()))
        with held_state(self.state, None, None, ()) as state:
            config = ScanConfig((target,), state.tenant_key, rules=str(self.rules), cache_folder=default_cache_folder())
            session = Session(state)
            session.end(Scan(config, session).run(Collected()))
        (row,) = self.rows("SELECT state, removed_commit, removed_at NOTNULL FROM findings")
        return row

    def shown(self):
        """The lines of `gossip findings show` about the secret's presence."""
        ((name,),) = self.rows("SELECT finding_id FROM findings")
        lines = gossip("findings", "show", "--state", self.state, name).out.decode().splitlines()
        return [line.strip() for line in lines if line.startswith(("  in files", "  removed"))]


@pytest.fixture
def project(tmp_path):
    """An empty project."""
    return Project(tmp_path)


def test_backfill_and_later_scans(project):
    """The value counts where no rule matches it. A revert that is undone between two scans moves the date."""
    unmatched = project.push({b"a.txt": VALUE.encode()}, project.push(LEAK))
    fix = project.push(CLEAN, unmatched, when=1_750_000_000)
    tip = project.push({}, fix)
    assert project.scanned() == ("removed", fix, False)
    assert project.shown() == [f"in files   no, removed in {fix}", "removed    2025-06-15 15:06:40 UTC"]
    tip = project.push(CLEAN, tip)
    with patch.object(RemovalSearch, "_walk", side_effect=AssertionError("old commits are walked again")):
        assert project.scanned() == ("removed", fix, False)
    again = project.push(CLEAN, project.push(LEAK, tip))
    assert project.scanned() == ("removed", again, False)
    assert project.rows("SELECT commit FROM history WHERE kind = 'removed' ORDER BY moment") == [(fix,), (again,)]


def test_branches_change_while_head_stays(project):
    """A secret is open until its last branch is deleted or fixed. The fix stays on record without its branch."""
    leak = project.push(LEAK, project.push(CLEAN), branch="next")
    assert project.scanned() == ("open", None, False)
    assert project.shown() == ["in files   on another branch: next"]
    project.delete("next")
    assert project.scanned() == ("removed", None, True)
    project.writer.ref("refs/heads/next", leak)
    assert project.scanned() == ("open", None, False)
    fix = project.push(CLEAN, leak, branch="next")
    assert project.scanned() == ("removed", fix, True)
    project.delete("next")
    assert project.scanned() == ("removed", fix, True)
    assert gossip("lake", "verify", project.state).code == 0


def test_merge_and_force_push(project):
    """A merged secret has not reappeared. A mirror without HEAD's branch removes nothing, nor does a forced commit."""
    base = project.push(CLEAN)
    leak = project.push(LEAK, base, branch="next")
    assert project.scanned() == ("open", None, False)
    project.push(LEAK, base, leak)
    assert project.scanned() == ("present", None, False)
    project.delete("main")
    project.writer.ref("refs/heads/next", base)
    assert project.scanned(refs="next") == ("present", None, False)
    project.push({}, base)
    assert project.scanned() == ("removed", None, True)


def test_earlier_lake_is_corrected(project):
    """Its events name HEAD, which is never shown. The next scan finds the commit although no ref has moved."""
    fix = project.push(CLEAN, project.push(LEAK))
    project.push({}, fix)
    with patch.object(RepositoryHead, "refs_version", ""):
        assert project.scanned() == ("removed", None, False)
    assert project.scanned() == ("removed", fix, False)


def test_deepened_clone(project):
    """The removing commit is found once it has been fetched."""
    leak = project.push(LEAK)
    assert project.scanned() == ("present", None, False)
    fix, shallow = project.push(CLEAN, leak), project.writer.root / "shallow"
    shallow.write_text(project.push({}, fix) + "\n")
    assert project.scanned() == ("removed", None, True)
    shallow.unlink()
    assert project.scanned() == ("removed", fix, True)


def test_rule_for_paths(project):
    """A match of a path ends when the file is gone from that path."""
    project.rules.write_text("[[rules]]\nid = 'store'\npath = '[.]p12$'\n")
    renamed = project.push({b"a.txt": b"content"}, project.push({b"a.p12": b"content"}))
    project.push({}, renamed)
    assert project.scanned() == ("removed", renamed, False)
