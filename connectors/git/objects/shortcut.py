"""The short way to packed objects, in C: for what is as it should be.

It has no C implementation, for it answers nothing that the long way does not: where it has an answer, that is the one
of `ObjectStore.read` or of the walk in Python. Of all that is damaged, unusual or elsewhere it says None, and the long
way meets the reason.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

from gossip.connectors.git.native import GIT
from gossip.connectors.git.packs import pack
from gossip.connectors.git.packs.index import PackIndex
from gossip.engine.native import extension

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from gossip.connectors.git.packs.file import PackFile

HELD_BYTES_MAX = 16 * 1024 * 1024
"""Objects that are kept, as bases of deltas and as parents of the next commit's trees."""


class Shortcut(Protocol):
    """The objects of some packs."""

    def read(self, name: bytes, /) -> tuple[int, bytes] | None:
        """(kind, content) of an object."""

    def introduce(
        self,
        commits: tuple[tuple[bytes, bytes, tuple[bytes, ...]], ...],
        elsewhere: Callable[[bytes], tuple[int, bytes]],
        /,
    ) -> tuple[tuple[bytes, ...], list[tuple[bytes, bytes]]] | None:
        """`Introduced.added` of a run of commits, and (path, blob id) of the files in it that these packs lack.

        `elsewhere` reads the trees that they do not give; what it raises is passed on.
        """


def shortcut_to(files: Iterable[PackFile], name_bytes: int) -> Shortcut | None:
    """To the first packs, as far as nothing has to be checked of them; None without the extension."""
    module = extension(GIT)
    if module is None:
        return None
    mapped = []
    for file in files:
        if file.checks is not None or not isinstance(file.index, PackIndex) or file.index.mapped is None:
            break
        mapped.append((file.pack.map, file.index.mapped))
    made: Shortcut = module.Shortcut(tuple(mapped), name_bytes, pack.OBJECT_BYTES_MAX, HELD_BYTES_MAX)
    return made
