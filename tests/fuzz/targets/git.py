"""Files of a Git repository: errors of ours or the answer that another reader gives."""

from __future__ import annotations

import contextlib
import io
import tempfile
import zlib
from collections.abc import Iterator
from functools import cache
from hashlib import sha1
from pathlib import Path

from dulwich import commit_graph as other_graph
from dulwich import midx as other_midx
from dulwich._pack import apply_delta
from dulwich.object_format import SHA1
from dulwich.pack import Pack as OtherPack
from dulwich.pack import load_pack_index_file

from gossip.connectors.git.history.commit_graph import read_commit_graph
from gossip.connectors.git.objects.store import ObjectStore
from gossip.connectors.git.packs.delta import copies_of
from gossip.connectors.git.packs.index import MultiPackIndex, PackIndex, PartIndex
from gossip.schemas.errors import PermanentError
from tests.fuzz.harness import target
from tests.unit.git import handmade
from tests.unit.git.handmade import REF_DELTA, WORDS, Item, blob, delta, index_v1, index_v2, multi_index, object_id
from tests.unit.git.reading import read_pack

BASE = b"one line of the base\n" * 3
ITEMS = [
    blob(BASE),
    Item(object_id(BASE + b"x"), REF_DELTA, delta(BASE, insert=b"x"), object_id(BASE)),
    Item(object_id(BASE + b"y"), handmade.OFS_DELTA, delta(BASE, insert=b"y"), len(handmade.encode(blob(BASE)))),
    blob(b""),
]
ITEMS = [ITEMS[0], ITEMS[2], ITEMS[1], ITEMS[3]]
PACK_HEAD = b"PACK\0\0\0\2"


@cache
def folder() -> tempfile.TemporaryDirectory[str]:
    """An object folder for one input after the other."""
    made = tempfile.TemporaryDirectory()
    for name in ("pack", "info"):
        (Path(made.name) / name).mkdir()
    return made


def put(name: str, data: bytes) -> Path:
    """Write a file of the folder anew: what an earlier input mapped keeps its bytes."""
    path = Path(folder().name) / name
    path.unlink(missing_ok=True)
    path.write_bytes(data)
    return path


def sealed(data: bytes) -> bytes:
    """The bytes with the checksum that they should end with, so that what is behind it is reached."""
    return data[:-20] + sha1(data[:-20], usedforsecurity=False).digest()


def index_seeds() -> Iterator[tuple[str, bytes]]:
    """Both versions, and large offsets."""
    packed, names = handmade.pack_bytes(ITEMS)
    yield "v1", index_v1(names, packed)
    yield "v2", index_v2(names, pack=packed)
    yield "large", index_v2(names, large=True)


@target("git-index", index_seeds)
def check_index(data: bytes) -> None:
    """Entries are what the other reader says, and each is found by its name."""
    data = sealed(data)
    path = put("pack/pack-1.idx", data)
    ours = None
    with contextlib.suppress(PermanentError):
        index = PackIndex(path)
        ours = [(index.name(at), index.offset(at), index.crc(at)) for at in range(index.count)]
        assert [offset for _, offset, _ in ours] == list(index.offsets())
        names = [name for name, _, _ in ours]
        assert [name for first in range(256) for name in index.names(first)] == names
        if names == sorted(set(names)):
            lost = [name for at, name in enumerate(names) if index.find(name) != at]
            assert not [name for name in lost if name in index.names(name[0])]
    try:
        with contextlib.closing(load_pack_index_file(path, io.BytesIO(data), SHA1)) as other:
            other.check()
            theirs = [tuple(entry) for entry in other.iterentries()]
    except Exception:  # whatever it raises: it is not sure of the file either
        return
    assert ours is None or ours == theirs  # it also reads what was cut short


def pack_seeds() -> Iterator[tuple[str, bytes]]:
    """An index, and its pack behind it."""
    for name, items in (("deltas", ITEMS), ("blob", ITEMS[:1])):
        packed, names = handmade.pack_bytes(items)
        yield name, index_v2(names, pack=packed) + packed


@target("git-pack", pack_seeds)
def check_pack(data: bytes) -> None:
    """Planned and read one by one it gives the same, and all that the other reader can prove is among it."""
    index, _, packed = data.partition(PACK_HEAD)
    path = put("pack/pack-1.pack", PACK_HEAD + packed)
    put("pack/pack-1.idx", index)
    store = ObjectStore(Path(folder().name))
    if not store.packs.files:
        return
    (file,) = store.packs.files
    read: dict[bytes, bytes | str] = {}
    names = [file.index.name(at) for at in range(file.index.count)]
    if [file.index.find(name) for name in names] != list(range(len(names))):
        return  # what is found in such an index is chance
    for name in names:
        try:
            kind, content = store.read(name)
            assert not file.doubt or object_id(content, kind) == name
            read[name] = content
        except PermanentError as err:
            read[name] = str(err)
    with contextlib.suppress(PermanentError):
        for name, content in read_pack(path).blobs.items():
            assert file.doubt or isinstance(read[name], str) or read[name] == content
    with contextlib.closing(OtherPack(str(path.with_suffix("")), object_format=SHA1)) as other:
        for name, content in read.items():
            if isinstance(content, str) and ("circle" in content or "past the end" in content):
                continue  # the other would go round for ever, or take the checksum for an entry
            try:
                kind, raw = other.get_raw(name)
                proven = object_id(raw, kind) == name
            except Exception:
                continue
            assert not proven or content == raw


