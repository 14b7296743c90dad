"""How files are cut into units."""

from __future__ import annotations

from typing import TYPE_CHECKING
from zlib import crc32

if TYPE_CHECKING:
    from collections.abc import Iterator


UNIT_BYTES = 4 * 1024 * 1024
UNIT_FILES_MAX = 512
UNIT_FILES_MEAN = 256


def batched(files: Iterator[tuple[bytes, int]], *, remembered: bool = False) -> Iterator[tuple[tuple[bytes, ...], int]]:
    """(paths, bytes) of units of about UNIT_BYTES.

    `remembered`: some names end a unit whatever it holds, so that a new file changes the units near it and not all that
    follow.
    """
    batch: list[bytes] = []
    total = 0
    for path, size in files:
        batch.append(path)
        total += size
        last = remembered and crc32(path) % UNIT_FILES_MEAN == 0
        if last or total >= UNIT_BYTES or len(batch) >= UNIT_FILES_MAX:
            yield tuple(batch), total
            batch, total = [], 0
    if batch:
        yield tuple(batch), total
