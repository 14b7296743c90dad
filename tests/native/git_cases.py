"""How the C of the Git source is compared with Python, for any bytes; and bytes that are as they should be.

Tests change these bytes by seeded chance, the fuzzer by its own.
"""

from __future__ import annotations

import copy
import struct
import zlib
from array import array
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import Any

from gossip.connectors.git.history.walk import History, Walker, introduce
from gossip.connectors.git.native import GIT
from gossip.connectors.git.objects.store import ObjectStore
from gossip.connectors.git.packs import plan  # noqa: F401 - with the modules above, all that have C implementations
from gossip.connectors.git.packs.layout import NONE
from gossip.engine.native import IN_PYTHON, extension
from gossip.schemas.errors import PermanentError
from tests.unit.git import handmade
from tests.unit.git.handmade import BLOB, OFS_DELTA, REF_DELTA, TREE, Item, encode, header, object_id, varint

BUILT = extension(GIT)
MOST = 1 << 20
APART = b"\n--\n"
PACK_HEAD = b"PACK\0\0\0\2"
BASE = bytes(range(256)) * 300


def text(draw: Random) -> bytes:
    """Of any size, with repeats near and far, and some bytes so rare that their codes are long."""
    words = [bytes(min(int(draw.expovariate(0.1)), 255) for _ in range(draw.randint(1, 12))) for _ in range(40)]
    words += [b"\xff" * 300, draw.randbytes(40)]
    return b"".join(draw.choices(words, k=draw.choice((0, 1, 3, 20, 200, 600))))


def deflated(draw: Random, data: bytes) -> bytes:
    """Without the head and the sum of zlib: in stored, fixed and dynamic blocks, one or more."""
    packer = zlib.compressobj(draw.choice((0, 1, 6, 9)), wbits=-15, strategy=draw.randint(0, zlib.Z_FIXED))
    cut = draw.randint(0, len(data))
    flush = draw.choice((zlib.Z_NO_FLUSH, zlib.Z_SYNC_FLUSH, zlib.Z_BLOCK))
    return packer.compress(data[:cut]) + packer.flush(flush) + packer.compress(data[cut:]) + packer.flush()


def change(draw: Random, base: bytes) -> tuple[bytes, bytes]:
    """A delta, and what it makes of a base."""
    steps = made = b""
    for _ in range(draw.randint(0, 6)):
        start = draw.randint(0, len(base))
        piece = base[start : start + draw.choice((1, 200, 300, 0x10000))]
        if piece and draw.random() < 0.7:
            fields = struct.pack("<IH", start, len(piece) & 0xFFFF)
            steps += bytes([0x80 | sum(1 << n for n, byte in enumerate(fields) if byte), *filter(None, fields)])
        else:
            piece = draw.randbytes(draw.randint(1, 127))
            steps += bytes([len(piece)]) + piece
        made += piece
    return varint(len(base)) + varint(len(made)) + steps, made


def items(draw: Random) -> list[Item]:
    """Objects of all kinds, whole and as deltas by distance and by name. No two are alike."""
    found: list[Item] = []
    known: dict[bytes, tuple[int, bytes, int]] = {}
    at = 0
    for _ in range(draw.randint(1, 8)):
        kind, data = draw.randint(1, 4), text(draw)[:400]
        item = Item(object_id(data, kind), kind, data)
        if known and draw.random() < 0.7:
            name, (kind, base, offset) = draw.choice(list(known.items()))
            steps, data = change(draw, base)
            how, where = draw.choice(((OFS_DELTA, at - offset), (OFS_DELTA, at - offset), (REF_DELTA, name)))
            item = Item(object_id(data, kind), how, steps, where)
        if item.name not in known:
            known[item.name] = kind, data, at
            found.append(item)
            at += len(encode(item))
    return found


