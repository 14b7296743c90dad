"""Compound files: Word, Excel and PowerPoint 97, Outlook messages, embedded objects, macros, and encrypted files."""

from __future__ import annotations

import struct
from collections.abc import Callable

from gossip.engine.decode.documents.compound import Storage, open_compound, strings
from gossip.engine.decode.documents.doc import read_doc
from gossip.engine.decode.documents.embedded import attach_package
from gossip.engine.decode.documents.msg import read_msg
from gossip.engine.decode.documents.parts import Output
from gossip.engine.decode.documents.ppt import read_ppt
from gossip.engine.decode.documents.vba import read_vba
from gossip.engine.decode.documents.xls import read_xls

_Reader = Callable[[Storage, Output, str], None]
"""Takes the streams that it understands from a storage. The string begins the labels, and is empty for the root."""

_DAMAGE = (OSError, ValueError, IndexError, EOFError, struct.error)

_PICTURES = ("pictures", "\x02olepres", "\x03meta", "\x03pic", "\x03eprint", "\x03print")


def _read_encrypted(storage: Storage, out: Output, _place: str) -> None:
    for name in storage.unread():
        storage.take(name)
    out.encrypted("the document is protected by a password or by rights management")


def _read_native(storage: Storage, out: Output, place: str) -> None:
    attach_package(storage.take("\x01ole10native")[4:], out, place)


def _read_file(storage: Storage, out: Output, place: str) -> None:
    """Attach an embedded file in a newer office format."""
    for name in ("package", "package_stream"):
        out.attach(storage.take(name), "package", place)


_READERS: dict[str, _Reader] = {
    "encryptedpackage": _read_encrypted,
    "\tdrmcontent": _read_encrypted,
    "worddocument": read_doc,
    "workbook": read_xls,
    "book": read_xls,
    "powerpoint document": read_ppt,
    "__properties_version1.0": read_msg,
    "_vba_project": read_vba,
    "\x01ole10native": _read_native,
    "package": _read_file,
    "package_stream": _read_file,
}
"""The reader of a storage, by the stream that identifies its format."""

_OFFICE_STREAMS = ("WordDocument", "Workbook", "PowerPoint Document", "__substg1.0_", "EncryptedPackage")
_OFFICE_SUFFIXES = (".doc", ".dot", ".xls", ".xlt", ".ppt", ".pps", ".msg")


def extract_ole(data: bytes, out: Output, name: str) -> None:
    """Add the text of the documents in a compound file, and the strings of all other streams.

    Many programs use this container for their own data (`Thumbs.db`, `.msi`, `.suo`). These never count as damaged.
    """
    try:
        root = open_compound(data, out)
    except (*_DAMAGE, RecursionError):
        if name.lower().endswith(_OFFICE_SUFFIXES) or any(each.encode("utf-16-le") in data for each in _OFFICE_STREAMS):
            out.damaged("the directory of the compound file is damaged")
        out.add(strings(data), "strings")
        return
    pending = [(root, "")]
    while pending:
        storage, place = pending.pop()
        _read_storage(storage, out, place)
        pending.extend((inner, _place(inner, place)) for inner in reversed(storage.storages()))


def _place(storage: Storage, outer: str) -> str:
    name = storage.name.lower()
    if name.startswith("__attach"):
        return outer or "attachment"
    return outer or ("embedded object" if name.startswith(("objectpool", "mbd")) else "")


def _read_storage(storage: Storage, out: Output, place: str) -> None:
    read = next((read for stream, read in _READERS.items() if stream in storage), None)
    if read is not None:
        try:
            read(storage, out, place)
        except _DAMAGE:
            out.damaged("a document in the compound file is damaged")
            storage.put_back()
        if not storage.complete:
            out.damaged("a stream of the compound file is incomplete")
    for name, spelling in storage.unread().items():
        if name.startswith(_PICTURES):
            continue
        data = storage.take(name)
        if data.startswith((b"%PDF", b"PK\x03\x04", b"{\\rtf")):
            out.attach(data, spelling, place)
        else:
            out.add(strings(data), f"stream {''.join(filter(str.isprintable, spelling))}")
