"""The object folders that a repository reads from: its own ones, and those that `info/alternates` names."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING

from gossip.connectors.git.quoting import unquoted
from gossip.connectors.git.shortage import raise_if_shortage
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

ALTERNATES_DEPTH_MAX = 5
FETCHED_TIPS = "info/gossip-tips"
"""In the object folder of a mirror that has borrowed packs: every id that its refs have had, one a line. Only the
objects that these lead to belong to the repository.
"""


def object_folders(own: Iterable[Path], losses: list[Loss]) -> list[Path]:
    """The folders in `own` and their alternates, each once. A missing alternate is added to `losses`."""
    seen: set[Path] = set()
    return [found for folder in own for found in _with_alternates(folder, 0, seen, losses)]


def _with_alternates(folder: Path, depth: int, seen: set[Path], losses: list[Loss]) -> Iterator[Path]:
    real = folder.resolve()
    if real in seen:
        return
    seen.add(real)
    yield folder
    try:
        lines = (folder / "info" / "alternates").read_bytes().splitlines()
    except OSError as err:
        raise_if_shortage(err)
        return
    for line in lines:
        if not line or line.startswith(b"#"):
            continue
        other = folder / Path(os.fsdecode(unquoted(line)))
        if not os.path.isdir(other):  # unlike pathlib, also False for an invalid name
            losses.append(Loss("unreadable", str(other), "alternate object folder: no such folder"))
            continue
        if depth >= ALTERNATES_DEPTH_MAX and other.resolve() not in seen:
            why = f"alternate object folders of one another, over {ALTERNATES_DEPTH_MAX} levels"
            losses.append(Loss("unreadable", str(other), why))
            continue
        yield from _with_alternates(other, depth + 1, seen, losses)


def names_in(folder: Path, losses: list[Loss]) -> list[str]:
    """The names in a subfolder of an object folder. One that cannot be listed is added to `losses`, once."""
    try:
        return os.listdir(folder)
    except (FileNotFoundError, NotADirectoryError):
        return []  # Git removes folders that are empty
    except OSError as err:
        raise_if_shortage(err)
        loss = Loss("unreadable", str(folder), err.strerror or str(err))
        if loss not in losses:
            losses.append(loss)
        return []
