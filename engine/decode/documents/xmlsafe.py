"""A streaming XML reader that is safe on untrusted input: it expands no entities and loads nothing external."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Protocol
from xml.parsers import expat

from gossip.engine.decode.documents.limits import DEPTH_MAX, OUTPUT_BYTES_MAX, XML_EVENTS_MAX, XML_TAG_BYTES_MAX
from gossip.engine.decode.documents.parts import Output

_LONG_RUN = re.compile(rb"<[^<]{%d}" % XML_TAG_BYTES_MAX)
_TAG = re.compile(rb"""<[^"'>]*+(?:(?:"[^"]*+"|'[^']*+')[^"'>]*+){0,1000}>""")
_MULTIBYTE = re.compile(
    rb"""<\?xml[^>]{0,40}encoding=["'](gbk|gb2312|gb18030|big5|shift_jis|euc-jp|euc-kr)["']""", re.IGNORECASE
)
"""The declaration of a character set that expat cannot read."""


class Handler(Protocol):
    """The receiver of parser events. Element names have no namespace prefix."""

    def start(self, name: str, attributes: dict[str, str]) -> None:
        """An element begins."""

    def end(self, name: str) -> None:
        """An element ends."""

    def text(self, data: str) -> None:
        """A piece of text; one text may come in several."""


class _RefusedError(Exception):
    """The document declares entities or is nested too deeply."""


def _refuse(*_declaration: object) -> None:
    # Nested entities can expand without bound, and office programs never write any.
    raise _RefusedError("XML declares entities, which are not expanded")


def _bounded(receive: Callable[[str], None], out: Output) -> Callable[[str], None]:
    """Return a function that passes text on until there has been more than the output can hold."""
    room = OUTPUT_BYTES_MAX

    def counted(text: str) -> None:
        nonlocal room
        room -= len(text)
        if room < 0:
            out.stop()
        receive(text)

    return counted


def attribute(attributes: dict[str, str], name: str, default: str = "") -> str:
    """Return the value of the attribute `name`, whatever its namespace prefix."""
    for key, value in attributes.items():
        if key.rpartition(":")[2] == name:
            return value
    return default


def number(text: str, default: int) -> int:
    """Return the natural number that `text` spells, or `default`."""
    return int(text) if len(text) < 10 and text.isdecimal() else default


def read_xml(
    data: bytes, handler: Handler, out: Output, elements_max: int = XML_EVENTS_MAX, *, tolerant: bool = False
) -> None:
    """Feed `data` to `handler`. Damage, entity declarations and caps are noted in `out` and end the reading.

    If `tolerant`, XML that is not well-formed ends the reading without being noted.
    """
    # A long text is fine: flat office files hold their pictures as base64.
    if any(not _TAG.match(data, *run.span()) for run in _LONG_RUN.finditer(data)):
        out.damaged(f"XML has a tag of more than {XML_TAG_BYTES_MAX} bytes")
        return
    declared = _MULTIBYTE.match(data)
    if declared:
        data = data.decode(declared[1].decode(), "replace").encode()
    parser = expat.ParserCreate("utf-8" if declared else None)
    parser.buffer_text = True
    depth = events = 0

    def start(name: str, attributes: dict[str, str]) -> None:
        nonlocal depth, events
        depth += 1
        events += 1
        if depth > DEPTH_MAX:
            raise _RefusedError("XML is nested too deeply")
        if events > elements_max:
            out.stop()
        handler.start(name.rpartition(":")[2], attributes)

    def end(name: str) -> None:
        nonlocal depth
        depth -= 1
        handler.end(name.rpartition(":")[2])

    parser.StartElementHandler = start
    parser.EndElementHandler = end
    parser.CharacterDataHandler = _bounded(handler.text, out) if len(data) > OUTPUT_BYTES_MAX else handler.text
    parser.EntityDeclHandler = _refuse
    try:
        # All at once: older versions of expat read a long token again for every chunk.
        parser.Parse(data, True)
    except expat.ExpatError:
        if not tolerant:
            out.damaged("XML is not well-formed")
    except LookupError:
        out.damaged("XML in a character set that is not known")
    except _RefusedError as err:
        out.damaged(str(err))
