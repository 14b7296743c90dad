"""Batching files into units, and prefetching the files of a unit: a disk serves parallel requests much faster."""

from __future__ import annotations

import os
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple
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

_FILE_WORK = 2048
"""Work is counted in bytes of text that take as long to scan. This is the work of opening a file."""
_PACKED_WORK, _PACKED_WORK_PER_BYTE = 128 * 1024, 4
"""The work of a file that is unpacked or has its text extracted."""
_MEDIA_BYTES_PER_WORK = 32
"""Images, fonts and other binary files are read, but not searched."""
_PACKED = frozenset(
    b"7z aar apk bz2 deb doc docx ear gz jar msg nupkg odp ods odt pdf ppt pptx rpm tgz war whl xls xlsb xlsm xlsx xz "
    b"zip zst".split()
)
_MEDIA = frozenset(b"avif eot gif icns ico jpeg jpg mov mp3 mp4 ogg otf png psd ttf wav webm webp woff woff2".split())


class Batch(NamedTuple):
    """The files of one unit, their total size, and an estimate of the work of scanning them."""

    paths: tuple[bytes, ...]
    size: int
    work: int


def batched(files: Iterator[tuple[bytes, int]], *, incremental: bool = False) -> Iterator[Batch]:
    """Yield the units of files that are given by path and size.

    If `incremental`, a unit has about UNIT_BYTES, and some file names always end one, so that a new file changes only
    the units near it. Otherwise units have about the same work.
    """
    batch: list[bytes] = []
    total = work = 0
    bytes_max, files_max = (most if incremental else most // _FINER for most in (UNIT_BYTES, UNIT_FILES_MAX))
    for path, size in files:
        batch.append(path)
        total += size
        work += _content_work(path, size)
        full = total >= bytes_max or ends_unit(path, size) if incremental else work >= bytes_max
        if full or len(batch) >= files_max:
            yield Batch(tuple(batch), total, work + _FILE_WORK * len(batch))
            batch, total, work = [], 0, 0
    if batch:
        yield Batch(tuple(batch), total, work + _FILE_WORK * len(batch))


def ends_unit(path: bytes, size: int) -> bool:
    """Whether a file is the last of its unit in an incremental scan, whichever files precede it."""
    return size >= UNIT_BYTES or crc32(path) % UNIT_FILES_MEAN == 0


def _content_work(path: bytes, size: int) -> int:
    """Guess the work of a file's content from its name. How the file is read depends on its content alone."""
    suffix = path.rpartition(b".")[2].lower()
    if suffix in _MEDIA:
        return size // _MEDIA_BYTES_PER_WORK
    return _PACKED_WORK + _PACKED_WORK_PER_BYTE * size if suffix in _PACKED else size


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
