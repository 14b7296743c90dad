"""Batching files into units, and prefetching the files of a unit: a disk serves parallel requests much faster."""

from __future__ import annotations

import os
from contextlib import suppress
from typing import TYPE_CHECKING
from zlib import crc32

from gossip.connectors.disk.reading import WHOLE_BYTES_MAX

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

UNIT_BYTES = 4 * 1024 * 1024
UNIT_FILES_MAX = 512
UNIT_FILES_MEAN = 256
"""These three apply to incremental scans. Changing them changes the ids of units."""
_FINER = 4
"""Units of other scans are smaller by this factor, so that no worker waits long for the last one."""
FILES_PER_CHECK = 8


def batched(
    files: Iterator[tuple[bytes, int]], *, incremental: bool = False
) -> Iterator[tuple[tuple[bytes, ...], int]]:
    """Yield (paths, total bytes) for each unit of about UNIT_BYTES, or a fraction of that.

    If `incremental`, some file names always end a unit, so that a new file changes only the units near it.
    """
    batch: list[bytes] = []
    total = 0
    bytes_max, files_max = (most if incremental else most // _FINER for most in (UNIT_BYTES, UNIT_FILES_MAX))
    for path, size in files:
        batch.append(path)
        total += size
        last = incremental and crc32(path) % UNIT_FILES_MEAN == 0
        if last or total >= bytes_max or len(batch) >= files_max:
            yield tuple(batch), total
            batch, total = [], 0
    if batch:
        yield tuple(batch), total


def read_ahead(root: bytes, paths: Sequence[bytes]) -> Iterator[tuple[bytes, bytes]]:
    """Yield (full path, path) for each file. As soon as a read has hit the disk, prefetch all remaining files.

    Prefetching does not start earlier because, for a cached file, it costs half as much as the read itself.
    """
    above = os.path.join(root, b"")
    before, prefetched = _blocks_read(), False
    for number, path in enumerate(paths):
        if not prefetched and number % FILES_PER_CHECK == 1 and _blocks_read() != before:
            prefetched = True
            for later in paths[number:]:
                _prefetch(above + later)
        yield above + path, path


def _blocks_read() -> int:
    """The number of blocks that this process has read from disk; always 0 without `posix_fadvise`."""
    if not hasattr(os, "posix_fadvise"):
        return 0
    import resource

    return resource.getrusage(resource.RUSAGE_SELF).ru_inblock


def _prefetch(full: bytes) -> None:
    with suppress(OSError):  # the read will report the error
        handle = os.open(full, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
        try:
            os.posix_fadvise(handle, 0, WHOLE_BYTES_MAX, os.POSIX_FADV_WILLNEED)
        finally:
            os.close(handle)
