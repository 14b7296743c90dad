"""A reader for Git's index (https://git-scm.com/docs/index-format): versions 2 to 4, split and sparse indexes.

libgit2 rejects split and sparse indexes, and takes twice as long to list the others.
"""

from __future__ import annotations

import os
import stat
import struct
from operator import attrgetter
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.git.packs.formats import offset_number
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterable, Iterator

    from gossip.connectors.git.packs.formats import ObjectFormat

HEADER, _TIMES = struct.Struct(">4s2L"), struct.Struct(">4L")
_EXTENDED, _TRUSTED, _STAGE, _NAME = 0x4000, 0x8000, 0x3000, 0x0FFF
_SKIPPED, _INTENDED = 0x4000 << 16, 0x2000 << 16
"""Flags of an entry; the last two are in a second word."""
HIDDEN = _TRUSTED | _SKIPPED
"""The flags that keep Git from looking at a file on disk."""
_FOLDER, _LINK = 0o040000, 0o160000
_LINKED, _SPARSE = b"link", b"sdir"
"""Names of extensions that change what the entries mean."""
_WORD_BITS, _WORD_BYTES = 64, 8

File = tuple[bytes, bytes]
"""Path and blob id."""


class Changed(NamedTuple):
    """A file on disk that differs from the index."""

    path: bytes
    gone: bool


class Entry(NamedTuple):
    """A file in the index."""

    path: bytes
    blob: bytes
    mode: int
    times: bytes = b""
    """The file's times when Git last checked it, in the format of `times_of`."""
    size: int = 0
    """The low 32 bits of the file's size at that time; 0 if Git has not checked it."""
    flags: int = 0

    @property
    def is_link(self) -> bool:
        """Whether the entry is a submodule."""
        return self.mode == _LINK

    @property
    def in_conflict(self) -> bool:
        """Whether the entry is one side of a merge conflict."""
        return bool(self.flags & _STAGE)

    @property
    def intended(self) -> bool:
        """Whether `git add -N` only announced the file: its content is not in the index."""
        return bool(self.flags & _INTENDED)

    @property
    def skipped(self) -> bool:
        """Whether the entry is marked skip-worktree, so that the file need not be in the checkout."""
        return bool(self.flags & _SKIPPED)

    @property
    def trusted(self) -> bool:
        """Whether the entry is marked assume-unchanged, so that Git never checks the file."""
        return bool(self.flags & _TRUSTED)


class Index(NamedTuple):
    """The content of an index file."""

    entries: tuple[Entry, ...] = ()
    """In path order."""
    plain: bool = True
    """Whether libgit2 can read it."""

    def files(self) -> Iterator[File]:
        """The entries that have content: all but submodules and files that `git add -N` only announced."""
        return (
            (path, blob) for path, blob, mode, _, _, flags in self.entries if mode != _LINK and not flags & _INTENDED
        )


def read_index(path: Path, form: ObjectFormat, folder: Path, below: Callable[[bytes], Iterable[File]]) -> Index:
    """Read the index at `path`, which is empty if the file does not exist. Raises PermanentError.

    `folder` holds the shared part of a split index, and `below` lists the files of a tree.
    """
    try:
        entries, extensions = _read(path, form)
        link = extensions.get(_LINKED, b"")
        if any(link[: form.size]):
            entries = _joined(entries, link, path, form, folder)
        if _FOLDER in map(attrgetter("mode"), entries):
            entries = list(_opened(entries, below))
    except FileNotFoundError as err:
        if Path(err.filename) == path:
            return Index()
        raise PermanentError(f"the index cannot be read: {err.filename} is missing, its other half") from err
    except OSError as err:
        raise PermanentError(f"the index cannot be read: {err.strerror}") from err
    except (IndexError, struct.error) as err:
        raise PermanentError("the index cannot be read: it is empty or cut short") from err
    except ValueError as err:
        raise PermanentError(f"the index cannot be read: {err}") from err
    return Index(tuple(entries), is_whole(extensions))


def is_whole(extensions: Container[bytes]) -> bool:
    """Whether an index with these extensions lists every file itself, being neither split nor sparse."""
    return _LINKED not in extensions and _SPARSE not in extensions


def _read(path: Path, form: ObjectFormat) -> tuple[list[Entry], dict[bytes, bytes]]:
    """The entries of a file, and its extensions by name. Raises ValueError."""
    body, version, count = read_body(path, form)
    entries, at = entries_in(body, version, count, form.size)
    return entries, extensions_in(body, at)


