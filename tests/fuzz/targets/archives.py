"""Archives of every format: calm and bounded for any bytes, and what the usual reader finds we find too."""

from __future__ import annotations

import bz2
import gzip
import io
import lzma
import tarfile
import zipfile
import zlib
from collections.abc import Callable, Iterator
from functools import partial

import py7zr
import zstandard

from gossip.engine.decode.archives import ArchiveLimits, ChunkStream, Member, archive_kind, expand
from tests.fuzz.harness import target
from tests.support import archives
from tests.support.archives import Files

LIMITS = ArchiveLimits(
    depth_max=1, entries_max=2000, entry_bytes_max=1 << 20, archive_bytes_max=4 << 20, root_bytes_max=8 << 20
)
FILES: Files = [("a.txt", b"KEY=" * 30), ("b/c", b""), ("d" * 120, b"one line\n")]
Reader = Callable[[bytes], list[bytes]]


def _tar(data: bytes) -> list[bytes]:
    with tarfile.open(fileobj=io.BytesIO(data), mode="r:") as archive:
        members = [member for member in archive.getmembers() if member.isreg() and not member.issparse()]
        return [file.read() for member in members if (file := archive.extractfile(member))]


def _zip(data: bytes) -> list[bytes]:
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        return [archive.read(info) for info in archive.infolist() if info.file_size <= LIMITS.entry_bytes_max]


def _stream(opened: Callable[[io.BytesIO], io.BufferedIOBase]) -> Reader:
    return lambda data: [opened(io.BytesIO(data)).read(LIMITS.entry_bytes_max + 1)]


def _zstd(stream: io.BytesIO) -> io.BufferedIOBase:
    return zstandard.ZstdDecompressor(max_window_size=1 << 23).stream_reader(stream, read_across_frames=True)  # type: ignore[return-value]


READERS: dict[str, Reader] = {
    "tar": _tar,
    "zip": _zip,
    "gzip": _stream(lambda file: gzip.GzipFile(fileobj=file)),
    "bzip2": _stream(bz2.BZ2File),
    "xz": _stream(partial(lzma.LZMAFile, format=lzma.FORMAT_XZ)),
    "lzma": _stream(partial(lzma.LZMAFile, format=lzma.FORMAT_ALONE)),
    "zstd": _stream(_zstd),
}
"""What of the standard library reads a format; it raises for what it does not take for sound."""


def read(kind: str, data: bytes, *, forward: bool) -> tuple[list[bytes], int]:
    """Contents of all members, and how many problems there were."""
    stream = ChunkStream([data[at : at + 700] for at in range(0, len(data), 700)]) if forward else io.BytesIO(data)
    found, problems = [], 0
    for item in expand(kind, "n", stream, LIMITS, lambda: 0.0):  # type: ignore[arg-type]
        if isinstance(item, Member):
            found.append(b"".join(item.chunks))
        else:
            problems += 1
    assert sum(map(len, found)) <= LIMITS.root_bytes_max + (1 << 20)
    assert problems <= 3 * LIMITS.entries_max
    return found, problems


def sound(kind: str, data: bytes) -> list[bytes]:
    """What the usual reader finds, less what it cannot read to the end or we have limits for."""
    try:
        contents = READERS[kind](data) if kind in READERS else []
    except Exception:  # whatever it raises: it is not sure of the archive either
        return []
    return [one for one in contents if one and len(one) <= LIMITS.entry_bytes_max and not archive_kind("n", one)]


def check(kind: str, data: bytes) -> None:
    """Both ways of reading answer, and what the usual reader finds is in either answer."""
    wanted = sound(kind, data)
    for forward in (False, True):
        found, problems = read(kind, data, forward=forward)
        missing = [one for one in wanted if one not in found]
        assert not missing or problems, f"{len(missing)} of {len(wanted)} members are missing without a word"


def _pack() -> bytes:
    """A pack with a blob, and a delta that copies it and adds a byte. Its checksum is wrong, which no reader minds."""
    blob = b"\x39" + zlib.compress(b"one line\n")
    delta = bytes((0x66, len(blob))) + zlib.compress(b"\x09\x0a\x90\x09\x01x")
    return b"PACK\0\0\0\2\0\0\0\2" + blob + delta + bytes(20)


def seeds(kind: str) -> Iterator[tuple[str, bytes]]:
    """Small archives of one format."""
    packed = {"gzip": archives.gz, "bzip2": bz2.compress, "xz": lzma.compress, "zstd": archives.zst}
    if kind in packed:
        yield "text", packed[kind](b"one line\n" * 9)
        yield "two", packed[kind](b"one line\n") + packed[kind](b"and more")
    elif kind == "lzma":
        yield "text", lzma.compress(b"one line\n" * 9, lzma.FORMAT_ALONE)
    elif kind == "tar":
        yield "gnu", archives.tar(FILES)[:4608]
        yield "pax", archives.tar([("\u00e9" * 60, b"x")], tarfile.PAX_FORMAT)[:3584]
    elif kind == "zip":
        yield "deflated", archives.zipped(FILES)
        yield "stored", archives.zipped(FILES, zipfile.ZIP_STORED)
        yield "piped", archives.piped_zip(FILES)
        yield "lzma", archives.zipped(FILES, zipfile.ZIP_LZMA)
    elif kind == "7z":
        yield "lzma2", archives.seven(FILES)
        yield "copy", archives.seven(FILES, [{"id": py7zr.FILTER_COPY}])
        yield "delta", archives.seven(FILES, [{"id": py7zr.FILTER_DELTA}, {"id": py7zr.FILTER_LZMA2, "preset": 1}])
    elif kind == "git-object":
        yield "blob", zlib.compress(b"blob 9\0one line\n")
    elif kind in ("git-bundle", "git-pack"):
        yield "delta", (b"# v2 git bundle\n\n" if kind == "git-bundle" else b"") + _pack()
    elif kind == "rpm":
        yield "cpio", archives.rpm(archives.gz(archives.cpio(FILES)))
    else:
        yield "files", {"ar": archives.ar, "cpio": archives.cpio}[kind](FILES)


_GIT = ("git-bundle", "git-object", "git-pack")
for _kind in ("7z", "ar", "bzip2", "cpio", *_GIT, "gzip", "lzma", "rpm", "tar", "xz", "zip", "zstd"):
    target(f"archive-{_kind}", lambda kind=_kind: seeds(kind), 5120)(lambda data, kind=_kind: check(kind, data))
