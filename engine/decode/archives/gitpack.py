"""Reads the objects of a Git pack that comes without its index (https://git-scm.com/docs/pack-format).

The pack is read twice: once to find its entries, and once to resolve each base with the deltas that build on it.
Dulwich applies the deltas. Its pack reader is not used, because it believes the sizes that a pack declares.
"""

from __future__ import annotations

import hashlib
import zlib
from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from dulwich.pack import apply_delta

from gossip.engine.decode.archives.budget import ARCHIVE, Fault, Layer
from gossip.engine.decode.archives.codecs import INPUT_BYTES, OUTPUT_BYTES
from gossip.engine.decode.archives.model import CHUNK_BYTES_MAX, Trouble
from gossip.engine.decode.archives.source import Window
from gossip.schemas.errors import Interruption

_KINDS = {1: b"commit", 2: b"tree", 3: b"blob", 4: b"tag"}
_BLOB, _OFFSET_DELTA, _ID_DELTA = 3, 6, 7
_HASHES = {20: "sha1", 32: "sha256"}
_PACK_HEADER_BYTES = 12
_NUMBER_BYTES_MAX = 10
_ENTRY_HEADER_BYTES_MAX = _NUMBER_BYTES_MAX + 32


class GitObject(NamedTuple):
    """An object of a pack. `chunks` must be read before the next object is requested."""

    kind: bytes
    id: bytes
    chunks: Iterator[bytes]


class _Entry(NamedTuple):
    """An entry of a pack. `base` is the offset or the id of the object that a delta builds on."""

    offset: int
    type: int
    size: int
    data: int
    base: int | bytes | None