def commit(draw: Random) -> bytes:
    """With ids of either size, and with the times and committers that tools have written."""
    ids = [draw.randbytes(draw.choice((20, 32))).hex().encode() for _ in range(draw.randint(1, 4))]
    times = (b"1700000000", b"-5", b"9" * 18, b"9" * 19, b"", b"1 2", b"+0100", b"-0100")
    lines = [b"tree " + ids[0], *(b"parent " + name for name in ids[1:]), b"author a <a@b> 1 +0000"]
    for _ in range(draw.randint(0, 3)):
        zone = draw.choice((b" +0100", b" -0730", b"", b" +010", b" +01000", b" "))
        lines.append(b"committer " + draw.choice((b"c 7 <c@d> ", b" ", b"")) + draw.choice(times) + zone)
    return b"\n".join(lines) + draw.choice((b"", b"\n", b"\n\ncommitter e <f> 3 +0000\n"))


def entries(draw: Random) -> bytes:
    """The offsets of a pack's entries, and the pack."""
    pack, names = handmade.pack_bytes(items(draw))
    return array("H", [offset for _, offset in names]).tobytes() + APART + pack


def numbers(code: str, data: bytes) -> array[int]:
    """As many as the bytes make."""
    return array(code, data[: len(data) - len(data) % array(code).itemsize])


def _entry_data(data: bytes) -> list[tuple[Any, ...]]:
    """The bytes as an entry; and as blocks with the size and the sum that fit them, so that only they decide."""
    made, inflater = b"", zlib.decompressobj(-15)
    with suppress(zlib.error):
        for byte in data:  # one by one, to have what comes before damage
            made += inflater.decompress(bytes([byte]))
            if inflater.eof:
                break
    blocks = data.removesuffix(inflater.unused_data)
    entry = header(BLOB, len(made)) + b"\x78\x9c" + blocks + struct.pack(">I", zlib.adler32(made))
    cuts = ((0, len(entry), MOST), (0, len(entry) - 1, MOST), (0, 1 << 40, len(made)), (0, len(entry), 2), (1, 0, MOST))
    return [(data, 20, 0, len(data), MOST), *((entry + bytes(32), 32, *cut) for cut in cuts)]


def _plain_headers(data: bytes) -> list[tuple[Any, ...]]:
    offsets, _, pack = data.partition(APART)
    at = array("Q", [*sorted(numbers("H", offsets)), len(pack)])
    count = len(at) - 1
    blank = (bytearray(count), bytearray(count), array("I", [0]) * count, array("i", [NONE]) * count)
    known = (bytearray([BLOB] * count), *blank[1:])
    return [(pack, 20, at, 0, blank), *((pack, 32, at, first, known) for first in range(min(count, 9) + 1))]


def _in_pack_order(data: bytes) -> list[tuple[Any, ...]]:
    tables = [array("Q", numbers(code, data)) for code in "BHIQ"]
    return [(table, array("I", [0]) * len(table), array("Q", [7]) * (len(table) + 1)) for table in tables]


def _blob_families(data: bytes) -> list[tuple[Any, ...]]:
    bases = array("i", numbers("b", data[1::2]))
    return [(bytearray(data[::2][: len(bases)]), bases)]


def _families(draw: Random) -> bytes:
    count = draw.randint(0, 30)
    bases = (draw.choice((NONE, draw.randint(-2, node), draw.randint(0, count))) for node in range(count))
    return b"".join(struct.pack("Bb", draw.choice((BLOB, BLOB, TREE)), base) for base in bases)


def _entry(draw: Random) -> bytes:
    blocks = deflated(draw, text(draw))
    return draw.choice((blocks, blocks, encode(items(draw)[-1]) + bytes(20)))


@dataclass(frozen=True)
class Case:
    """How one C implementation is called."""

    sound: Callable[[Random], bytes]
    calls: Callable[[bytes], list[tuple[Any, ...]]]
    """Makes arguments of any bytes."""


CASES = {
    "blob_families": Case(_families, _blob_families),
    "commit_fields": Case(commit, lambda data: [(data,)]),
    "copied": Case(lambda draw: change(draw, BASE)[0], lambda data: [(data, size) for size in (-1, 0, 300, MOST)]),
    "entry_data": Case(_entry, _entry_data),
    "in_pack_order": Case(lambda draw: draw.randbytes(draw.randint(0, 400)), _in_pack_order),
    "patched": Case(lambda draw: change(draw, BASE)[0], lambda x: [(BASE, x, MOST), (BASE, x, 300), (b"", x, MOST)]),
    "plain_headers": Case(entries, _plain_headers),
}


