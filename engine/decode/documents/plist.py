"""Apple property lists, XML and binary."""

from __future__ import annotations

import base64
from collections import defaultdict
from collections.abc import Iterable, Iterator

from gossip.engine.decode.documents.limits import NAME_CHARS_MAX, NAMES_MAX, PLIST_OBJECTS_MAX
from gossip.engine.decode.documents.parts import Output, assignment
from gossip.engine.decode.documents.xmlsafe import read_xml

_BINARY = b"bplist00"
_TRAILER_BYTES = 32
_Place = tuple[int, int | None]
"""The object numbers of a container and, for a dictionary, of the key under which it holds a value."""
_NOWHERE: _Place = (-1, None)
_Value = tuple[str, str | bytes]
"""The path of a string or data value, and the value."""


def extract_plist(data: bytes, out: Output, _name: str) -> None:
    """Add a part with a line `outer.inner = "value"` per string, then one per data value, labelled with its path."""
    if data.startswith(b"bplist"):
        _binary(data, out)
        return
    reader = _Reader()
    try:
        # A list that is not well-formed is mostly a template in source code. It is still scanned as text.
        read_xml(data.lstrip(), reader, out, tolerant=True)
    finally:
        _emit(reader.values(), out)


def _emit(values: Iterable[_Value], out: Output) -> None:
    """Add the strings as lines, and then attach the data values."""
    blobs: list[tuple[str, bytes]] = []

    def lines() -> Iterator[bytes]:
        for path, value in values:
            if isinstance(value, bytes):
                blobs.append(((path or "data")[-NAME_CHARS_MAX:], value))
            else:
                yield (assignment(path, value) if path else value + "\n").encode("utf-8", "replace")

    out.add_lines(lines())
    for path, blob in blobs:
        out.attach(blob, path, path)


class _Reader:
    """Collects values from the elements of an XML property list."""

    def __init__(self) -> None:
        self._values: list[tuple[list[str], str | bytes]] = []
        self._keys: list[str] = []
        self._text: list[str] = []

    def start(self, name: str, attributes: dict[str, str]) -> None:
        """Open a nesting level if the element is a container."""
        self._text = []
        if name in {"dict", "array"}:
            self._keys.append("")

    def end(self, name: str) -> None:
        """Close a container, remember a key for the next value, or keep a string or data value."""
        text = "".join(self._text)
        if name in {"dict", "array"} and self._keys:
            self._keys.pop()
        elif name == "key" and self._keys:
            self._keys[-1] = text[:NAME_CHARS_MAX]
        elif name in {"string", "data"} and text:
            self._values.append((self._keys[-NAMES_MAX:], text if name == "string" else _decoded(text)))
        self._text = []

    def text(self, data: str) -> None:
        """Collect characters of the innermost element."""
        self._text.append(data)

    def values(self) -> Iterator[_Value]:
        """Yield the values. Their paths are joined only now, because together they can be many times the file."""
        return ((".".join(filter(None, keys)), value) for keys, value in self._values)


def _decoded(text: str) -> bytes:
    try:
        return base64.b64decode(text)
    except ValueError:
        return text.encode()


def _binary(data: bytes, out: Output) -> None:
    """Read a binary property list in table order, then find each value's path by walking up through its containers.
    References are never followed downwards, because they may form cycles.
    """
    if not data.startswith(_BINARY) or len(data) < len(_BINARY) + _TRAILER_BYTES:
        out.damaged("not a binary property list of the known version, or cut short")
        return
    trailer = data[-_TRAILER_BYTES:]
    offset_bytes, reference_bytes = trailer[6], trailer[7]
    count = int.from_bytes(trailer[8:16], "big")
    table = int.from_bytes(trailer[24:32], "big")
    if not 1 <= offset_bytes <= 8 or not 1 <= reference_bytes <= 8 or table + count * offset_bytes > len(data):
        out.damaged("the table of objects is outside of the file")
        return
    if count > PLIST_OBJECTS_MAX:
        count = PLIST_OBJECTS_MAX
        out.cut()
    objects = _Objects(data, reference_bytes, int.from_bytes(trailer[16:24], "big"))
    for number in range(count):
        entry = table + number * offset_bytes
        objects.read(number, int.from_bytes(data[entry : entry + offset_bytes], "big"))
    if objects.wrong:
        out.damaged("an object is cut short")
    if objects.cut:
        out.cut()
    _emit(objects.values(), out)


