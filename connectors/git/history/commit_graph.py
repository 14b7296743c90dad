"""A reader for Git's commit-graph files, which give the tree, parents and time of commits without reading them.

The format is https://git-scm.com/docs/commit-graph-format, version 1: one file, or a chain of layered files. It is only
a cache: a damaged, truncated or unknown file is ignored, and commits that it lacks come from the object store.
Checksums are verified. Files are memory-mapped, and commits are looked up on demand.
"""

from __future__ import annotations

import mmap
import struct
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.git.packs.formats import SHA1, ObjectFormat, is_hex_id
from gossip.connectors.git.packs.index import big_endian, find_name
from gossip.connectors.git.packs.mapping import mapped

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

GRAPH_BYTES_MAX = 1 << 30
CHAIN_FILES_MAX = 64
_HEADER = struct.Struct(">4sBBBB")
_CHUNK = struct.Struct(">4sQ")
_EDGE = struct.Struct(">I")
_FANOUT_BYTES = 1024
_SIGNATURE, _VERSION = b"CGPH", 1
_NO_PARENT = 0x70000000
_MORE = 0x80000000
"""Flag. In the second parent field it refers to the list of extra edges; in that list it marks the last parent."""
_TIME_MASK = (1 << 34) - 1


class GraphCommit(NamedTuple):
    """One commit of the file."""

    name: bytes
    tree: bytes
    parents: tuple[bytes, ...]
    time: int
    """Committer time in seconds. The file has 34 bits for it, so times before 1970 or after 2514 are wrong."""


class _DamageError(Exception):
    """The file is inconsistent."""


