"""Which commit removed a secret, or which branch still has it, in histories of many shapes."""

from contextlib import closing
from random import Random

import pytest

from gossip.connectors.git.history import removals, secret_files
from gossip.connectors.git.source import GitSource
from gossip.schemas.protocols import Removal
from gossip.schemas.removals import GoneSecret
from gossip.schemas.units import Target
from tests.support.repo_base import RepoWriter

CONTENT = {"s": b"key=SECRET", "e": b"key=SECRET, edited", "v": b"SECRET", "w": b"SECRET, edited", "n": b"nothing"}
"""A rule matches the first two. The next two have only the value."""


class History:
    """Commits from a text such as `A:1s BA:2s@tags/v1`: name and parents, files with their CONTENT, and a ref.

    The last commit without a ref is HEAD.
    """

    def __init__(self, folder, text, dates=None):
        self.writer, self.ids = RepoWriter.create(folder, bare=True), {}
        for word in text.split():
            (name, *parents), rest = word.split(":")
            held, _, ref = rest.partition("@")
            files = {f"d/{path}".encode(): CONTENT[kind] for path, kind in zip(held[::2], held[1::2], strict=True)}
            self.ids[name] = self.writer.commit(
                files, tuple(map(self.ids.get, parents)), ref=f"refs/{ref or 'heads/main'}", when=dates and dates()
            )

    def answer(self, stored=None, searched=""):
        """The name of the removing commit or the branch; empty if there is none, and None if that is unknown."""

        def values_in(file):
            return {"secret"} if b"SECRET" in self.writer.repo[file.object_id].data else set()

        gone = GoneSecret(frozenset((self.writer.id_of(CONTENT[kind]), "") for kind in "se"), frozenset(), stored)
        with closing(GitSource(Target("git", str(self.writer.root), "t"))) as source:
            found = source.head().removals({"secret": gone}, [self.ids[name] for name in searched], values_in)
        names = {commit: name for name, commit in self.ids.items()}
        return next((one.branch or names.get(one.commit, one.commit) for one in found.values()), None)


SHAPES = {
    "later work": ("A:1s BA:1n CB:2n", "B"),
    "edited and renamed": ("A:1s BA:1e CB:2e DC: ED:", "D"),
    "two copies": ("A:1s2s BA:2s CB: DC:", "C"),
    "added again": ("A:1s BA: CB:1s DC: ED:", "D"),
    "a merged fix": ("A:1s BA: CA:1e DCB:", "B"),
    "old branches merged after the fix": ("A:1s BA: CA:1e DBC: EA:1s2n FDE:2n", "B"),
    "added and removed before the merge": ("A: BA:1s CB: DAC:", "C"),
    "each side removed one copy": ("A:1s2s BA:1s CA:2s DBC:", "D"),
    "a merge dropped it": ("A: BA:1s CAB: DB:1e ECD:", "C"),
    "a merge dropped it after it came back": ("A:1s BA: CB:1s DBC:", "D"),
    "three parents": ("A:1s BA:1e CA: DABC:", "C"),
    "a squashed fix": ("A:1s BA: CA:@pull/1/head", "B"),
    "added and removed in a pull request": ("A: BA:1s@pull/1/head CB:@pull/1/head", "C"),
    "left in a pull request": ("A: BA:1s@pull/1/head CB:@pull/1/head DC:1s@pull/1/head", ""),
    "a tag": ("A:1s@tags/v1 BA:", "B"),
    "an old branch": ("A:1s@heads/old BA:", "refs/heads/old"),
    "a fix that is not pushed": ("A:1s@remotes/origin/main BA:", "refs/remotes/origin/main"),
    "a later fix on a branch": ("A:1s BA: CA:@heads/release", "C"),
    "a force push": ("A: BA:1s CA:", ""),
    "the value outlives the match": ("A:1s BA:1v CB:1w DC:2w ED: FE:", "E"),
    "the value is in an unchanged file": ("A:1s2v BA:2v CB: DC:", "C"),
    "the value is on a branch": ("A: BA:1s@heads/next CB:1v@heads/next", "refs/heads/next"),
}


@pytest.mark.parametrize(("text", "expected"), SHAPES.values(), ids=SHAPES)
def test_shapes(tmp_path, text, expected):
    """Loose and packed objects give the same answer."""
    history = History(tmp_path, text)
    assert history.answer() == expected
    history.writer.repo.pack()
    assert history.answer() == expected


@pytest.mark.parametrize("seed", range(40))
def test_random_histories(tmp_path, seed):
    """Whatever the dates, a parent of the named commit has the secret, and a line from it to HEAD does not."""
    random, names = Random(seed), "ABCDEFGHIJKL"
    parents = {name: random.sample(names[:n][-3:], min(n, random.randint(1, 2))) for n, name in enumerate(names)}
    files = {name: random.choice(["", "", "1n", "1s", "2e", "1e2s"]) for name in names} | {"A": "1s", "L": ""}
    text = " ".join(f"{name}{''.join(parents[name])}:{files[name]}" for name in names)
    clean = {"L"}
    for name in reversed(names):
        clean.update(parent for parent in parents[name] if name in clean and files[parent] in ("", "1n"))
    answer = History(tmp_path, text, lambda: random.randrange(1, 10**9)).answer()
    assert answer in {name for name in clean if not clean.issuperset(parents[name])}, text


def test_only_new_commits_change_a_stored_removal(tmp_path):
    """The stored commit is made up, so the answer shows whether the history was searched again."""
    history = History(tmp_path, "A:1s BA: CB:1s DC: ED:2n")
    assert [history.answer(Removal("stored"), tips) for tips in ("E", "D", "B", "")] == ["stored", "stored", "D", "D"]


@pytest.mark.parametrize(("boundary", "expected"), [("A", "B"), ("CD", ""), ("E", "")])
def test_shallow_clones(tmp_path, boundary, expected):
    """Neither the oldest commit nor a merge is named in place of a commit that was cut off."""
    history = History(tmp_path, "A:1s BA: CB: DA:1e ECD:")
    (tmp_path / "shallow").write_text("".join(f"{history.ids[name]}\n" for name in boundary))
    assert history.answer() == expected


@pytest.mark.parametrize("suffix", ["", "^{tree}", ":d"])
def test_missing_objects(tmp_path, suffix):
    """A commit or folder that cannot be read is not taken for one without the secret."""
    history = History(tmp_path, "A:1s BA:1s2n CB:")
    name = str(history.writer.repo.revparse_single(history.ids["B"] + suffix).id)
    (tmp_path / "objects" / name[:2] / name[2:]).unlink()
    assert history.answer() is None


@pytest.mark.parametrize(("module", "limit"), [(removals, "WALKS_MAX"), (secret_files, "COMPARED_FILES_MAX")])
def test_limits(tmp_path, monkeypatch, module, limit):
    """A search that is cut short names no commit."""
    monkeypatch.setattr(module, limit, 1)
    assert History(tmp_path, "A:1s BA:1v CB:").answer() == ""
