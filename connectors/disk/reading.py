"""Opening one file safely: no symlink is followed, no device is read, nothing is ever written."""

from __future__ import annotations

import errno
import io
import os
import stat
from contextlib import suppress
from typing import TYPE_CHECKING, Any, BinaryIO, cast

from blake3 import blake3

from gossip.engine.findings import display_path
from gossip.engine.limits import SEGMENT_BYTES
from gossip.schemas.errors import PermanentError
from gossip.schemas.protocols import Document, Lineage, Opened, Skip
from gossip.schemas.summary import Loss
from gossip.schemas.units import Place

if TYPE_CHECKING:
    from collections.abc import Iterator

CHUNK_BYTES = 1 << 20
"""Content is read in pieces of this size; a smaller file is one piece."""
WHOLE_BYTES_MAX = SEGMENT_BYTES
"""Smaller files are read in one call and kept whole, because the detector is faster on whole content."""

_written: set[tuple[int, int]] = set()
"""Device and inode numbers of the files that `leave_out_outputs` found."""


def leave_out_outputs() -> None:
    """Exclude the files that this process has open for writing: a report inside the scanned folder would repeat every
    secret. Meant for programs that write nothing but reports.
    """
    with suppress(ImportError, OSError):
        import fcntl  # not every system has it

        for handle in map(int, os.listdir("/dev/fd")):
            with suppress(OSError):  # the handle of the listing itself is closed by now
                status = os.fstat(handle)
                written = fcntl.fcntl(handle, fcntl.F_GETFL) & os.O_ACCMODE != os.O_RDONLY
                if written and stat.S_ISREG(status.st_mode):
                    _written.add((status.st_dev, status.st_ino))


def weak_version(full: bytes, path: bytes) -> bytes:
    """The path, size and times of a file, which show without reading it whether it has changed.

    The ctime is included because tools can set the mtime back.
    """
    try:
        found = os.lstat(full)
    except OSError:
        return path + b"\0-"
    return b"%s\0%d,%d,%d" % (path, found.st_size, found.st_mtime_ns, found.st_ctime_ns)


def open_file(full: bytes, path: bytes, *, follow: bool = False) -> Iterator[Opened]:
    """Yield the document of a file under the name `path`, or the skip or loss in its place.

    Set `follow` if the user named this exact path: a symlink is then followed, and a pipe is read.
    """
    try:
        handle = os.open(full, os.O_RDONLY | (0 if follow else os.O_NOFOLLOW | os.O_NONBLOCK))
    except OSError as err:
        if follow and err.errno in (errno.ENOENT, errno.ELOOP) and os.path.islink(full):
            yield Loss("unreadable", display_path(path), "a symbolic link that leads nowhere")
        else:
            yield Skip("symlink", path) if err.errno == errno.ELOOP else _unreadable(display_path(path), err)
        return
    try:
        status = os.fstat(handle)
        regular = stat.S_ISREG(status.st_mode)
        if not follow and not regular:
            yield Skip("special", path)
        elif (status.st_dev, status.st_ino) in _written:
            yield Skip("output", path)
        else:
            yield document_of(handle, path, status.st_size if regular else None)
    finally:
        os.close(handle)


def document_of(handle: int, path: bytes, size: int | None = None) -> Document | Loss:
    """The document behind an open handle, under the name `path`. `size` is a regular file's, if it is known."""
    name = display_path(path)
    try:
        if size is not None and size < WHOLE_BYTES_MAX:
            first, wanted = _read_whole(handle, size), WHOLE_BYTES_MAX
        else:
            first, wanted = _read_full(handle), CHUNK_BYTES
    except OSError as err:
        return _unreadable(name, err)
    if len(first) < wanted:
        return Document(
            name,
            (first,) if len(first) <= CHUNK_BYTES else _pieces(first),
            lambda: path + b"\0" + blake3(first).digest(),
            lambda: Place(path),
            path,
            seekable=None if size is None else lambda: io.BytesIO(first),
            lineage=Lineage(first),
            size=size,
        )
    content = Content(handle, first, name)
    return Document(
        name,
        content.chunks(),
        lambda: path + b"\0" + content.digest(),
        lambda: Place(path),
        path,
        seekable=None
        if size is None
        else lambda: cast("BinaryIO", io.BufferedReader(_PositionalReader(handle), 1 << 16)),
        size=size,
    )


def _pieces(data: bytes) -> Iterator[bytes]:
    """`data` in the chunks that streaming would give, since the content type is detected from the first chunk."""
    return (data[at : at + CHUNK_BYTES] for at in range(0, len(data), CHUNK_BYTES))


def _unreadable(name: str, err: OSError) -> Loss:
    if err.errno == errno.ENOENT:
        return Loss("vanished", name, "gone since it was listed")
    return Loss("unreadable", name, err.strerror or str(err))


def _read_full(handle: int, wanted: int = CHUNK_BYTES) -> bytes:
    """Read `wanted` bytes, or up to the end. A pipe may return fewer at a time, hence the loop."""
    parts = []
    while wanted and (part := os.read(handle, wanted)):
        parts.append(part)
        wanted -= len(part)
    return parts[0] if len(parts) == 1 else b"".join(parts)


def _read_whole(handle: int, size: int) -> bytes:
    """Read a regular file of known size in one call. More calls follow only if the size has changed."""
    first = os.read(handle, size + 1)
    return first if len(first) == size else first + _read_full(handle, WHOLE_BYTES_MAX - len(first))


class Content:
    """Content that takes several reads: its chunks, and the digest of the whole."""

    def __init__(self, handle: int, first: bytes, name: str) -> None:
        self._handle = handle
        self._first = first
        self._name = name
        self._hash: blake3 | None = None

    def chunks(self) -> Iterator[bytes]:
        """Yield the content; usable once. Raises PermanentError if reading fails."""
        yield from _pieces(self._first)
        self._hash = blake3(self._first)
        while True:
            try:
                chunk = _read_full(self._handle)
            except OSError as err:
                raise PermanentError(f"{self._name}: {err.strerror or err}") from err
            if not chunk:
                return
            self._hash.update(chunk)
            yield chunk

    def digest(self) -> bytes:
        """The 32-byte BLAKE3 digest of the content. Content that is still unread is read now."""
        if self._hash is None:
            for _ in self.chunks():
                pass
        assert self._hash is not None
        return self._hash.digest()


class _PositionalReader(io.RawIOBase):
    """Random access to a regular file through `pread`, which leaves the handle's own position alone."""

    def __init__(self, handle: int) -> None:
        self._handle = handle
        self._at = 0

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        start = {os.SEEK_SET: 0, os.SEEK_CUR: self._at}.get(whence)
        if start is None:
            start = os.fstat(self._handle).st_size
        self._at = max(0, start + offset)
        return self._at

    def tell(self) -> int:
        return self._at

    def readinto(self, buffer: Any) -> int:
        data = os.pread(self._handle, len(buffer), self._at)
        buffer[: len(data)] = data
        self._at += len(data)
        return len(data)
