"""The contents of a blob of a container image, which is read once from its start to its end.

A layer is a whole file system, so the limits of an archive do not fit it. It has far higher ones, and each file in it
is a stored document with the usual limits. One file that exceeds them thus costs no other file.
"""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator
from typing import BinaryIO, NamedTuple, cast

from gossip.engine.decode.archives import ArchiveLimits, ChunkStream, Member, Problem, archive_kind, expand
from gossip.engine.decode.chunks import peek
from gossip.engine.decode.content import Content, Gap, Left, Policy, contents, member_contents
from gossip.schemas.selection import EVERYTHING, EXCLUDED, OVERSIZED, Selection

LAYER_BYTES_MAX = 256 << 30
LAYER_LIMITS = ArchiveLimits(
    entries_max=1 << 24,
    entry_bytes_max=LAYER_BYTES_MAX,
    archive_bytes_max=LAYER_BYTES_MAX,
    root_bytes_max=LAYER_BYTES_MAX,
    ratio_max=2048,  # more than gzip can reach: images hold large files of zeros, such as `lastlog`
    ratio_floor_bytes=8 << 30,
    metadata_bytes_max=16 << 30,
    seconds_max=math.inf,  # it would include the download, and waits for rate limits
)
HELD_BYTES_MAX = 16 << 20
"""Most bytes that are held of a zip or a program. Layers have many large ones, and each worker reads one."""
_KINDS = ("gzip", "tar", "zstd")
_EMPTY_TAR = bytes(1024)


class LayerReader(NamedTuple):
    """Reads blobs. `selection` applies to the files of a layer."""

    policy: Policy
    clock: Callable[[], float]
    selection: Selection = EVERYTHING

    def contents(self, name: str, chunks: Iterable[bytes], only: Collection[str] = ()) -> Iterator[Content]:
        """Yield the contents of a blob. If `only` names files of the layer, reading ends after the last of them.

        `chunks` is iterated a second time if a selected name is a hard link to an excluded file.
        """
        head, whole = peek(chunks)
        kind, left, linked = archive_kind(name, head), set(only), dict[bytes, str]()
        if kind is None or kind not in _KINDS:
            yield from contents(name, whole, self.policy, self.clock)
        else:
            for item in self._members(kind, name, whole):
                if not isinstance(item, Member):
                    yield Gap(f"archive-{item.reason}", item.path, item.detail)
                elif item.link:
                    if self.selection.excludes(_path(item.link)) and not self.selection.excludes(_path(item.path[0])):
                        linked[_path(item.link)] = item.path[0]
                elif not item.path:  # it only began like an archive
                    yield from contents(name, item.chunks, self.policy._replace(archives=False), self.clock)
                elif not only or item.path[0] in left:
                    yield from self._unpacked(item) if item.path == (name,) else self._file(item)
                    left.discard(item.path[0])
                    if only and not left:
                        return
        deque(whole, 0)  # the source checks the digest at the end
        if kind and linked:
            yield from self._linked(kind, name, iter(chunks), linked)

    def _members(self, kind: str, name: str, chunks: Iterable[bytes]) -> Iterator[Member | Problem]:
        return expand(kind, name, cast("BinaryIO", ChunkStream(chunks)), LAYER_LIMITS, self.clock, nested=False)

    def _linked(self, kind: str, name: str, chunks: Iterator[bytes], links: dict[bytes, str]) -> Iterator[Content]:
        """Yield the contents of the excluded files that have `links`. A link comes after its file has passed."""
        for item in self._members(kind, name, chunks):
            if isinstance(item, Member) and item.path and not item.link and links.pop(_path(item.path[0]), ""):
                yield from self._file(item, linked=True)
        deque(chunks, 0)
        for link in links.values():
            yield Gap("archive-unsupported", (link,), "it is a hard link to an excluded file that this layer lacks")

    def _unpacked(self, member: Member) -> Iterable[Content]:
        """Return the contents of a compressed blob without files. It has no path for the selection to apply to."""
        head, whole = peek(member.chunks)
        if head == _EMPTY_TAR:
            return ()
        return member_contents(member.path[0], whole, self.policy, self.clock, HELD_BYTES_MAX)

    def _file(self, member: Member, *, linked: bool = False) -> Iterable[Content]:
        name = member.path[0]
        if member.size == 0 and name.rpartition("/")[2].startswith(".wh."):
            return ()  # it marks a deletion, and the rules for paths would take it for the deleted file
        if not linked and self.selection.excludes(_path(name)):
            return (Left(EXCLUDED, member.path),)
        if self.selection.oversized(member.size):
            return (Left(OVERSIZED, member.path, f"{member.size:,} bytes"),)
        return member_contents(name, member.chunks, self.policy, self.clock, HELD_BYTES_MAX)


def _path(name: str) -> bytes:
    return name.removeprefix("./").lstrip("/").encode()
