"""The parts of a PDF besides the text of its pages: fields, notes, links, bookmarks, properties, scripts and files."""

from __future__ import annotations

import html
import re
import zlib
from collections.abc import Iterator
from typing import Any

from gossip.engine.decode.documents.limits import NAME_CHARS_MAX
from gossip.engine.decode.documents.parts import assignment
from gossip.engine.decode.documents.pdf_objects import FilterError, Objects, SpentError, Stream, text_of
from gossip.engine.decode.documents.pdf_records import Kind, Record

_TEXTS = {
    "Contents": "note",
    "RC": "note",
    "Subj": "note",
    "URI": "link",
    "F": "link",
    "JS": "script",
    "Title": "bookmark",
    "Desc": "attachment",
}
"""The keys whose strings are text, and how labels call them."""
_FOLLOWED = frozenset(
    """A AA AF AcroForm Annots Assets B Bl C D DP DS Desc E EmbeddedFiles F FS Fields First Fo JavaScript K Kids Names
    Next O OpenAction Outlines PC PI PO PV RichMediaContent U V WC WP WS X""".split()
)
"""The keys that lead to annotations, fields, bookmarks, actions and embedded files."""
_PARENTS_MAX = 32
_MARKUP = re.compile(r"<[^<>]*+>")
_BLOCK_END = re.compile(r"</p>|<br[^<>]*+>")
_XML_VALUE = re.compile(r"<([\w:.-]++)[^<>]*+>([^<>]++)</")


def other_parts(copy: bytes, work: int) -> Iterator[Record]:
    """Yield the records of all that is not page text. `copy` is a document as PDFium saves it."""
    walk = _Walk(Objects(copy, work))
    try:
        yield from walk.document()
    except SpentError:
        yield Record(Kind.CUT)
    for label, lines in walk.lines.items():
        yield Record(Kind.TEXT, label, "".join(lines).encode("utf-8", "replace"))
    yield from walk.problems


