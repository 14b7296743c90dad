"""Outlook messages ([MS-OXMSG]). The message, each recipient and each attachment is a storage of properties."""

from __future__ import annotations

import re

from gossip.engine.decode.documents.codepages import WESTERN, codec
from gossip.engine.decode.documents.compound import Storage
from gossip.engine.decode.documents.compressed_rtf import decompress_rtf
from gossip.engine.decode.documents.parts import Output

_PROPERTY = re.compile(r"__substg1\.0_([0-9a-f]{4})[01](01e|01f|102)(?:-[0-9a-f]{8})?")
_CODE_PAGE = re.compile(rb"\x03\0(\xfd|\xde)\x3f.{4}(.{4})", re.DOTALL)
"""The code page of the message (0x3FFD) or of its Internet form (0x3FDE), among the properties of fixed size."""

_LABELS = {"0037": "subject", "007d": "headers", "1000": "body"}
_HTML, _RTF, _CONTENT = "1013", "1009", "3701"
_FILE_NAMES = ("3707", "3704", "3001")

_ENVELOPED = bytes.fromhex("06092a864886f70d010703")
"""The object identifier with which an encrypted S/MIME message begins."""


def read_msg(storage: Storage, out: Output, place: str) -> None:
    """Add the texts of one storage, and attach its formatted body or its file."""
    pages = dict(_CODE_PAGE.findall(storage.take("__properties_version1.0")))
    page = pages.get(b"\xfd") or pages.get(b"\xde")
    narrow = codec(int.from_bytes(page, "little")) if page else WESTERN
    texts: dict[str, list[str]] = {}
    files: dict[str, bytes] = {}
    for name in storage.unread():
        if found := _PROPERTY.fullmatch(name):
            if found[2] != "102":
                text = storage.take(name).decode("utf-16-le" if found[2] == "01f" else narrow, "replace")
                texts.setdefault(found[1], []).append(text.rstrip("\0"))
            elif found[1] in {_HTML, _RTF, _CONTENT}:
                files[found[1]] = storage.take(name)
    file_name = next((texts[key][0] for key in _FILE_NAMES if key in texts), "attachment")
    html = files.get(_HTML) or "".join(texts.pop(_HTML, ())).encode()
    for key, label in _LABELS.items():
        out.add("".join(texts.pop(key, ())), f"{place}, {label}" if place else label)
    out.add("".join(f"{text}\n" for values in texts.values() for text in values if text), place or "properties")
    # The plain body has lost the tables and the addresses of links.
    out.attach(html, "body.html", place)
    if not html and b"\\fromtext" not in (rich := decompress_rtf(files.get(_RTF, b""), out))[:100]:
        out.attach(rich, "body.rtf", place)
    content = files.get(_CONTENT, b"")
    if _ENVELOPED in content[:20] or file_name.endswith(".rpmsg"):
        out.encrypted("the message is encrypted")
    else:
        out.attach(content, file_name)