class _File:
    """One file of a chain. Positions are those of its own commits, in name order."""

    def __init__(self, path: Path, form: ObjectFormat, bases: bytes = b"", checksum: bytes | None = None) -> None:
        """`bases` holds the checksums of the lower files, and `checksum` the expected one of this file, if known.

        Raises _DamageError and OSError.
        """
        self._name_bytes = name_bytes = form.size
        self._row = struct.Struct(f">{name_bytes}sIIQ")
        with path.open("rb") as file:
            size = path.stat().st_size
            if not _HEADER.size + _CHUNK.size + name_bytes <= size <= GRAPH_BYTES_MAX:
                raise _DamageError
            self.data = mapped(file.fileno())
        data = self.data
        signature, version, kind, chunks, below = _HEADER.unpack_from(data)
        if (signature, version, kind, below) != (_SIGNATURE, _VERSION, form.number, len(bases) // name_bytes):
            raise _DamageError
        with memoryview(data) as view, view[:-name_bytes] as body:
            found = form.digest(body)
        if found != data[-name_bytes:] or checksum not in (None, found):
            raise _DamageError
        parts = _chunks(data, chunks, name_bytes)
        nothing = (0, 0)
        if data[slice(*parts.get(b"BASE", nothing))] != bases:
            raise _DamageError
        fanout = data[slice(*parts.get(b"OIDF", nothing))]
        self._names_at, names_end = parts.get(b"OIDL", nothing)
        self._table_at, table_end = parts.get(b"CDAT", nothing)
        self._edges_at, self._edges_end = parts.get(b"EDGE", nothing)
        self.count = (names_end - self._names_at) // name_bytes
        if (
            len(fanout) != _FANOUT_BYTES
            or (names_end - self._names_at) % name_bytes
            or table_end - self._table_at != self.count * self._row.size
        ):
            raise _DamageError
        self._starts = [0, *big_endian("I", fanout)]
        if self._starts[-1] != self.count or any(a > b for a, b in pairwise(self._starts)):
            raise _DamageError

    def name(self, position: int) -> bytes:
        """The id of a commit."""
        start = self._names_at + self._name_bytes * position
        return self.data[start : start + self._name_bytes]

    def find(self, name: bytes) -> int | None:
        """The position of a commit."""
        return find_name(self.data, self._starts, self._names_at, self._name_bytes, name)

    def entry(self, position: int) -> tuple[bytes, tuple[int, ...], int]:
        """(tree, positions of the parents in the whole chain, time) of a commit. Raises _DamageError."""
        tree, first, second, packed = self._row.unpack_from(self.data, self._table_at + self._row.size * position)
        parents: tuple[int, ...] = ()
        if first != _NO_PARENT:
            parents = (first,)
            if second & _MORE:
                parents += tuple(self._extra(second & ~_MORE))
            elif second != _NO_PARENT:
                parents = (first, second)
        return tree, parents, packed & _TIME_MASK

    def _extra(self, number: int) -> Iterator[int]:
        """The second and further parents of a commit with three or more."""
        for at in range(self._edges_at + _EDGE.size * number, self._edges_end - _EDGE.size + 1, _EDGE.size):
            (value,) = _EDGE.unpack_from(self.data, at)
            yield value & ~_MORE
            if value & _MORE:
                return
        raise _DamageError


class CommitGraph:
    """The commits of all valid commit-graph files in some object folders."""

    def __init__(self, chains: list[list[_File]]) -> None:
        self._chains = chains

    def get(self, name: bytes) -> GraphCommit | None:
        """The commit with this id, or None if it is absent or its entry is damaged."""
        for files in self._chains:
            for file in files:
                position = file.find(name)
                if position is None:
                    continue
                try:
                    tree, parents, time = file.entry(position)
                    return GraphCommit(name, tree, tuple(_name_at(files, parent) for parent in parents), time)
                except _DamageError:
                    break
        return None

    def names(self) -> set[bytes]:
        """Ids of all commits of the files."""
        return {file.name(at) for files in self._chains for file in files for at in range(file.count)}


def _name_at(files: list[_File], position: int) -> bytes:
    """The id of the commit at a position, which counts through all files of a chain. Raises _DamageError."""
    for file in files:
        if position < file.count:
            return file.name(position)
        position -= file.count
    raise _DamageError


def read_commit_graph(folders: list[Path], form: ObjectFormat = SHA1) -> CommitGraph:
    """The commit graph of object folders: for each, its single file and the valid part of its chain."""
    return CommitGraph(
        [files for folder in folders for files in (_single(folder, form), _chain(folder, folders, form)) if files]
    )


def _single(folder: Path, form: ObjectFormat) -> list[_File]:
    try:
        return [_File(folder / "info" / "commit-graph", form)]
    except (_DamageError, OSError):
        return []


def _chain(folder: Path, folders: list[Path], form: ObjectFormat) -> list[_File]:
    """The files of a chain, from its base up to the first invalid one. Lower files may be in an alternate."""
    try:
        names = (folder / "info" / "commit-graphs" / "commit-graph-chain").read_text("ascii", "replace").split()
    except OSError:
        return []
    files: list[_File] = []
    bases = b""
    for name in names[:CHAIN_FILES_MAX]:
        if len(name) != 2 * form.size or not is_hex_id(name):
            break
        checksum = bytes.fromhex(name)
        paths = [each / "info" / "commit-graphs" / f"graph-{name}.graph" for each in (folder, *folders)]
        try:
            files.append(_File(next((path for path in paths if path.exists()), paths[0]), form, bases, checksum))
        except (_DamageError, OSError):
            break
        bases += checksum
    return files


def _chunks(data: mmap.mmap, count: int, name_bytes: int) -> dict[bytes, tuple[int, int]]:
    """The start and end offset of each chunk, by name. Raises _DamageError."""
    if len(data) < _HEADER.size + (count + 1) * _CHUNK.size + name_bytes:
        raise _DamageError
    marks = [_CHUNK.unpack_from(data, _HEADER.size + number * _CHUNK.size) for number in range(count + 1)]
    if any(not 0 < start <= end <= len(data) - name_bytes for (_, start), (_, end) in pairwise(marks)):
        raise _DamageError
    return {name: (start, end) for (name, start), (_, end) in pairwise(marks)}
