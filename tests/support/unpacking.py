"""Unpacking the archives that are committed with the tests."""

from __future__ import annotations

import tarfile
from pathlib import Path


def unpack(path: Path, folder: Path) -> None:
    """Python has filters of extraction from 3.11.4 on (PEP 706); Debian 12's is older."""
    with tarfile.open(path) as archive:
        archive.extraction_filter = getattr(tarfile, "data_filter", None)
        archive.extractall(folder)
