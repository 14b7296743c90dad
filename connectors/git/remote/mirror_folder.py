"""Measures the folder of mirrors, and removes mirrors from it. A mirror that is needed again is fetched again.

The lock file of a mirror holds its size, and was last changed when the mirror was last fetched. So measuring thousands
of mirrors reads one small file for each.
"""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Callable
from contextlib import suppress
from io import FileIO
from pathlib import Path

from gossip.connectors.locks import locked

FAMILIES, MEMBER = ".families", ".member"
"""The folder with one subfolder for each family of forks, and the suffix of the files there that name a mirror."""
_OF_MIRROR = re.compile(r"(.*-[0-9a-f]{16}\.(?:git|content))(\.lock|\.making|\.pushed|\.watched)?")
_BLOCK_BYTES = 512


def note_size(mirror: str, lock: FileIO) -> int:
    """Measure the disk space of a mirror, store it in the mirror's held lock file, and return it."""
    size = 0
    with suppress(OSError):
        for folder, _, names in os.walk(mirror):
            size += sum(os.lstat(os.path.join(folder, name)).st_blocks * _BLOCK_BYTES for name in ("", *names))
        lock.truncate(0)
        lock.write(b"%d" % size)
    return size


def mark_watched(mirror: str) -> None:
    """Record that a mirror belongs to a watch. Those that only scans use are not its to remove. Raises OSError."""
    os.makedirs(os.path.dirname(mirror), mode=0o700, exist_ok=True)
    Path(f"{mirror}.watched").touch()


def remove_unwanted(folder: str, wanted: Callable[[str], bool]) -> None:
    """Remove a watch's mirrors whose paths are not `wanted`, and the files beside them."""
    removed = set()
    for mirror in _mirrors(folder):
        if not wanted(mirror) and os.path.exists(f"{mirror}.watched") and _remove(mirror, wanted):
            shutil.rmtree(f"{mirror}.pushed", ignore_errors=True)
            for suffix in (".lock", ".watched"):
                Path(mirror + suffix).unlink(missing_ok=True)
            removed.add(os.fsencode(os.path.basename(mirror)))
    for member in list(Path(folder, FAMILIES).glob(f"*/*{MEMBER}")) if removed else ():
        with suppress(OSError):
            if member.read_bytes() in removed:
                member.unlink()
                if not any(member.parent.glob(f"*{MEMBER}")):
                    shutil.rmtree(member.parent)


def shrink(folder: str, bytes_max: int | None, in_use: Callable[[str], bool]) -> int:
    """Remove the mirrors that were fetched longest ago until the rest fit into `bytes_max`. Returns their bytes.

    `in_use` gets the path of a mirror. It has to be true from before the mirror is fetched until it has been scanned.
    """
    measured = sorted((*_fetched_and_size(mirror), mirror) for mirror in _mirrors(folder) if os.path.isdir(mirror))
    total = sum(size for _, size, _ in measured)
    for _, size, mirror in measured:
        if bytes_max is not None and total > bytes_max and _remove(mirror, in_use):
            total -= size
    return total


def size_of(mirror: str) -> int:
    """The disk space of a mirror after its last fetch."""
    return _fetched_and_size(mirror)[1]


def _mirrors(folder: str) -> set[str]:
    with suppress(FileNotFoundError):
        return {os.path.join(folder, found[1]) for found in map(_OF_MIRROR.fullmatch, os.listdir(folder)) if found}
    return set()


def _fetched_and_size(mirror: str) -> tuple[float, int]:
    with suppress(OSError, ValueError), FileIO(f"{mirror}.lock") as file:
        return os.fstat(file.fileno()).st_mtime, int(file.read())
    with suppress(OSError), locked(f"{mirror}.lock", 0) as lock:  # an earlier version has fetched it
        return 0.0, note_size(mirror, lock)
    return 0.0, 0


def _remove(mirror: str, needed: Callable[[str], bool]) -> bool:
    with suppress(OSError), locked(f"{mirror}.lock", 0):
        if not needed(mirror):
            # It is renamed first, so that a kill never leaves half a mirror.
            shutil.rmtree(f"{mirror}.making", ignore_errors=True)
            with suppress(FileNotFoundError):
                os.rename(mirror, f"{mirror}.making")
            shutil.rmtree(f"{mirror}.making", ignore_errors=True)
            return True
    return False
