"""The files that hold compiled rules: those that were built with the package, and those in the cache folder.

A file holds a magic number, a digest, and some parts with their lengths. Its name is the digest of everything that it
depends on, so a file that does not fit the installed code, Vectorscan or processor is never looked at. It is written
under a temporary name and renamed, so readers never see half of one. Any defect makes it count as missing.

The early exit of hooks reads these files too, so this module imports very little.
"""

from __future__ import annotations

import functools
import os
import stat
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from blake3 import blake3
from hyperscan import _hs_ext  # type: ignore[attr-defined]

from gossip.engine.identity import TAG_CACHE

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

Parts = tuple[bytes, ...]
Folder = os.PathLike[str] | str | None
"""A cache folder, or None to do without one."""

PACKAGE = os.path.dirname(__file__)
SHIPPED = os.path.join(PACKAGE, "compiled")
"""The folder that the build of the package fills. A checkout that was never installed does not have it."""

_MAGIC = b"GOSSIPDB"
_DIGEST_BYTES, _LENGTH_BYTES = 32, 8
_PARTS_MAX = 8
_OTHERS_WRITE = stat.S_IWGRP | stat.S_IWOTH
_RULE_SOURCES = (
    *("builtin/*.toml", "*.py", "filters/*.py", "formats/*.py", "syntax/*.py"),
    *("../matching.py", "../scorer/weights.json", "../structure/vocabulary.py"),
)
"""The built-in rules, the code that interprets them, and the files that the scorer's version is made of."""
_PROGRAM_SOURCES = (
    *("anchors.py", "compiler.py", "decorated.py", "patterns.py", "probes.py", "program.py", "syntax/*.py"),
    *("causes.py", "shufti.py", "../decode/transforms/*.py", "../limits.py", "../structure/readers.py"),
    *("../matching.py", "../structure/languages.py", "../structure/visible.py", "../structure/vocabulary.py"),
)
"""The code that decides what rules compile to."""
_KEPT: dict[Entry, Parts] = {}
"""The parts of files that were read and will be asked for again."""


class Entry(NamedTuple):
    """The identity of a file."""

    key: bytes
    """The digest of everything that its content depends on."""
    kind: str

    @property
    def name(self) -> str:
        """The name of the file."""
        return f"{self.key.hex()}.{self.kind}"


def digest_of(*parts: bytes) -> bytes:
    """Return a digest that tells apart any two sequences of byte strings."""
    digest = blake3(derive_key_context=TAG_CACHE)
    for part in parts:
        digest.update(_length(len(part))).update(part)
    return digest.digest()


@functools.cache
def rules_digest() -> bytes:
    """The digest of everything that the built-in rules depend on. The files are read once, like the code itself."""
    return source_digest(_RULE_SOURCES)


@functools.cache
def compiler_digest() -> bytes:
    """The digest of everything besides the rules that a program depends on."""
    vectorscan = _hs_ext.__version__.split()[0]  # the day on which it was built follows
    return digest_of(f"{vectorscan} {os.uname().machine}".encode(), source_digest(_PROGRAM_SOURCES))


def source_digest(patterns: Sequence[str]) -> bytes:
    """Return the digest of files that are named relative to this folder. A name may begin with `*`."""
    parts: list[bytes] = []
    for pattern in patterns:
        folder, name = os.path.split(os.path.join(PACKAGE, pattern))
        names = [one for one in os.listdir(folder) if one.endswith(name[1:])] if name[0] == "*" else [name]
        for one in sorted(names):
            with open(os.path.join(folder, one), "rb", buffering=0) as file:
                parts += (os.fsencode(one), file.read())
    return digest_of(*parts)


def copies(entry: Entry, folder: Folder) -> Iterator[Parts]:
    """Yield the parts of each intact copy of a file: that of the package, then that of the cache `folder`."""
    if entry in _KEPT:
        yield _KEPT.pop(entry)
    # The package's own files are as trustworthy as its code, whoever owns them.
    if parts := _read(os.path.join(SHIPPED, entry.name), entry, trusted=True):
        yield parts
    if folder and (parts := _read(os.path.join(folder, entry.name), entry, trusted=False)):
        yield parts


def keep(entry: Entry, parts: Parts) -> None:
    """Let the next call of `copies` for this file begin with these parts, so that it is not read twice."""
    _KEPT[entry] = parts


def _read(path: str, entry: Entry, *, trusted: bool) -> Parts | None:
    try:
        # A named pipe in the place of the file must not block the scan.
        with open(path, "rb", opener=lambda name, flags: os.open(name, flags | os.O_NONBLOCK)) as file:
            status = os.fstat(file.fileno())
            if not (trusted or _is_trusted(status)) or file.read(len(_MAGIC)) != _MAGIC:
                return None
            digest, count = file.read(_DIGEST_BYTES), int.from_bytes(file.read(_LENGTH_BYTES), "little")
            lengths = [int.from_bytes(file.read(_LENGTH_BYTES), "little") for _ in range(min(count, _PARTS_MAX))]
            if file.tell() + sum(lengths) != status.st_size:
                return None
            parts = tuple(map(file.read, lengths))
    except OSError:
        return None
    # With the key in the digest, a file that was renamed to another entry's name counts as missing.
    return parts if digest == digest_of(entry.key, *parts) else None


def _is_trusted(file: os.stat_result) -> bool:
    """Whether only the current user or root can have written the file. Vectorscan trusts a database as code."""
    return file.st_uid in {0, os.geteuid()} and not file.st_mode & _OTHERS_WRITE


def write(entry: Entry, folder: Folder, parts: Parts) -> None:
    """Store a file in the cache `folder`, if there is one that can be written. Otherwise the next start is slow too."""
    if not folder:
        return
    import tempfile

    with suppress(OSError):
        os.makedirs(folder, exist_ok=True)
        handle, name = tempfile.mkstemp(dir=folder, prefix=".program-")
        try:
            with os.fdopen(handle, "wb") as file:
                lengths = map(_length, (len(parts), *map(len, parts)))
                file.writelines((_MAGIC, digest_of(entry.key, *parts), *lengths, *parts))
            os.replace(name, os.path.join(folder, entry.name))
        except OSError:
            os.unlink(name)
            raise


def _length(number: int) -> bytes:
    return number.to_bytes(_LENGTH_BYTES, "little")