class _Objects:
    """The objects of a binary property list."""

    def __init__(self, data: bytes, reference_bytes: int, root: int) -> None:
        self.wrong = False
        self._data = data
        self._width = reference_bytes
        self._values: dict[int, str | bytes] = {}
        # For each object, the containers and keys that refer to it. Writers store equal strings once, so there may be
        # many. The root always has a top-level entry, even if something also refers to it.
        self._holders: defaultdict[int, list[_Place]] = defaultdict(list, {root: [_NOWHERE]})
        self._keys: set[int] = set()
        self._references = 0
        # Objects that overlap, as no writer makes them, could together be many times the file.
        self._room = len(data)
        self.cut = False

    def read(self, number: int, offset: int) -> None:
        """Read one object. Strings and data are kept; a container is recorded as the holder of its elements."""
        kind, size = self._data[offset] >> 4 if offset < len(self._data) else 0, 0
        if kind in {0x4, 0x5, 0x6, 0xA, 0xC, 0xD}:
            size, offset = self._size(offset)
        if kind in {0x4, 0x5, 0x6}:
            end = offset + size * (2 if kind == 0x6 else 1)
            raw = self._data[offset : min(end, offset + self._room)]
            self._room -= len(raw)
            self.wrong |= end > len(self._data)
            self.cut |= self._room == 0
            self._values[number] = (
                raw if kind == 0x4 else raw.decode("ascii" if kind == 0x5 else "utf-16-be", "replace")
            )
        elif kind in {0xA, 0xC}:
            for held in self._refs(offset, size):
                self._holders[held].append((number, None))
        elif kind == 0xD:
            keys = self._refs(offset, size)
            self._keys.update(keys)
            for key, held in zip(keys, self._refs(offset + size * self._width, size), strict=False):
                self._holders[held].append((number, key))

    def values(self) -> Iterator[_Value]:
        """Yield all values, once for each reference to them, except strings that are only used as keys."""
        for number, value in self._values.items():
            for place in self._holders.get(number) or [_NOWHERE] * (number not in self._keys):
                if value:
                    yield self._path(place), value

    def _size(self, offset: int) -> tuple[int, int]:
        """Return the length of an object and the offset of its content."""
        low = self._data[offset] & 0x0F
        if low != 0x0F:
            return low, offset + 1
        width = 1 << (self._data[offset + 1] & 0x07) if offset + 1 < len(self._data) else 1
        return int.from_bytes(self._data[offset + 2 : offset + 2 + width], "big"), offset + 2 + width

    def _refs(self, offset: int, count: int) -> list[int]:
        """Return the references of a container. Containers may overlap, so their total is capped."""
        fits = min(count, max(0, len(self._data) - offset) // self._width, PLIST_OBJECTS_MAX - self._references)
        self.wrong |= fits < count
        self._references += fits
        data, width = self._data, self._width
        return [int.from_bytes(data[at : at + width], "big") for at in range(offset, offset + fits * width, width)]

    def _path(self, place: _Place) -> str:
        """Return the dotted keys that lead to a place, outermost first."""
        names: list[str] = []
        for _ in range(NAMES_MAX):
            holder, key = place
            name = self._values.get(key) if key is not None else None
            if isinstance(name, str):
                names.append(name[:NAME_CHARS_MAX])
            place = next(iter(self._holders.get(holder, ())), _NOWHERE)
            if place is _NOWHERE:
                break
        return ".".join(reversed(names))
