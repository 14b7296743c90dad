"""Files that were dragged into an office document, which Windows wraps in a "Package" object."""

from __future__ import annotations

import re

from gossip.engine.decode.documents.codepages import WESTERN
from gossip.engine.decode.documents.parts import Output

_PACKAGE = re.compile(rb"\x02\0([^\0]{0,1024})\0[^\0]{0,1024}\0\0\0\x03\0.{4}[^\0]{0,1024}\0(.{4})", re.DOTALL)
"""The label, the original path, the type (3 is an embedded file), a temporary path, and the size of the content."""


def attach_package(data: bytes, out: Output, place: str) -> None:
    """Attach the file in the native data of an embedded object. Data of another kind is attached as it is."""
    package = _PACKAGE.match(data)
    if package is None:
        out.attach(data, "object", place)
        return
    name = package[1].decode(WESTERN, "replace").rpartition("\\")[2]
    out.attach(data[package.end() : package.end() + int.from_bytes(package[2], "little")], name, place)
