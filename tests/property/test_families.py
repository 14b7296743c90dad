"""Random families of forks give the same results with borrowing, by their organisation, as without it, by their URLs."""

import gzip
import shutil
from random import Random

import pytest

from tests.support.cli import TOKEN_RULES, gossip, scan
from tests.support.families import FamilyForge, add_commits, text
from tests.support.packages import needs
from tests.support.realgit import git, needs_git
from tests.support.repo_base import EPOCH

pytestmark = needs_git

RULES = (
    TOKEN_RULES
    + """
[[rules.allowlists]]
paths = ['''^allowed/''']
[[rules]]
id = "by-path"
description = "A file of keys."
path = '''\\.keys$'''
"""
)
LATER_RULE = """
[[rules]]
id = "later"
description = "Another token."
regex = '''GSPLATER[0-9]{6}Q'''
"""
PATHS = (b"a.txt", b"b.txt", b"src/c.py", b".env", b"allowed/d", b"vendor/e", b"tests/f", b"g.keys")


class Organisation:
    """Changes repositories at random. Content comes again at other paths and in other repositories."""

    def __init__(self, forge, seed):
        self.forge, self.draw, self.contents = forge, Random(seed), [b""]
        self.base = text(self.draw)
        for name in ("one", "two"):
            add_commits(forge.create(name), self.changes(8))

    def token(self):
        """A secret for the first rules, or for the later one."""
        return b"GSP%s%06dQ\n" % (self.draw.choice((b"TOKEN", b"LATER")), self.draw.randrange(10**6))

    def content(self):
        """Text, a binary file, a whole or cut archive, a placeholder, or None for a deletion."""
        plain = self.base + text(self.draw, 3)
        pointer = b"version https://git-lfs.github.com/spec/v1\noid sha256:%064x\nsize 9\n" % self.draw.getrandbits(99)
        packed = gzip.compress(self.token() + plain, mtime=0)
        kinds = (plain, plain + self.token(), b"\0\1\2\3" + self.draw.randbytes(99), packed, packed[:-40], pointer)
        self.contents += self.draw.choices(kinds, (12, 12, 4, 2, 1, 1))
        return self.draw.choice((self.contents[-1],) * 3 + (self.draw.choice(self.contents),) * 2 + (None,))

    def changes(self, count):
        """The files of some commits."""
        return [{path: self.content() for path in self.draw.sample(PATHS, 2)} for _ in range(count)]

    def change(self, forks):
        """Add forks of any repositories, with pushes in between."""
        for _ in range(forks):
            self.forge.create(f"fork{len(self.forge.listed)}", self.draw.choice(list(self.forge.listed)))
            for _ in range(4):
                self.change_one(*map(self.forge.path, self.draw.sample(list(self.forge.listed), 2)))

    def change_one(self, path, other):
        """Tag, take the branch of another repository, rewind, rewrite, merge or commit."""
        draw, commits = self.draw, git(path, "rev-list", "--all").decode().split()
        ref, kind = f"refs/heads/{draw.choice(('main', 'main', 'side'))}", draw.randrange(8)
        if kind == 0:
            git(path, "tag", "-f", "-m", self.token().decode(), "v1", draw.choice(commits) + draw.choice(("", ":")))
        elif kind == 1:
            git(path, "fetch", "-qn", str(other), f"+main:{ref}")
        elif kind == 2:
            git(path, "update-ref", ref, draw.choice(commits))
        else:
            parents = draw.sample(commits, min(len(commits), kind - 2)) if kind < 5 else None
            message, when = draw.choice((b"Change", self.token())), lambda: EPOCH + draw.randrange(1000)
            add_commits(path, self.changes(3), ref=ref, parents=parents, message=message, when=when)


