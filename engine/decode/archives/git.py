"""Readers for Git bundles, packs and loose objects. Their members are the blobs and the messages of commits and tags.

A blob is named `ID/PATH`, because a path can have many versions, or by its id alone if no tree in the pack names it.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterator

from gossip.engine.decode.archives import codecs
from gossip.engine.decode.archives.budget import Fault, Layer
from gossip.engine.decode.archives.compressed import trailing
from gossip.engine.decode.archives.model import Entry, Trouble, display
from gossip.engine.decode.archives.source import Source, Window
from gossip.schemas import lazy

_ID_DIGITS = 12
"""The length of the abbreviated id in the name of a member."""
_ZLIB_HEADER_BYTES, _ZLIB_CHECKSUM_BYTES = 2, 4
_ENTRY = rb"(?s)[0-7]{1,7} ([^\0]*)\0(.{%d})|.+"
_TREE_ENTRY = {20: lazy.regex(_ENTRY % 20), 32: lazy.regex(_ENTRY % 32)}
"""The name and id in an entry of a tree, by the size of ids. The rest of a damaged tree is one match."""


def read_bundle(source: Source, name: str, layer: Layer) -> Iterator[Entry | Trouble]:
    """Read a bundle of version 2 or 3: lines that name its refs, an empty line, and a pack."""
    window = _window(source, layer)
    start, last = 0, b""
    for chunk in window.chunks(0, window.size):
        if (at := (last + chunk).find(b"\n\n")) >= 0:
            yield from _members(window, start - len(last) + at + 2, layer)
            return
        layer.metadata(len(chunk))
        start, last = start + len(chunk), chunk[-1:]
    raise Fault("damaged", "ends inside the header of a Git bundle")


def read_pack(source: Source, name: str, layer: Layer) -> Iterator[Entry | Trouble]:
    """Read a pack file."""
    yield from _members(_window(source, layer), 0, layer)


def read_loose(source: Source, name: str, layer: Layer) -> Iterator[Entry | Trouble]:
    """Read a loose object. The path of a blob is in another file, so its member is named `blob`."""
    layer.entry()
    source.skip(_ZLIB_HEADER_BYTES)
    decoder = codecs.Inflate()
    chunks = codecs.run(decoder, source.some)
    head = bytearray()
    while len(head) < codecs.OUTPUT_BYTES and (chunk := next(chunks, b"")):
        head += chunk
    header, _, first = bytes(head).partition(b"\0")
    kind = header.partition(b" ")[0]
    if kind != b"tree":
        if kind != b"blob":
            first = _message(first)
        rest = itertools.chain((first,) if first else (), chunks)
        yield Entry(display(kind, layer.limits.name_bytes_max), rest, lambda: source.position)
    if decoder.eof:
        source.unread(decoder.unused_data)
        source.skip(_ZLIB_CHECKSUM_BYTES)
        yield from trailing(source)


def _window(source: Source, layer: Layer) -> Window:
    window = source.window()
    if window is None:
        raise Fault("too-large", f"a Git pack of more than {layer.limits.held_bytes_max} bytes inside a stream")
    return window


def _message(data: bytes) -> bytes:
    """Return the message of a commit or tag, or all of `data` if the end of the headers is missing."""
    return data.split(b"\n\n", 1)[-1]


def _members(window: Window, start: int, layer: Layer) -> Iterator[Entry | Trouble]:
    # Dulwich takes long to import, and loose objects do not need it.
    from gossip.engine.decode.archives.gitpack import Pack, pieces

    pack = Pack(window, start, layer)
    paths = _Paths(pack.id_bytes, layer)
    for found in pack.objects():
        if isinstance(found, Trouble):
            yield found
        elif found.kind == b"blob":
            yield Entry(paths.name(found.id), found.chunks)
            layer.drain(found.chunks)
        else:
            data = b"".join(found.chunks)
            if fault := layer.charge(len(data)):
                raise fault
            if found.kind == b"tree":
                paths.add(found.id, data)
            elif message := _message(data):
                yield Entry(f"{found.kind.decode()}-{found.id.hex()[:_ID_DIGITS]}", pieces(message))


class _Paths:
    """The first tree that lists each object, and the name that the object has there."""

    def __init__(self, id_bytes: int, layer: Layer) -> None:
        self._entry = _TREE_ENTRY[id_bytes]
        self._limits = layer.limits
        self._places: dict[bytes, tuple[bytes, bytes]] = {}
        self._size = 0

    def add(self, tree: bytes, data: bytes) -> None:
        """Record the entries of a tree. Beyond the limits, blobs are still read, but named by their ids."""
        places, limits = self._places, self._limits
        for found in self._entry.finditer(data):
            if found[2] is not None and found[2] not in places:
                if len(places) >= limits.entries_max or self._size > limits.metadata_bytes_max:
                    return
                places[found[2]] = tree, found[1]
                self._size += len(found[1])

    def name(self, blob: bytes) -> str:
        """Return the name of the member for a blob."""
        names: list[bytes] = []
        inner, size = blob, 0
        while inner in self._places and size <= self._limits.name_bytes_max:
            inner, name = self._places[inner]
            names.append(name[: self._limits.name_bytes_max])
            size += len(name) + 1
        if not names:
            return blob.hex()
        return f"{blob.hex()[:_ID_DIGITS]}/{display(b'/'.join(reversed(names)), self._limits.name_bytes_max)}"
