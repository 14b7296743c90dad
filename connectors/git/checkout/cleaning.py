"""Compares a file on disk with its index entry, allowing for the conversions that `.gitattributes` asks for.

Git runs clean filters, which are programs named in the repository's settings. Gossip never runs them, and rarely needs
to: built-in conversions are reproduced here, a Git LFS pointer holds the hash of its file, and git-crypt marks its
output with a keyed hash. For any other filter, only the size that Git last recorded is compared.

Attribute patterns (https://git-scm.com/docs/gitattributes) are untrusted, so RE2 matches them in linear time.
"""

from __future__ import annotations

import hmac
import os
import re
import stat
from contextlib import suppress
from functools import partial
from hashlib import file_digest, sha256
from io import BufferedReader, BytesIO
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from gossip.connectors.git.quoting import QUOTED, unquoted
from gossip.engine.decode.standins import GIT_CRYPT, LFS_POINTER
from gossip.engine.matching import PatternError, compile_bytes
from gossip.schemas import lazy
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator
    from pathlib import Path

    from gossip.connectors.git.checkout.index import Entry
    from gossip.connectors.git.packs.formats import ObjectFormat

_LINE = lazy.regex(rb"\s*+(" + QUOTED + rb"|[^\s#]\S*+)\s++(.*)")
_MACRO = b"[attr]"
_FILE_BYTES_MAX = 100 << 20
"""Git's own size limit for an attributes file."""
_ANYWHERE = rb"(?:.*/)?"

Value = bytes | bool | None
"""The value of an attribute: False for `-name`, and None (unspecified) for `!name`."""
FILTER, _ENCODING, _IDENT = b"filter", b"working-tree-encoding", b"ident"

_CONVERTED_BYTES_MAX = 64 << 20
"""Larger files are unlikely to be text, and are compared without conversion."""
_CRYPT_HEAD_BYTES, _NONCE = 22, slice(10, 22)
_CRYPT_KEY = lazy.regex(rb"(?s)\0\0\0\x05\0\0\0\x40(.{64})")
"""The HMAC key field of a git-crypt key file (see its key.cpp, and `clean` in commands.cpp)."""
_EXPANDED = lazy.regex(rb"\$Id:[^$\n]*\$")

_File = BufferedReader | BytesIO


class _Pattern(Protocol):
    def fullmatch(self, text: bytes, /) -> object: ...


class _Rule(NamedTuple):
    pattern: _Pattern
    words: _Words


_Words = tuple[tuple[bytes, Value], ...]
"""The attributes of one line in reverse order, because the last one wins."""


class Attributes:
    """The Git attributes of a checkout."""

    def __init__(self, root: bytes, general: Iterable[bytes], special: bytes) -> None:
        """`general` lists the system and user files, lowest priority first. `special` overrides all other files."""
        self._root = root
        self._macros: dict[bytes, _Words] = {}
        """The expansion of each attribute macro."""
        self._general = [rule for path in general for rule in self._rules(path, b"")]
        self._folders = {b"": self._rules(os.path.join(root, b".gitattributes"), b"")}
        self._special = self._rules(special, b"")

    def of(self, path: bytes) -> dict[bytes, Value]:
        """The attributes of a file."""
        found: dict[bytes, Value] = {}
        for rule in reversed([*self._general, *self._above(path), *self._special]):
            if rule.pattern.fullmatch(path):
                self._apply(rule.words, found)
        return found

    def _apply(self, words: _Words, found: dict[bytes, Value]) -> None:
        """Add the attributes that are not yet set, expanding macros (fill_one in Git's attr.c)."""
        for name, value in words:
            if name not in found:
                found[name] = value
                if value is True:
                    self._apply(self._macros.get(name, ()), found)

    def _above(self, path: bytes) -> Iterator[_Rule]:
        """The rules of each folder on the way to a path."""
        yield from self._folders[b""]
        at = path.find(b"/")
        while at >= 0:
            folder = path[: at + 1]
            if folder not in self._folders:
                self._folders[folder] = self._rules(os.path.join(self._root, folder, b".gitattributes"), folder)
            yield from self._folders[folder]
            at = path.find(b"/", at + 1)

    def _rules(self, path: bytes, folder: bytes) -> list[_Rule]:
        """The rules of one file, which apply below `folder`. Malformed patterns match nothing, as in Git."""
        try:
            if not os.path.isfile(path):
                return []
            with open(path, "rb") as file:
                lines = file.read(_FILE_BYTES_MAX).splitlines()
        except OSError:
            return []
        from dulwich.wildmatch import MalformedPattern, translate

        found = []
        for name, words in (line.groups() for line in map(_LINE.match, lines) if line):
            if name.startswith(_MACRO):
                self._macros[name.removeprefix(_MACRO)] = _read(words)
                continue
            glob = unquoted(name)
            where = b"(?s)" + re.escape(folder) + (b"" if b"/" in glob else _ANYWHERE)
            try:
                found.append(_Rule(compile_bytes(where + translate(glob.removeprefix(b"/"))), _read(words)))
            except (MalformedPattern, PatternError):
                continue
        return found


