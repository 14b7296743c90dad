"""What Git writes that libgit2 cannot read: refs in tables, and an index with SHA-256 ids or in two files."""

from __future__ import annotations

import os
import struct
from typing import TYPE_CHECKING
from zlib import crc32

from gossip.connectors.git.checkout.index import read_index
from gossip.connectors.git.packs.formats import SHA256
from gossip.connectors.git.refs.reftable import read_tables
from gossip.schemas.errors import PermanentError
from tests.fuzz.harness import target
from tests.fuzz.targets.git import folder, put
from tests.support.repo_storage import reftable_of

if TYPE_CHECKING:
    from collections.abc import Iterator

_HEAD, _FOOT = 24, 68
_ENTRY = struct.Struct(">10L32sH")


def table_seeds() -> Iterator[tuple[str, bytes]]:
    """HEAD and a branch."""
    yield "branch", reftable_of(b"refs/heads/a", bytes(range(20)))[:-_FOOT]


@target("git-reftable", table_seeds)
def check_reftable(data: bytes) -> None:
    """Names and ids, or an error of ours: with a footer that fits."""
    footer = data[:_HEAD] + bytes(_FOOT - _HEAD - 4)
    put("one.ref", data + footer + crc32(footer).to_bytes(4))
    put("tables.list", b"one.ref\n")
    try:
        refs = read_tables(os.fsencode(folder().name))
    except PermanentError:
        return
    assert all(isinstance(value, tuple) or len(value) in (20, 32) for value in refs.values())


def index_seeds() -> Iterator[tuple[str, bytes]]:
    """Two files."""
    rows = b"".join(_ENTRY.pack(*([7] * 6), 0o100644, 0, 0, 9, bytes(32), 3) + b"a/%d" % n + bytes(3) for n in (1, 2))
    yield "files", b"DIRC" + struct.pack(">2L", 2, 2) + rows
    yield "compressed", b"DIRC" + struct.pack(">2L", 4, 1) + rows[: _ENTRY.size] + b"\0a/1\0"
    linked = bytes([1]) * SHA256.size + 2 * struct.pack(">2LQL", 1, 1, 1 << 33, 0)
    yield "linked", b"DIRC" + struct.pack(">2L", 2, 0) + b"link" + struct.pack(">L", len(linked)) + linked


@target("git-sha256-index", index_seeds)
def check_index(data: bytes) -> None:
    """Files with their ids, or an error of ours: with a checksum that fits."""
    try:
        path = put("index", data + SHA256.digest(data))
        index = read_index(path, SHA256, path.parent, lambda tree: [(b"a", tree)])
    except PermanentError:
        return
    assert all(len(entry.blob) == SHA256.size for entry in index.entries)
