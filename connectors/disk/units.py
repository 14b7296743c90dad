"""How files are cut into units.

Reading ahead: a disk gives many files at once much sooner than one after the other.
"""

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
"""These three are of remembered units, whose ids would change with them."""
_FINER = 4
"""Other units are so much smaller: no worker waits long for the last one."""


def batched(files: Iterator[tuple[bytes, int]], *, remembered: bool = False) -> Iterator[tuple[tuple[bytes, ...], int]]:
    """(paths, bytes) of units of about UNIT_BYTES, or a part of that.

    `remembered`: some names end a unit whatever it holds, so that a new file changes the units near it and not all that
    follow.
    """
    batch: list[bytes] = []
    total = 0
    bytes_max, files_max = (most if remembered else most // _FINER for most in (UNIT_BYTES, UNIT_FILES_MAX))
    for path, size in files:
        batch.append(path)
        total += size
        last = remembered and crc32(path) % UNIT_FILES_MEAN == 0
        if last or total >= bytes_max or len(batch) >= files_max:
            yield tuple(batch), total
            batch, total = [], 0
    if batch:
        yield tuple(batch), total


FILES_PER_LOOK = 8


def read_ahead(root: bytes, paths: Sequence[bytes]) -> Iterator[tuple[bytes, bytes]]:
    """(full path, path) of files in a folder, to be read in turn. Once that has gone to the disk, the system is asked
    for all that follow. Not before: to ask for a file that is in memory takes half as long as to read it.
    """
    above = os.path.join(root, b"")
    before, asked = _blocks_read(), False
    for number, path in enumerate(paths):
        if not asked and number % FILES_PER_LOOK == 1 and _blocks_read() != before:
            asked = True
            for later in paths[number:]:
                _ask_for(above + later)
        yield above + path, path


def _blocks_read() -> int:
    """From disks, by this process; always 0 on a system that takes no advice."""
    if not hasattr(os, "posix_fadvise"):
        return 0
    import resource

    return resource.getrusage(resource.RUSAGE_SELF).ru_inblock


def _ask_for(full: bytes) -> None:
    with suppress(OSError):  # reading it will say what is wrong
        handle = os.open(full, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
        try:
            os.posix_fadvise(handle, 0, WHOLE_BYTES_MAX, os.POSIX_FADV_WILLNEED)
        finally:
            os.close(handle)