def compare(name: str, data: bytes) -> None:
    """C and Python give the same, and leave the same in their arguments."""
    for arguments in CASES[name].calls(data):
        ours, theirs = copy.deepcopy(arguments), copy.deepcopy(arguments)
        assert (getattr(BUILT, name)(*ours), ours) == (IN_PYTHON[GIT, name](*theirs), theirs)


def stores(folder: Path, pack: bytes, index: bytes) -> tuple[ObjectStore, ObjectStore]:
    """Two of one pack: as it is made, and without its shortcut."""
    (folder / "pack").mkdir(exist_ok=True)
    for name, data in (("pack-1.pack", pack), ("pack-1.idx", index)):
        (folder / "pack" / name).unlink(missing_ok=True)  # what is mapped keeps its bytes
        (folder / "pack" / name).write_bytes(data)
    short, long = ObjectStore(folder), ObjectStore(folder)
    long.shortcut = None
    return short, long


def indexed(draw: Random) -> bytes:
    """An index, and its pack behind it."""
    pack, names = handmade.pack_bytes(items(draw))
    return handmade.index_v2(names, large=draw.random() < 0.3, pack=pack) + pack


def compare_reads(folder: Path, data: bytes) -> bool:
    """What the shortcut reads of `indexed` bytes, the long way reads too. Whether it read every object."""
    index, _, pack = data.partition(PACK_HEAD)
    short, long = stores(folder, PACK_HEAD + pack, index)
    assert short.shortcut is not None
    names = [file.index.name(entry) for file in short.packs.files for entry in range(file.index.count)]
    read = {name: short.shortcut.read(name) for name in (*names, *names[::-1], bytes(20), b"")}
    # Of a name that an index has twice, either may be found.
    found = {name: answer for name, answer in read.items() if answer is not None and names.count(name) < 2}
    assert found == {name: long.read(name) for name in found}
    return list(found) == names


def _name(number: int) -> bytes:
    return bytes([number]) * 20


def forest(draw: Random) -> bytes:
    """Commits as three bytes each, then trees as Git writes them. The id of the n-th is twenty times the byte n."""
    trees: list[bytes] = []
    files: dict[bytes, bytes] = {}
    for number in range(draw.randint(1, 10)):
        for name in draw.sample((b"a", b"a.b", b"a0", b"b", b"\xff", b"a b", b"long" * 9), draw.randint(0, 3)):
            mode = draw.choice((b"100644", b"100755", b"120000", b"160000", b"100664", *[b"40000"] * 4 * bool(number)))
            files.pop(name, None)
            files.pop(name + b"/", None)
            if mode == b"40000":
                files[name + b"/"] = b"%s %s\0%s" % (mode, name, _name(draw.randrange(number)))
            elif draw.random() < 0.8:
                files[name] = b"%s %s\0%s" % (mode, name, _name(draw.randint(200, 202)))
        trees.append(b"".join(raw for _, raw in sorted(files.items())))
    numbers = range(len(trees))
    commits = (bytes([draw.choice(numbers), *draw.choices([*numbers, 255, 255], k=2)]) for _ in range(6))
    return APART.join([b"".join(commits), *trees])


def compare_walks(folder: Path, data: bytes) -> bool:
    """What the shortcut says of a `forest`, the long way says too. Whether it said something."""
    table, *trees = data.split(APART)[:13]
    packed = [*(Item(_name(n), TREE, tree) for n, tree in enumerate(trees)), Item(_name(200), BLOB, b"")]
    pack, names = handmade.pack_bytes(packed)
    short, long = stores(folder, pack, handmade.index_v2(names, pack=pack))
    assert short.shortcut is not None
    rows = (table[at : at + 3] for at in range(0, len(table), 3))
    commits = tuple((row, _name(row[0]), tuple(_name(n) for n in row[1:] if n != 255)) for row in rows)
    try:
        if short.shortcut.introduce(commits, short.read) is None:
            return False
    except PermanentError:
        return False
    for many in (False, True):
        history = History(0, commits, many=many)
        assert introduce(Walker(short), history) == introduce(Walker(long), history)
    return True


SHORTCUTS = {"read": (indexed, compare_reads), "introduce": (forest, compare_walks)}