def _read(text: bytes) -> _Words:
    found: list[tuple[bytes, Value]] = []
    for word in reversed(text.split()):
        name, equals, value = word.lstrip(b"-!").partition(b"=")
        found.append((name, value if equals else None if word[:1] == b"!" else word[:1] != b"-"))
    return tuple(found)


class Cleaning:
    """Decides whether a file would give the blob of its index entry if Git added it."""

    def __init__(
        self,
        root: bytes,
        form: ObjectFormat,
        attributes: Attributes,
        blob: Callable[[bytes], bytes],
        keys: Iterable[Path],
        has_program: Callable[[str], bool],
    ) -> None:
        """`blob` reads a blob by id. `keys` lists the folders that may hold git-crypt keys. `has_program` tells whether
        a command is configured for a filter name.
        """
        self._root = root
        self._form = form
        self._attributes = attributes
        self._blob = blob
        self._keys = keys
        self._has_program = has_program

    def filtered(self, path: bytes) -> bool:
        """Whether a clean filter applies to a file."""
        return isinstance(self._attributes.of(path).get(FILTER), bytes)

    def same(self, entry: Entry, status: os.stat_result) -> bool:
        """Whether a file or symlink has the content of its index entry. False if it cannot be read."""
        if stat.S_IFMT(entry.mode) != stat.S_IFMT(status.st_mode):
            return False
        full = os.path.join(self._root, entry.path)
        try:
            if stat.S_ISLNK(status.st_mode):
                return self._id_of(BytesIO(os.readlink(full)), status.st_size) == entry.blob
            with open(os.open(full, os.O_RDONLY | os.O_CLOEXEC | os.O_NOFOLLOW | os.O_NONBLOCK), "rb") as file:
                return self._same_file(file, entry, status.st_size)
        except (OSError, PermanentError):
            return False

    def _same_file(self, file: _File, entry: Entry, size: int) -> bool:
        """Whether an open file has the content of its entry. Raises OSError, PermanentError."""
        if self._id_of(file, size) == entry.blob:
            return True
        attributes = self._attributes.of(entry.path)
        if size <= _CONVERTED_BYTES_MAX:
            file.seek(0)
            for data in _converted(file.read(), attributes):
                if self._id_of(BytesIO(data), len(data)) == entry.blob:
                    return True
        name = attributes.get(FILTER)
        return isinstance(name, bytes) and self._same_filtered(file, entry, size, os.fsdecode(name))

    def _id_of(self, file: _File, size: int) -> bytes:
        """The id that a file has as a blob."""
        return _hashed(file, lambda: self._form.new(b"blob %d\0" % size, usedforsecurity=False))

    def _same_filtered(self, file: _File, entry: Entry, size: int, name: str) -> bool:
        """Whether a file with the filter `name` has the content of its entry."""
        held = self._blob(entry.blob)
        pointer = LFS_POINTER.fullmatch(held)
        if pointer and not pointer[1]:
            return size == int(pointer[3]) and _hashed(file, sha256).hex() == pointer[2].decode()
        keys = self._crypt_keys(name) if held.startswith(GIT_CRYPT) else []
        if keys:
            hashes = (_hashed(file, partial(hmac.new, key, None, "sha1")) for key in keys)
            return size == len(held) - _CRYPT_HEAD_BYTES and any(each.startswith(held[_NONCE]) for each in hashes)
        # If no program is configured and the blob has the file's size, no filter ran, so the content differs.
        return 0 < entry.size == size & 0xFFFF_FFFF and (entry.size != len(held) or self._has_program(name))

    def _crypt_keys(self, name: str) -> list[bytes]:
        file = name.removeprefix("git-crypt").removeprefix("-") or "default"
        paths = (folder / file for folder in self._keys if (folder / file).is_file())
        return [key for path in paths for key in _CRYPT_KEY.findall(path.read_bytes())]


def _hashed(file: _File, start: Callable[[], Any]) -> bytes:
    """The hash of all of a file."""
    file.seek(0)
    return bytes(file_digest(file, start).digest())


def _converted(data: bytes, attributes: dict[bytes, bytes | bool | None]) -> Iterator[bytes]:
    """Yield the forms in which Git may store an unfiltered file: as UTF-8, with LF endings, with `$Id$` collapsed.

    The line-ending settings are not consulted, since secrets do not depend on line endings.
    """
    encoding = attributes.get(_ENCODING)
    if isinstance(encoding, bytes):
        with suppress(LookupError, ValueError):  # Git would refuse to add it
            data = data.decode(encoding.decode("ascii").upper().removesuffix("LE-BOM")).encode()
            yield data
    data = data.replace(b"\r\n", b"\n")
    yield data
    if attributes.get(_IDENT):
        yield _EXPANDED.sub(b"$Id$", data)
