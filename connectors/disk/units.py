"""How files are cut into units."""

from __future__ import annotations

from typing import TYPE_CHECKING
from zlib import crc32

if TYPE_CHECKING:
    from collections.abc import Iterator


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
