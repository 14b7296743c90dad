"""Loose objects: files of one object each."""

from __future__ import annotations

import fnmatch
import os
import zlib
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from gossip.connectors.git.objects.alternates import names_in
from gossip.connectors.git.packs.formats import FORMATS, ObjectFormat, is_hex_id
from gossip.connectors.git.packs.pack import BLOB, COMMIT, OBJECT_BYTES_MAX, TAG, TREE, TooLargeError
from gossip.connectors.git.shortage import raise_if_shortage
from gossip.schemas.errors import PermanentError
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from pathlib import Path

_KINDS = {b"commit": COMMIT, b"tree": TREE, b"blob": BLOB, b"tag": TAG}
_HEAD_BYTES = 1024
"""Compressed bytes that hold the first word of an object, after the largest tables that deflate can have."""


class MissingObjectError(PermanentError):
    """The object is not in the repository: a partial or damaged clone."""


def loose_names(folders: Sequence[Path], start: str, form: ObjectFormat, losses: list[Loss]) -> Iterator[bytes]:
    """Ids of the loose objects whose first two digits fit the glob `start`: each once, in order within a folder."""
    seen: set[str] = set()
    for folder in folders:
        for part in sorted(fnmatch.filter(names_in(folder, losses), start)):
            for rest in sorted(names_in(folder / part, losses)):
                name = part + rest
                if len(name) == 2 * form.size and is_hex_id(name) and name not in seen:
                    seen.add(name)
                    yield bytes.fromhex(name)


def loose_path(folders: Sequence[Path], name: bytes) -> Path | None:
    """The file of a loose object in the first of these object folders that has one."""
    text = name.hex()
    return next(filter(os.path.isfile, (folder / text[:2] / text[2:] for folder in folders)), None)


def loose_kind(folder: Path, name: bytes) -> int | None:
    """The kind of a loose object in one object folder, from its first bytes; None if it is absent or unreadable."""
    text = name.hex()
    try:
        handle = os.open(f"{folder}/{text[:2]}/{text[2:]}", os.O_RDONLY | os.O_CLOEXEC | os.O_NONBLOCK)
        try:
            head = zlib.decompressobj().decompress(os.read(handle, _HEAD_BYTES), len(b"commit "))
        finally:
            os.close(handle)
    except (OSError, zlib.error) as err:
        raise_if_shortage(err)
        return None
    return _KINDS.get(head.partition(b" ")[0])


def read_loose(path: Path) -> tuple[int, bytes]:
    """(kind, content) of a loose object. Raises MissingObjectError if the file is gone, else PermanentError."""
    try:
        inflater = zlib.decompressobj()
        raw = inflater.decompress(path.read_bytes(), OBJECT_BYTES_MAX)
    except zlib.error as err:
        raise PermanentError(f"loose object {path.parent.name}{path.name}: damaged: {err}") from err
    except FileNotFoundError as err:
        raise MissingObjectError(f"object {path.parent.name}{path.name} is not in the repository any more") from err
    except OSError as err:
        raise_if_shortage(err)
        raise PermanentError(f"loose object {path.parent.name}{path.name}: {err.strerror}") from err
    if len(raw) >= OBJECT_BYTES_MAX:
        raise TooLargeError(f"loose object {path.parent.name}{path.name}: over {OBJECT_BYTES_MAX} bytes")
    head, mark, data = raw.partition(b"\0")
    word, _, size = head.partition(b" ")
    if not mark or word not in _KINDS or not inflater.eof or size != b"%d" % len(data):
        raise PermanentError(f"loose object {path.parent.name}{path.name}: damaged header, or cut short")
    name = bytes.fromhex(path.parent.name + path.name)
    if FORMATS[len(name)].digest(raw) != name:
        raise PermanentError(f"loose object {path.parent.name}{path.name}: holds the content of another object")
    return _KINDS[word], data