@pytest.fixture
def forge(tmp_path, monkeypatch):
    """An empty organisation, and a file of rules."""
    monkeypatch.setenv("GOSSIP_TENANT_KEY", "5a" * 32)
    (tmp_path / "rules.toml").write_text(RULES)
    with FamilyForge(tmp_path / "served") as server:
        monkeypatch.setenv("GOSSIP_GIT_HOSTS", "127.0.0.1=gitea")  # so that scans by URL have links too
        yield server


def outcome(ran):
    """Everything in a report that borrowing must not change."""
    keys = ("unreachable", "losses", "losses_named", "skipped", "skipped_named", "notes")
    return ran.code, ran.plain_findings, {key: ran.summary.get(key) for key in keys}


@pytest.mark.parametrize(
    ("seed", "options"), [(0, "-j1"), (1, "-j2 --exclude vendor"), (2, "--ref main --max-file-size 1KB")]
)
def test_a_scan_without_a_state(forge, tmp_path, seed, options):
    """One of the two parents is not listed."""
    Organisation(forge, seed).change(forks=8)
    del forge.listed["two"]
    words = ("--rules", "rules.toml", *options.split())
    borrowed, plain = scan(forge.name, *words, cwd=tmp_path), scan(*map(forge.url, forge.listed), *words, cwd=tmp_path)
    assert outcome(borrowed) == outcome(plain)
    assert plain.findings
    assert borrowed.summary["bytes"] < plain.summary["bytes"]


@needs("bytewax")
@pytest.mark.parametrize("seed", [7])
def test_scans_with_a_state_while_repositories_and_rules_change(forge, tmp_path, seed):
    """The last scan reads everything again, and so finds what force pushes have left in the mirrors."""
    organisation, unreachable = Organisation(forge, seed), 0
    for step in ("first", "rules", "removed", "by URL"):
        organisation.change(forks=3)
        urls, words = [*map(forge.url, forge.listed)], ["--rules", "rules.toml", "-j1"]
        if step == "rules":
            (tmp_path / "rules.toml").write_text(RULES + LATER_RULE)
        for mirror in tmp_path.glob("*/mirrors/*-one-*.git") if step == "removed" else ():
            shutil.rmtree(mirror)
        if step == "by URL":
            words += ["--exclude", "vendor"]
        borrowed = scan(*(urls if step == "by URL" else [forge.name]), "--state", "borrowed", *words, cwd=tmp_path)
        assert outcome(borrowed) == outcome(scan(*urls, "--state", "plain", *words, cwd=tmp_path)), step
        unreachable += borrowed.summary["unreachable"]
    assert unreachable
    assert stored(tmp_path / "borrowed") == stored(tmp_path / "plain") != []


def stored(state):
    """The findings in a lake, with their presence and without labels and the times of the scans."""
    rows = gossip("findings", "--state", str(state), "--format", "jsonl").records
    # A secret that is in no commit counts as introduced when it was first seen.
    rows = [{**row, "introduced": None} if row["introduced"] == row["first_seen"] else row for row in rows]
    return sorted(str({k: v for k, v in row.items() if not k.endswith(("_seen", "labels"))}) for row in rows)


@needs("bytewax")
def test_a_rescan_with_one_rule_does_not_count_for_another_at_its_position(forge, tmp_path):
    """The order of the rules is no part of the policy. Each member is scanned again with the rule that it lacks."""
    add_commits(forge.create("app"), [{b"a": b"GSPTOKEN000001Q\n", b"b": b"GSPLATER000002Q\n"}])
    forge.create("fork", "app")
    found = []
    for name, first, second in (("app", TOKEN_RULES, LATER_RULE), ("fork", LATER_RULE, TOKEN_RULES)):
        for rules in (first, first + second):
            (tmp_path / "rules.toml").write_text(rules)
            ran = scan(f"{forge.name}&name={name}", "--rules", "rules.toml", "--state", "state", "-j1", cwd=tmp_path)
            found.append([one["path"] for one in ran.findings])
    assert found == [["a"], ["b"], ["b"], ["a"]]
