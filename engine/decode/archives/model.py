"""The limits and result types of the archive readers, and the display names of members."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, fields
from hashlib import blake2b

from gossip.schemas.errors import MisuseError

CHUNK_BYTES_MAX = 1024 * 1024
"""The largest chunk of a member."""

_ENDINGS = {
    ".tgz": ".tar",
    ".tbz": ".tar",
    ".tbz2": ".tar",
    ".txz": ".tar",
    ".tzst": ".tar",
    ".taz": ".tar",
    ".gz": "",
    ".bz2": "",
    ".xz": "",
    ".lzma": "",
    ".zst": "",
    ".rpm": ".cpio",
}


@dataclass(frozen=True, slots=True)
class Member:
    """A file inside the root (outermost) archive. It is an archive itself only if that could not be opened."""

    path: tuple[str, ...]
    """One name per nesting level, as stored, with undecodable bytes as `\\xNN`. A compressed tar or cpio is one level.
    An empty path is the root itself, yielded raw because it could not be read as the archive that it seemed to be.
    """
    chunks: Iterator[bytes]
    """The content, in chunks of at most 1 MiB. Read it before requesting the next member. An error ends the iterator
    and is yielded as a Problem after the member.
    """
    size: int | None = None
    """The size of the content, if it is known in advance."""
    link: str = ""
    """For a hard link, the name of the earlier member that has its content."""


@dataclass(frozen=True, slots=True)
class Problem:
    """A report that content inside the root could not be read, wholly or in part."""

    path: tuple[str, ...]
    """The affected member, or the archive whose whole remainder is affected. Empty for the root."""
    reason: str
    """A stable code: `damaged`, `encrypted`, `overlap`, `ratio`, `timeout`, `too-deep`, `too-large`,
    `too-many-entries`, `trailing-data`, `unreadable`, `unsupported`."""
    detail: str
    """A short explanation, which never quotes content."""


@dataclass(frozen=True, slots=True)
class ArchiveLimits:
    """Resource limits for one root archive. All must be positive, and entry <= archive <= root."""

    depth_max: int = 8
    """Nesting depth, counting the root. A deeper archive is yielded raw, as a file."""
    entries_max: int = 262_144
    """Entries of any type, over all levels of the root."""
    entry_bytes_max: int = 1 << 30
    """Content of one file. The rest is dropped."""
    archive_bytes_max: int = 8 << 30
    """Output of one archive on any level."""
    root_bytes_max: int = 16 << 30
    """Output of all archives of the root together, those of inner archives added to those of outer ones."""
    ratio_max: int = 128
    """Ratio of output to input, for each compressed entry and for the root."""
    ratio_floor_bytes: int = 16 << 20
    """The ratio limit applies only to output larger than this."""
    metadata_bytes_max: int = 16 << 20
    """Headers, long names and directories of one archive."""
    name_bytes_max: int = 4096
    """Longer names are cut and end in `~#` and 16 hex digits of their hash."""
    held_bytes_max: int = 64 << 20
    """Memory, over all levels, for streamed archives that need random access. Beyond it, a zip is read forward and a 7z
    is yielded raw.
    """
    window_bytes_max: int = 128 << 20
    """Memory of one xz, lzma or zstd decoder. It is halved for each further open decoder, down to 16 MiB."""
    seconds_max: float = 300.0
    """Time from the request for the first member, including the consumer's own time between members."""

    def __post_init__(self) -> None:
        for item in fields(self):
            if getattr(self, item.name) <= 0:
                raise MisuseError(f"archive limit {item.name} is {getattr(self, item.name)}: give more than 0")
        if not self.entry_bytes_max <= self.archive_bytes_max <= self.root_bytes_max:
            raise MisuseError("archive limits: entry_bytes_max <= archive_bytes_max <= root_bytes_max must hold")


@dataclass(slots=True)
class Entry:
    """A file, possibly an archive, as yielded by the reader of one format. Internal to this package."""

    name: str
    chunks: Iterator[bytes]
    """May raise Fault."""
    packed: Callable[[], int] | None = None
    """Returns the compressed size of the content, so far or in total. None if the content is not compressed."""
    may_nest: bool = True
    """False for a comment, which is no archive even if it begins like one."""
    size: int | None = None
    link: str = ""


@dataclass(frozen=True, slots=True)
class Trouble:
    """A failure after which the reader of one format continues. Internal to this package."""

    name: str | None
    """The affected entry, or None for the archive itself."""
    reason: str
    detail: str


def display(name: bytes, bytes_max: int) -> str:
    """Return a stored name as text, with undecodable bytes as `\\xNN`. A long name is truncated and gets a hash."""
    if len(name) > bytes_max:
        name = name[:bytes_max] + b"~#" + blake2b(name, digest_size=8).hexdigest().encode()
    return name.decode("utf-8", "backslashreplace")


def comment_entry(comments: list[bytes]) -> list[Entry]:
    """Return the comments of an archive as the file `<comment>`, or nothing if they are blank."""
    text = b"".join(comment + b"\n" for comment in comments if comment.strip(b"\0 \t\r\n"))
    chunks = (text[at : at + CHUNK_BYTES_MAX] for at in range(0, len(text), CHUNK_BYTES_MAX))
    return [Entry("<comment>", chunks, may_nest=False)] if text else []


def inner_name(name: str) -> str:
    """Return the name of a file after decompression: `a` for `logs/a.gz`, `a.tar` for `a.tgz`, else its base name."""
    base = name.rpartition("/")[2]
    dot = base.rfind(".")
    if dot > 0 and (ending := _ENDINGS.get(base[dot:].lower())) is not None:
        return base[:dot] + ending
    return base or name
