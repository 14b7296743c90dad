"""The C of the Git source gives what Python gives: of sound input, of that with some bytes changed, and of noise."""

from __future__ import annotations

import zlib
from random import Random
from typing import TYPE_CHECKING

import pytest

from gossip.connectors.git.history.walk import History, Walker, introduce
from gossip.connectors.git.native import GIT
from gossip.connectors.git.objects import store as store_module
from gossip.connectors.git.objects.store import ObjectStore
from gossip.engine.native import IN_PYTHON
from tests.native.git_cases import BUILT, CASES, SHORTCUTS, compare, compare_reads, indexed
from tests.unit.git.handmade import BLOB, REF_DELTA, TREE, Item, blob, delta, encode, object_id, write_pack

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

pytestmark = pytest.mark.skipif(BUILT is None, reason="the extension was not built, or is turned off")
ROUNDS = 150
FILE = blob(b"text")


def damaged(draw: Random, data: bytes) -> Iterator[bytes]:
    """The bytes with one change each, which is often near their beginning; and noise."""
    for _ in range(8):
        at = draw.randint(0, draw.choice((len(data), min(len(data), 40))))
        flipped = bytes(byte ^ 1 << draw.randrange(8) for byte in data[at : at + 1])
        new = draw.choice((flipped, flipped, flipped, b"", b"\xff" * 10, b"\0", b"\n", draw.randbytes(2)))
        yield data[:at] + new + data[at + 1 :]
    yield data[: draw.randint(0, len(data))]
    yield data + draw.randbytes(draw.randint(1, 4))
    yield draw.randbytes(draw.randint(0, 60))


def test_all_of_the_extension_is_compared() -> None:
    """Each function has a C implementation and a case, and so has each method of its one class."""
    assert BUILT is not None
    assert sorted(name for module, name in IN_PYTHON if module == GIT) == sorted(CASES)
    assert {name for name in vars(BUILT) if not name.startswith("_")} == {*CASES, "Shortcut"}
    assert {name for name in vars(BUILT.Shortcut) if not name.startswith("_")} == set(SHORTCUTS)


@pytest.mark.parametrize("name", CASES)
def test_twins_agree(name: str) -> None:
    """In their results, and in what they write."""
    draw = Random(name)
    for _ in range(ROUNDS):
        sound = CASES[name].sound(draw)
        for data in (sound, *damaged(draw, sound)):
            compare(name, data)


@pytest.mark.parametrize("name", SHORTCUTS)
def test_the_shortcut_leads_where_the_long_way_does(name: str, tmp_path: Path) -> None:
    """It has an answer to all that is sound, and no wrong one to anything."""
    draw, (make, answers) = Random(name), SHORTCUTS[name]
    for _ in range(ROUNDS):
        sound = make(draw)
        assert answers(tmp_path, sound)
        for data in damaged(draw, sound):
            answers(tmp_path, data)


@pytest.mark.parametrize("held", [0, 2000])
def test_the_size_of_the_cache_changes_nothing(held: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Bases that were dropped are rebuilt."""
    monkeypatch.setattr(store_module, "HELD_BYTES_MAX", held)
    assert all(compare_reads(tmp_path, indexed(Random(seed))) for seed in range(50))


@pytest.mark.parametrize("size", [15, 16, 65_535, 65_536, 65_553, 1 << 20])
def test_the_largest_sums(size: int) -> None:
    """Bytes of 255 take a stream's checksum as far as it goes."""
    assert BUILT is not None
    data = b"\xff" * size
    entry = encode(Item(b"", BLOB, data, raw=zlib.compress(data)))
    assert BUILT.entry_data(entry + bytes(20), 20, 0, len(entry), size) == data


def test_deltas_in_a_circle(tmp_path: Path) -> None:
    """They are left to the long way, which says so."""
    one, other = b"1" * 20, b"2" * 20
    steps = delta(b"base", insert=b"x")
    write_pack(tmp_path, [Item(one, REF_DELTA, steps, other), Item(other, REF_DELTA, steps, one)])
    made = ObjectStore(tmp_path).shortcut
    assert made is not None
    assert made.read(one) is None


def nested(name: bytes, depth: int, mode: bytes = b"100644") -> list[Item]:
    """Trees of one entry each, the outermost last, around one file."""
    found = [FILE]
    for level in range(depth):
        data = b"%s %s\0%s" % (b"40000" if level else mode, name, found[-1].name)
        found.append(Item(object_id(data, TREE), TREE, data))
    return found


@pytest.mark.parametrize(
    ("packed", "parents", "path"),
    [
        (nested(b"a", 200), 0, b"/".join([b"a"] * 200)),
        (nested(b"a" * 3000, 2), 0, b"a" * 3000 + b"/" + b"a" * 3000),
        (nested(b"a", 1, b"644"), 0, b"a"),
        (nested(b"a", 1), 65, b"a"),
    ],
    ids=["deep", "long", "mode", "parents"],
)
def test_what_is_unusual_goes_the_long_way(packed: list[Item], parents: int, path: bytes, tmp_path: Path) -> None:
    """The shortcut gives up, and the file is found."""
    write_pack(tmp_path, packed)
    store = ObjectStore(tmp_path)
    commits = ((b"", packed[-1].name, (store.form.empty_tree,) * parents),)
    assert store.shortcut is not None
    assert store.shortcut.introduce(commits, store.read) is None
    assert introduce(Walker(store), History(0, commits)).added == (FILE.name + path + b"\0",)