class _Walk:
    """Visits each object once. Files are yielded as they are found, and text is collected by label."""

    def __init__(self, objects: Objects) -> None:
        self.lines: dict[str, dict[str, None]] = {}
        self.problems: dict[Record, None] = {}
        self._objects = objects
        self._seen: set[int] = set()

    def document(self) -> Iterator[Record]:
        """Read the properties, then the pages' annotations, then what belongs to the whole document."""
        get = self._objects.get
        root = self._entries(self._objects.trailer.get("Root"))
        for key, value in self._entries(self._objects.trailer.get("Info")).items():
            if text := self._text(value):
                self._add("properties", assignment(key[:NAME_CHARS_MAX], text))
        self._xml("properties", self._text(root.get("Metadata")))
        for number, page in enumerate(self._pages(root), 1):
            self._check(page)
            yield from self._visit([page.get("AF"), page.get("AA"), page.get("Annots")], f"page {number}, ")
        # Named destinations are many and hold no text.
        names = self._entries(root.get("Names"))
        starts = [root.get(key) for key in ("AF", "AA", "OpenAction", "Outlines", "AcroForm")]
        yield from self._visit([*starts, names.get("JavaScript"), names.get("EmbeddedFiles")], "")
        packets = self._objects.listed(self._entries(root.get("AcroForm")).get("XFA"))
        self._xml("form data", "".join(self._text(packet) for packet in packets if isinstance(get(packet), Stream)))

    def _pages(self, root: dict[str, Any]) -> Iterator[dict[str, Any]]:
        todo = [root.get("Pages")]
        while todo:
            node = self._entries(todo.pop())
            if "Kids" not in node:
                yield node
            elif self._is_new(node):
                todo += reversed(self._objects.listed(node["Kids"]))

    def _check(self, page: dict[str, Any]) -> None:
        """Record a problem if the content of a page cannot be inflated. PDFium takes such a page to be empty."""
        for stream in self._objects.listed(page.get("Contents")):
            if isinstance(stream, Stream) and self._is_new(stream) and not self._objects.inflates(stream):
                self.problems[Record(Kind.DAMAGED, "a page is damaged")] = None

    def _visit(self, todo: list[Any], place: str) -> Iterator[Record]:
        """Read the dictionaries in `todo`, last first, and those that they lead to."""
        while todo:
            self._objects.spend(1)
            node = self._objects.get(todo.pop())
            if isinstance(node, list) and self._is_new(node):
                todo += reversed(node)
            elif isinstance(node, dict) and node.get("Type") not in ("Page", "Pages") and self._is_new(node):
                self._strings(node, place)
                yield from self._files(node, place)
                todo += [value for key, value in node.items() if key in _FOLLOWED]

    def _strings(self, node: dict[str, Any], place: str) -> None:
        if "FT" in node or "Parent" in node or "T" in node:
            self._field(node, place)
        if "ByteRange" in node:
            return  # The contents of a signature are binary.
        for key, what in _TEXTS.items():
            if key in node and not (key == "F" and "EF" in node) and (text := self._text(node[key])):
                self._add(place + what, (_without_markup(text) if key == "RC" else text) + "\n")

    def _field(self, node: dict[str, Any], place: str) -> None:
        """Add the value of a form field under its name and under its tooltip. A widget inherits from its parents."""
        names: list[str] = []
        values: dict[str, Any] = {}
        for _ in range(_PARENTS_MAX):
            names += [self._text(node["T"])] if "T" in node else []
            values = {key: node[key] for key in ("V", "DV", "RV", "Opt", "TU") if key in node} | values
            node = self._entries(node.get("Parent"))
            if not node:
                break
        name = ".".join(reversed(names))[-NAME_CHARS_MAX:]
        label = f"{place}field {name}".rstrip()
        tooltip = self._text(values.pop("TU", None))
        for key, value in values.items():
            if id(value) not in self._seen and (text := self._text(value)):
                self._seen.add(id(value))
                text = _without_markup(text).strip() if key == "RV" else text
                for called in dict.fromkeys((name, tooltip.strip(": ")[:NAME_CHARS_MAX] or name)):
                    self._add(label, f"{text}\n" if key == "Opt" else assignment(called, text))
        if tooltip:
            self._add(f"{place}tooltip", f"{tooltip}\n")

    def _files(self, node: dict[str, Any], place: str) -> Iterator[Record]:
        for value in self._entries(node.get("EF")).values():
            stream = self._objects.get(value)
            if isinstance(stream, Stream) and self._is_new(stream):
                name = (self._text(node.get("UF")) or self._text(node.get("F"))).replace("\\", "/").rpartition("/")[2]
                yield Record(Kind.FILE, f"{place}attachment", self._data(stream), name or "attachment")

    def _xml(self, label: str, text: str) -> None:
        """Add XML as it is, and the text of its elements under their names."""
        if text:
            self._add(label, f"{text}\n")
        for name, value in _XML_VALUE.findall(text):
            if "&" in value or (label != "properties" and value.strip()):
                self._add(label, assignment(name.rpartition(":")[2], html.unescape(value.strip())))

    def _text(self, value: Any, depth: int = 0) -> str:
        """Return the text of a string or stream, or that of all strings in an array or dictionary."""
        value = self._objects.get(value)
        if isinstance(value, Stream):
            return text_of(self._data(value))
        if isinstance(value, bytes):
            self._objects.spend(1 + len(value) // 8)
            return text_of(value)
        if isinstance(value, dict) and ("ByteRange" in value or "EF" in value or "Type" in value):
            return self._text(value.get("F"), depth + 1) if "EF" not in value and depth < 4 else ""
        if isinstance(value, list | dict) and depth < 4:
            items = self._objects.listed(list(value.values()) if isinstance(value, dict) else value)
            return " ".join(filter(None, (self._text(item, depth + 1) for item in items)))
        return ""

    def _data(self, stream: Stream) -> bytes:
        try:
            return self._objects.decoded(stream)
        except FilterError:
            self.problems[Record(Kind.UNSUPPORTED, "a stream of the PDF is compressed in an unsupported way")] = None
        except (ValueError, zlib.error):
            self.problems[Record(Kind.DAMAGED, "a stream of the PDF is damaged")] = None
        return b""

    def _entries(self, value: Any) -> dict[str, Any]:
        value = self._objects.get(value)
        return value if isinstance(value, dict) else {}

    def _is_new(self, node: object) -> bool:
        """Whether an object is met for the first time. `Objects` keeps them all, so their ids are not reused."""
        known = id(node) in self._seen
        self._seen.add(id(node))
        return not known

    def _add(self, label: str, line: str) -> None:
        self.lines.setdefault(label, {})[line] = None


def _without_markup(text: str) -> str:
    """Return the text of rich text, which is a subset of XHTML."""
    return html.unescape(_MARKUP.sub("", _BLOCK_END.sub("\n", text)))
