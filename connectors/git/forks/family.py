"""The folder of a family, beside the mirrors. It is only a cache, and may be deleted at any time.

It has a file for each member, which is named by the member's key and holds the name of its mirror. So a fork finds
relatives that are no targets of this run, and a rename changes only one file.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from gossip.connectors.git.remote.mirror_folder import FAMILIES, MEMBER


class Family:
    """A family as one member sees it. `ancestry` holds the keys of that member and its ancestors."""

    def __init__(self, mirror: str, ancestry: Sequence[str]) -> None:
        self._mirror = Path(mirror)
        self.folder = self._mirror.parent / FAMILIES / ancestry[-1]
        self._own, *self._ancestors = (self.folder / f"{key}{MEMBER}" for key in ancestry)

    def join(self) -> None:
        """Record where the member's mirror is. Raises OSError."""
        if self._mirror_of(self._own) != self._mirror:
            self.folder.mkdir(parents=True, exist_ok=True)
            self._own.write_bytes(os.fsencode(self._mirror.name))

    def has_others(self) -> bool:
        """Return whether another member has been fetched here. Raises OSError."""
        return any(file != self._own for file in self.folder.glob(f"*{MEMBER}"))

    def mirrors(self) -> Iterator[Path]:
        """Yield where the others' mirrors were: ancestors first, then in the order of joining. Raises OSError."""
        yield from filter(None, map(self._mirror_of, self._ancestors))
        others = set(self.folder.glob(f"*{MEMBER}")) - {self._own, *self._ancestors}
        yield from filter(None, map(self._mirror_of, sorted(others, key=os.path.getmtime)))

    def _mirror_of(self, member: Path) -> Path | None:
        with suppress(OSError, ValueError):
            name = member.read_text("ascii")
            return self._mirror.with_name(name) if name.isprintable() and name.endswith(".git") else None
        return None
