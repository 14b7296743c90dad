"""Files on this machine: which are held whole, how they are cut into units, and when they are read ahead."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

import pytest
from blake3 import blake3

from gossip.connectors.disk import units
from gossip.connectors.disk.reading import CHUNK_BYTES, WHOLE_BYTES_MAX, document_of
from gossip.connectors.disk.units import batched
from gossip.schemas.protocols import Document

if TYPE_CHECKING:
    from pathlib import Path

SIZES = (0, 1, CHUNK_BYTES, CHUNK_BYTES + 1, WHOLE_BYTES_MAX - 1, WHOLE_BYTES_MAX, WHOLE_BYTES_MAX + 1)


@pytest.mark.parametrize("size", SIZES)
@pytest.mark.parametrize("was", [None, 0, WHOLE_BYTES_MAX - 1])
def test_chunks_and_version_are_those_of_what_is_read(tmp_path: Path, size: int, was: int | None) -> None:
    """Also where a file has grown or shrunk since its size `was` asked for. A small one is held whole."""
    data = os.urandom(size)
    (tmp_path / "a").write_bytes(data)
    with (tmp_path / "a").open("rb") as file:
        document = document_of(file.fileno(), b"a", size if was is None else was)
        assert isinstance(document, Document)
        assert document.seekable is not None
        assert list(document.chunks) == [data[at : at + CHUNK_BYTES] for at in range(0, size or 1, CHUNK_BYTES)]
        assert (document.version(), document.seekable().read()) == (b"a\0" + blake3(data).digest(), data)
        assert (document.lineage and document.lineage.data) == (data if size < WHOLE_BYTES_MAX else None)


@pytest.mark.parametrize(("incremental", "lengths"), [(True, [4, 1]), (False, [1] * 5)])
def test_incremental_units_keep_their_size(incremental: bool, lengths: list[int]) -> None:
    """Else a state would know none of them any more."""
    files = ((b"%d" % number, 1 << 20) for number in range(5))
    assert [len(batch.paths) for batch in batched(files, incremental=incremental)] == lengths


@pytest.mark.parametrize(
    ("suffix", "lengths"), [(b"txt", [16, 16, 8]), (b"PNG", [40]), (b"pdf", [3] * 13 + [1]), (b"pdf/a", [16, 16, 8])]
)
def test_units_have_about_the_same_work(suffix: bytes, lengths: list[int]) -> None:
    """A byte of an image costs less than one of text, and one of a document more."""
    files = [(b"%d.%s" % (number, suffix), 64 << 10) for number in range(40)]
    batches = list(batched(iter(files)))
    assert [(len(batch.paths), batch.size) for batch in batches] == [(count, count << 16) for count in lengths]


@pytest.mark.skipif(not hasattr(os, "posix_fadvise"), reason="this system takes no advice")
@pytest.mark.parametrize(("blocks", "asked"), [([5, 5, 5], []), ([5, 5, 6], [9, 11])])
def test_files_are_asked_for_once_reading_goes_to_the_disk(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, blocks: list[int], asked: list[int]
) -> None:
    """Those that follow, but for one that is gone and a link. All are given in any case."""
    root, paths = os.fsencode(tmp_path), [b"%d" % size for size in range(13)]
    for size in (*range(10), 11):
        (tmp_path / str(size)).write_bytes(bytes(size))
    (tmp_path / "12").symlink_to("1")
    advised: list[int] = []
    monkeypatch.setattr(units, "_blocks_read", iter(blocks).__next__)
    monkeypatch.setattr(os, "posix_fadvise", lambda handle, *_: advised.append(os.fstat(handle).st_size))
    assert list(units.read_ahead(root, paths)) == [(os.path.join(root, path), path) for path in paths]
    assert advised == asked