def multi_seeds() -> Iterator[tuple[str, bytes]]:
    """Two packs; small offsets and large ones."""
    objects = [(object_id(b"%d" % n), n % 2, 12 + 40 * n) for n in range(6)]
    yield "small", multi_index(["pack-1", "pack-2"], objects)
    yield "large", multi_index(["pack-1", "pack-2"], objects, large=True)


@target("git-multi-pack-index", multi_seeds)
def check_multi(data: bytes) -> None:
    """Places are what the other reader says."""
    path = put("pack/multi-pack-index", sealed(data))
    ours = None
    try:
        multi = MultiPackIndex(path)
        ours = {multi.name(at): multi.place(at) for at in range(multi.count)}
        for number in range(len(multi.packs)):
            part = PartIndex(multi, number)
            assert len(part.offsets()) == part.count == sum(len(part.names(first)) for first in range(256))
    except PermanentError:
        pass
    finally:
        path.unlink()
    try:
        other = other_midx.MultiPackIndex("x", contents=sealed(data), size=len(data))
        theirs = {name: (other.pack_names.index(pack), offset) for name, pack, offset in other.iterentries()}
    except Exception:
        return
    assert ours is None or ours == theirs or len(set(other.pack_names)) < len(other.pack_names)


def graph_seeds() -> Iterator[tuple[str, bytes]]:
    """Five commits, one of them a merge of three."""
    names = [object_id(b"%d" % n, handmade.COMMIT) for n in range(5)]
    graph = other_graph.CommitGraph(object_format=SHA1)
    for at, name in enumerate(sorted(names)):
        parents = [one.hex().encode() for one in sorted(names)[:at]][: 3 if at == 4 else 1]
        entry = other_graph.CommitGraphEntry(name.hex().encode(), b"ab" * 20, parents, at + 1, 1_700_000_000 + at)
        graph.entries.append(entry)
    graph._oid_to_index = {name: at for at, name in enumerate(sorted(names))}
    out = io.BytesIO()
    graph.write_to_file(out)
    yield "merge", out.getvalue()


@target("git-commit-graph", graph_seeds)
def check_graph(data: bytes) -> None:
    """Commits are what the other reader says."""
    data = sealed(data)
    path = put("info/commit-graph", data)
    graph = read_commit_graph([Path(folder().name)])
    ours = {name: graph.get(name) for name in graph.names()}
    path.unlink()
    try:
        other = other_graph.CommitGraph.from_file(io.BytesIO(data))
    except Exception:
        return
    for entry in other:
        found = ours.get(bytes.fromhex(entry.commit_id.decode()))
        if found is not None:
            parents = tuple(bytes.fromhex(parent.decode()) for parent in entry.parents)
            assert (found.tree.hex().encode(), found.time) == (entry.tree_id, entry.commit_time)
            assert found.parents == parents


@target("git-loose", lambda: [("blob", b"blob 3\0abc"), ("tree", b"tree 0\0"), ("raw", zlib.compress(b"blob 1\0a"))])
def check_loose(data: bytes) -> None:
    """An object is read if its header fits, as it is and compressed."""
    store = ObjectStore(Path(folder().name))
    name = sha1(data, usedforsecurity=False).digest()
    (Path(folder().name) / name.hex()[:2]).mkdir(exist_ok=True)
    for raw in (data, zlib.compress(data)):
        path = put(f"{name.hex()[:2]}/{name.hex()[2:]}", raw)
        try:
            kind, content = store.read(name)
            assert data == WORDS[kind] + b" %d\0" % len(content) + content
        except PermanentError:
            pass
        finally:
            path.unlink()


@target("git-delta", lambda: [("insert", BASE + b"\n--\n" + delta(BASE, insert=b"and more"))])
def check_delta(data: bytes) -> None:
    """What a delta is said to copy is what it copies."""
    base, _, change = data.partition(b"\n--\n")
    try:
        made = b"".join(apply_delta(base, change))
    except Exception:
        return
    copies = copies_of(change, len(made))
    assert [made[at : at + size] for at, _, size in copies] == [base[start : start + size] for _, start, size in copies]
    ends = [at + size for at, _, size in copies]
    assert all(end <= at for end, (at, *_) in zip(ends, copies[1:], strict=False))
    assert not ends or ends[-1] <= len(made)