class Pack:
    """The pack that begins at `start`. Its entries are listed at once, with ids of SHA-1 or else of SHA-256."""

    def __init__(self, window: Window, start: int, layer: Layer) -> None:
        self._window, self._layer = window, layer
        self._end = 0
        """The end of the entry that was inflated last."""
        self.id_bytes = 20
        self._entries, self._trouble = self._listed(start)
        if self._trouble is not None:
            self.id_bytes = 32
            entries, trouble = self._listed(start)
            if trouble is None or len(entries) > len(self._entries):
                self._entries, self._trouble = entries, trouble
            else:
                self.id_bytes = 20

    def _listed(self, start: int) -> tuple[list[_Entry], Trouble | None]:
        """Return the entries up to the first one that cannot be read, and what is wrong with the pack."""
        header = self._window.read_at(start, _PACK_HEADER_BYTES)
        if len(header) < _PACK_HEADER_BYTES or not header.startswith(b"PACK"):
            raise Fault("damaged", "no Git pack header")
        entries: list[_Entry] = []
        self._end = start + _PACK_HEADER_BYTES
        try:
            for _ in range(int.from_bytes(header[8:])):
                if len(entries) >= self._layer.limits.entries_max:
                    return entries, Trouble(None, "too-many-entries", f"more than {len(entries)}")
                entry = self._entry(self._end)
                for _ in self._inflated(entry):
                    pass
                entries.append(entry)
        except Fault as fault:
            if fault.reason != "damaged":
                raise
            return entries, Trouble(None, fault.reason, fault.detail)
        if self._window.size - self._end > self.id_bytes:
            return entries, Trouble(None, "trailing-data", "something follows the end")
        return entries, None

    def _entry(self, offset: int) -> _Entry:
        head = self._window.read_at(offset, _ENTRY_HEADER_BYTES_MAX)
        digits = _digits(head, 0)
        kind, size, at = digits[0] >> 4, digits[0] & 15 | _little(digits[1:]) << 4, len(digits)
        base: int | bytes | None = None
        if kind == _OFFSET_DELTA:
            digits, distance = _digits(head, at), -1
            for digit in digits:
                distance = (distance + 1) << 7 | digit
            base, at = offset - distance, at + len(digits)
        elif kind == _ID_DELTA:
            base, at = head[at : at + self.id_bytes], at + self.id_bytes
        elif kind not in _KINDS:
            raise Fault("damaged", "a Git object of an unknown type")
        return _Entry(offset, kind, size, offset + at, base)

    def _inflated(self, entry: _Entry) -> Iterator[bytes]:
        """Yield the stored data of an entry. Raises Fault if it is damaged or does not have the declared size."""
        stream, at, left = zlib.decompressobj(), entry.data, entry.size
        while not stream.eof and left >= 0:
            self._layer.budget.tick()
            data = stream.unconsumed_tail
            if not data:
                data = self._window.read_at(at, min(INPUT_BYTES, entry.size + 64))
                at += len(data)
            try:
                out = stream.decompress(data, OUTPUT_BYTES)
            except zlib.error as error:
                raise Fault("damaged", "compressed data") from error
            if not data and not out and not stream.eof:
                raise Fault("damaged", "ends inside a Git object")
            left -= len(out)
            if out:
                yield out
        if left:
            raise Fault("damaged", "a Git object has the wrong size")
        self._end = at - len(stream.unused_data)

    def objects(self) -> Iterator[GitObject | Trouble]:
        """Yield all objects, the blobs last, and then a Trouble for each reason why some could not be read."""
        deltas: defaultdict[int | bytes, list[_Entry]] = defaultdict(list)
        for entry in self._entries:
            if entry.base is not None:
                deltas[entry.base].append(entry)
        for entry in sorted((one for one in self._entries if one.base is None), key=lambda one: one.type == _BLOB):
            yield from self._family(entry, deltas)
        if missing := sum(map(len, deltas.values())):
            detail = f"Git objects that build on one that is missing, as in a bundle of part of a history: {missing}"
            yield Trouble(None, "unreadable", detail)
        if self._trouble is not None:
            yield self._trouble

    def _family(self, root: _Entry, deltas: dict[int | bytes, list[_Entry]]) -> Iterator[GitObject | Trouble]:
        """Yield an object and all that build on it, depth first. Their entries are removed from `deltas`."""
        kind, budget = _KINDS[root.type], self._layer.budget
        most = budget.limits.held_bytes_max
        if root.size > most and root.type == _BLOB:
            self._layer.entry()
            yield GitObject(kind, self._id(kind, root.size, self._inflated(root)), self._inflated(root))
            return
        waiting, held = [(b"", [root])], 0
        while waiting:
            base, entries = waiting[-1]
            entry = entries.pop()
            if not entries:
                waiting.pop()
                held -= len(base)
            self._layer.entry()
            try:
                data = self._resolved(entry, base, min(most, 2 * most - held))
            except Fault as fault:
                if fault.scope >= ARCHIVE:
                    raise
                yield Trouble(None, fault.reason, fault.detail)
                continue
            name = self._id(kind, len(data), iter((data,)))
            yield GitObject(kind, name, pieces(data))
            if following := deltas.pop(entry.offset, []) + deltas.pop(name, []):
                waiting.append((data, following))
                held += len(data)

    def _resolved(self, entry: _Entry, base: bytes, most: int) -> bytes:
        """Return the content of an object. Raises Fault if it is damaged or has more than `most` bytes."""
        too_large = Fault("too-large", "a Git object does not fit into memory")
        if entry.size > most:
            raise too_large
        data = b"".join(self._inflated(entry))
        if entry.base is None:
            return data
        if _little(_digits(data, len(_digits(data, 0)))) > most:
            raise too_large
        try:
            return b"".join(apply_delta(base, data))
        except Interruption:
            raise
        except Exception as error:  # dulwich's compiled module raises its own errors, and plain ones for odd input
            raise Fault("damaged", "a Git delta does not fit its base") from error

    def _id(self, kind: bytes, size: int, chunks: Iterator[bytes]) -> bytes:
        digest = hashlib.new(_HASHES[self.id_bytes], b"%s %d\0" % (kind, size), usedforsecurity=False)
        for chunk in chunks:
            digest.update(chunk)
        return digest.digest()


def pieces(data: bytes) -> Iterator[bytes]:
    """Yield `data` in chunks of the size that a member may have."""
    return (data[at : at + CHUNK_BYTES_MAX] for at in range(0, len(data), CHUNK_BYTES_MAX))


def _digits(data: bytes, start: int) -> list[int]:
    """Return the digits, of seven bits each, of the number at `start`. The eighth bit says that another one follows."""
    digits = []
    for byte in data[start : start + _NUMBER_BYTES_MAX]:
        digits.append(byte & 0x7F)
        if byte < 0x80:
            return digits
    raise Fault("damaged", "the header of a Git object")


def _little(digits: list[int]) -> int:
    return sum(digit << 7 * place for place, digit in enumerate(digits))
