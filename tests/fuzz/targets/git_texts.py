"""Trees, commits and refs: what is sound is read as the other reader does, and nothing else raises."""

from __future__ import annotations

import io
import os
from collections.abc import Iterator

from dulwich.errors import ObjectFormatException
from dulwich.objects import Commit as OtherCommit
from dulwich.objects import parse_tree
from dulwich.refs import check_ref_format, read_packed_refs_with_peeled

from gossip.connectors.git.history.graph import author_of, parse_commit
from gossip.connectors.git.history.trees import TreeReader, introduced, tree_entry
from gossip.connectors.git.objects.loose import MissingObjectError
from gossip.connectors.git.packs.pack import TREE
from gossip.connectors.git.packs.versions import parse_entries
from gossip.connectors.git.refs.files import read_refs
from gossip.schemas.errors import PermanentError
from tests.fuzz.harness import target
from tests.fuzz.targets.git import folder, put

MARK = b"\n--\n"
ONE, TWO = b"1" * 40, b"a2" * 20
NEW, OLD = b"\1" * 20, b"\2" * 20


def tree_seeds() -> Iterator[tuple[str, bytes]]:
    """Two versions of a folder."""
    files = [(b"100644", b"a"), (b"100755", b"b.sh"), (b"40000", b"c"), (b"160000", b"d")]
    old = b"".join(mode + b" " + name + b"\0" + b"7" * 20 for mode, name in files)
    yield "change", old.replace(b"a\0" + b"7", b"a\0" + b"8") + MARK + old
    yield "large", (old * 12).replace(b"b.sh", b"b.rb", 1) + MARK + old * 12


class _Store:
    """Two trees, of which one may hold the other."""

    def __init__(self, new: bytes, old: bytes) -> None:
        self.objects = {NEW: new, OLD: old}

    def read(self, name: bytes) -> tuple[int, bytes]:
        """As an object store does."""
        if name not in self.objects:
            raise MissingObjectError("gone")
        return TREE, self.objects[name]


@target("git-tree", tree_seeds)
def check_tree(data: bytes) -> None:
    """Entries are what the other reader says; what is new is the difference of the two sets."""
    new, _, old = data.partition(MARK)
    trees = TreeReader(_Store(new, old))  # type: ignore[arg-type]
    found = list(introduced(trees, NEW, [OLD]))
    try:
        entries, before = parse_entries(new), parse_entries(old)
    except PermanentError:
        return
    ours = [tree_entry(raw) for raw in entries]
    try:
        theirs = [(path, sha) for path, _, sha in parse_tree(new, 20)]
    except ObjectFormatException:
        return
    assert [(entry.name, entry.id.hex().encode()) for entry in ours] == theirs
    if any(len({tree_entry(raw).name for raw in each}) < len(each) for each in (entries, before)):
        return  # where a name comes twice, an entry may be taken for new that is not
    added = [tree_entry(raw) for raw in set(entries) - set(before)]
    assert {entry.name for entry in added if not entry.is_tree and not entry.is_link} == {
        path for path, _ in found if b"/" not in path
    }


def commit_seeds() -> Iterator[tuple[str, bytes]]:
    """A merge with a signature."""
    who = b"Ada Example <ada@example.com> 1700000000 +0100"
    lines = [b"tree " + ONE, b"parent " + TWO, b"parent " + ONE, b"author " + who, b"committer " + who]
    yield "merge", b"\n".join([*lines, b"gpgsig -----BEGIN", b" abc", b"", b"Say why\n"])


@target("git-commit", commit_seeds)
def check_commit(data: bytes) -> None:
    """Tree, parents and time are what the other reader says."""
    author_of(data)
    try:
        ours = parse_commit(data)
    except PermanentError:
        return
    try:
        other = OtherCommit.from_string(data)
        other.check()
        theirs = (other.tree, other.parents, other.commit_time)
    except Exception:
        return
    assert (ours.tree.hex().encode(), [one.hex().encode() for one in ours.parents], ours.time) == theirs


def ref_seeds() -> Iterator[tuple[str, bytes]]:
    """HEAD, a branch, and packed refs."""
    packed = b"# pack-refs with: peeled fully-peeled sorted \n" + ONE + b" refs/tags/v1\n^" + TWO + b"\n"
    yield "branch", MARK.join([b"ref: refs/heads/a\n", ONE + b"\n", packed])
    yield "detached", MARK.join([ONE + b"\n", b"ref: refs/heads/b", TWO + b" refs/heads/b\n"])


@target("git-refs", ref_seeds)
def check_refs(data: bytes) -> None:
    """Every damaged file is a loss, and packed refs are what the other reader says."""
    head, branch, packed = (*data.split(MARK, 2), b"", b"")[:3]
    common = os.fsencode(folder().name)
    os.makedirs(os.path.join(common, b"refs/heads"), exist_ok=True)
    for name, content in (("HEAD", head), ("refs/heads/a", branch), ("packed-refs", packed)):
        put(name, content)
    refs = read_refs(common)
    try:
        refs.head(b"")
    except PermanentError:
        assert refs.losses or b"HEAD" in refs.symbolic
    assert all(loss.detail.isprintable() for loss in refs.losses)
    assert all(refs.end_of(name) is None or name in refs.symbolic or name in refs.ids for name in refs.symbolic)
    try:
        theirs = {
            name: sha for sha, name, _ in read_packed_refs_with_peeled(io.BytesIO(packed)) if check_ref_format(name)
        }
    except Exception:
        return
    if not refs.losses:
        known = {name: value.hex().encode() for name, value in refs.ids.items()}
        assert all(known[name] == sha.lower() for name, sha in theirs.items() if name != b"refs/heads/a")
