"""What tells versions of a tree apart, read off a pack's deltas, against a comparison of whole trees."""

from __future__ import annotations

import tempfile
from itertools import accumulate, product
from pathlib import Path

import pygit2
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from gossip.connectors.git.history.walk import Walker
from gossip.connectors.git.objects.store import ObjectStore
from gossip.connectors.git.packs import versions
from gossip.connectors.git.packs.entries import Added, Tree, differing, is_directory, parse_entries

IDS = [bytes([n]) * 20 for n in range(4)] + [b"100644 b\0" + b"\1" * 11, b"\0" * 10 + b"40000 c\0\0\0", b"1" * 20]
"""Some share bytes with others, some look like entries."""
names = st.integers(0, 40).map(lambda n: b"%02d" % n + b"x" * (n % 5) + b"/name of a file"[1 : n % 15])
edits = st.lists(st.tuples(names, st.none() | st.sampled_from(IDS) | st.binary(min_size=20, max_size=20)), max_size=6)


def entry(name: bytes, value: bytes) -> bytes:
    """A raw entry: every third one is a directory."""
    return (b"40000 " if sum(name) % 3 == 0 else b"100644 ") + name + b"\0" + value


def tree(entries: dict[bytes, bytes]) -> bytes:
    """The content of a tree object."""
    return b"".join(entry(name, entries[name]) for name in sorted(entries))


def copied(data: bytes, old: bytes, choices: list[tuple[int, bool]]) -> list[tuple[int, int, int]]:
    """Ranges of `data` that `old` has too, as a delta might copy them: in any order, some bytes twice."""
    copies = []
    at = 0
    for skip, last in choices:
        at += skip
        found = (old.rfind if last else old.find)(data[at : at + 4])
        if at + 4 > len(data) or found < 0:
            continue
        size = next((n for n, (a, b) in enumerate(zip(data[at:], old[found:], strict=False)) if a != b), None)
        size = min(len(data) - at, len(old) - found) if size is None else size
        copies.append((at, found, size))
        at += size
    return copies


folders = st.dictionaries(st.sampled_from([b"a", b"aa", b"b", b"bb", b"c", b"cc", b"d"]), st.sampled_from(IDS))


@settings(max_examples=1500)
@given(folders, folders, st.lists(st.tuples(st.integers(0, 40), st.booleans()), max_size=12), st.integers(0, 200))
def test_changes_are_those_of_whole_trees(
    before: dict[bytes, bytes], after: dict[bytes, bytes], choices: list[tuple[int, bool]], known: int
) -> None:
    """Whatever a delta copies and what it inserts anew, and wherever entries are known to begin."""
    old, new = Tree(tree(before)), Tree(tree(after))
    old.boundary(min(known, len(old.data)))
    more, less = differing(new, old, copied(new.data, old.data, choices))
    ours, theirs = set(parse_entries(new.data)), set(parse_entries(old.data))
    assert (set(more) - set(less), set(less) - set(more)) == (ours - theirs, theirs - ours)
    assert set(new.marks) <= {0, *accumulate(map(len, parse_entries(new.data)))}
    assert new.marks == sorted(new.marks)


def added(ours: dict[bytes, bytes], parents: list[dict[bytes, bytes]]) -> Added:
    """Entries that no parent has, with the ids of the parents' directories of that name."""
    new = [item for item in ours.items() if item not in [entry for parent in parents for entry in parent.items()]]
    return {entry(*item): [parent[item[0]] for parent in parents if item[0] in parent] for item in new}


def read(found: Added) -> dict[bytes, set[bytes] | None]:
    """Of files nobody asks what was there before, and of directories nobody asks in which order."""
    return {raw: set(ids) if is_directory(raw) else None for raw, ids in found.items()}


@settings(max_examples=60, deadline=None)
@given(
    st.dictionaries(names, st.sampled_from(IDS), min_size=12),
    st.lists(edits, min_size=1, max_size=12),
    st.sampled_from([0, 500, versions.SMALL_BYTES]),
)
def test_versions_differ_as_their_entries_do(
    first: dict[bytes, bytes], history: list[list[tuple[bytes, bytes | None]]], small: int
) -> None:
    """Every pair of versions that libgit2 packed, whatever bytes the ids share with entries and with one another."""
    trees = {}
    with tempfile.TemporaryDirectory() as folder, pytest.MonkeyPatch.context() as patch:
        patch.setattr(versions, "SMALL_BYTES", small)
        repo = pygit2.init_repository(folder, bare=True)
        entries = dict(first)
        for step in [[], *history]:
            for name, value in step:
                if value is None:
                    entries.pop(name, None)
                else:
                    entries[name] = value
            name = bytes.fromhex(str(repo.odb.write(pygit2.enums.ObjectType.TREE, tree(entries))))
            trees[name] = dict(entries)
        repo.pack()
        walker = Walker(ObjectStore(Path(folder) / "objects"))
        walker.read_all()
        known = walker.trees.versions
        assert known.trees.keys() == trees.keys()
        for one, *parents in [*product(trees, repeat=2), *zip(trees, [*trees][1:], [*trees][2:], strict=False)]:
            found = known.added(one, parents)
            assert found is not None or small < max(len(tree(trees[name])) for name in (one, *parents))
            assert found is None or read(found) == read(added(trees[one], [trees[parent] for parent in parents]))