def read_body(path: Path, form: ObjectFormat) -> tuple[bytes, int, int]:
    """The content of an index file without its checksum, its version and its number of entries. Raises ValueError."""
    with open(os.open(path, os.O_RDONLY | os.O_CLOEXEC | os.O_NONBLOCK), "rb") as file:
        if not stat.S_ISREG(os.fstat(file.fileno()).st_mode):
            raise ValueError("it is no file")
        data = file.read()
    body, checksum = data[: -form.size], data[-form.size :]
    if any(checksum) and form.digest(body) != checksum:  # `index.skipHash` leaves it zero
        raise ValueError("its checksum does not fit its content")
    signature, version, count = HEADER.unpack_from(body)
    if signature != b"DIRC" or version not in (2, 3, 4):
        raise ValueError(f"version {version} is not 2, 3 or 4")
    return body, version, count


def extensions_in(body: bytes, at: int) -> dict[bytes, bytes]:
    """The extensions that begin at `at`, by name. Raises ValueError."""
    extensions = {}
    while at < len(body):
        name, size = struct.unpack_from(">4sL", body, at)
        if not name[:1].isupper() and name not in (_LINKED, _SPARSE):
            raise ValueError(f"it needs the extension {name.decode('ascii', 'backslashreplace')}")
        extensions[name] = body[at + 8 : at + 8 + size]
        at += 8 + size
    return extensions


def entries_in(data: bytes, version: int, count: int, size: int) -> tuple[list[Entry], int]:
    """The entries, and where they end."""
    fixed = struct.Struct(f">16s8xL8xL{size}sH")
    unpack, find, add = fixed.unpack_from, data.index, (entries := list[Entry]()).append
    new, fixed_size = tuple.__new__, fixed.size  # twice as fast as calling `Entry`
    at, path = HEADER.size, b""
    for _ in range(count):
        times, mode, length, blob, flags = unpack(data, at)
        name = at + fixed_size
        if flags & _EXTENDED:
            flags |= data[name] << 24 | data[name + 1] << 16
            name += 2
        if version == 4:
            cut, name = offset_number(data, name)
            if cut > len(path):
                raise ValueError(f"a name that is shorter than nothing, at {at}")
            end = find(b"\0", name)
            path = path[: len(path) - cut] + data[name:end]
            at = end + 1
        else:
            end = name + (flags & _NAME)
            if flags & _NAME == _NAME:  # or longer
                end = find(b"\0", end)
            path = data[name:end]
            at += (end - at + 8) & ~7
        add(new(Entry, (path, blob, mode, times, length, flags)))
    if at > len(data):
        raise ValueError("cut short")
    return entries, at


def times_of(status: os.stat_result) -> bytes:
    """The ctime and mtime of a file, packed as in the index."""
    times = (*divmod(status.st_ctime_ns, 10**9), *divmod(status.st_mtime_ns, 10**9))
    return _TIMES.pack(*(part & 0xFFFF_FFFF for part in times))


def _joined(own: list[Entry], link: bytes, path: Path, form: ObjectFormat, folder: Path) -> list[Entry]:
    """The entries of a split index: the shared entries, with deletions, replacements and additions applied."""
    name = f"sharedindex.{link[: form.size].hex()}"
    shared, _ = _read(folder / name if (folder / name).exists() else path.with_name(name), form)
    deleted, rest = _bitmap(link[form.size :], len(shared))
    replaced, _ = _bitmap(rest, len(shared))
    for place, entry in zip(replaced, own, strict=False):
        if entry.path:
            raise ValueError("its two halves do not fit")
        shared[place] = entry._replace(path=shared[place].path)
    gone = set(deleted)
    found = {(entry.path, entry.flags & _STAGE): entry for n, entry in enumerate(shared) if n not in gone}
    found.update(((entry.path, entry.flags & _STAGE), entry) for entry in own[len(replaced) :])
    return [found[key] for key in sorted(found)]


def _bitmap(data: bytes, count: int) -> tuple[list[int], bytes]:
    """The set bits of an EWAH bitmap over `count` entries in ascending order, and the bytes after the bitmap."""
    from dulwich.bitmap import EWAHBitmap

    if not data:
        return [], b""
    bits, words = struct.unpack_from(">2L", data)
    if bits >= count + _WORD_BITS:
        raise ValueError("its two halves do not fit")
    end = 12 + words * _WORD_BYTES
    return sorted(EWAHBitmap(data[:end]).bits), data[end:]


def _opened(entries: list[Entry], below: Callable[[bytes], Iterable[File]]) -> Iterator[Entry]:
    """The entries, with each sparse directory entry replaced by its files."""
    for entry in entries:
        if entry.mode != _FOLDER:
            yield entry
            continue
        for path, blob in below(entry.blob):
            yield Entry(entry.path + path, blob, stat.S_IFREG, flags=_SKIPPED)
