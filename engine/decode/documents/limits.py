"""The caps of the document extractors. All are counts, not times, so results are the same on every machine."""

from __future__ import annotations

MIB = 1024 * 1024

INPUT_BYTES_MAX = 64 * MIB
"""A larger document is not opened at all: most formats must be held whole, and cost several times their size."""

OFFICE_XML_BYTES_MAX = 256 * MIB
"""The same for the XML of an office file, which is mostly markup: a cell of OpenDocument takes some 130 bytes."""

OUTPUT_BYTES_MAX = 64 * MIB
"""Text and embedded files of one document together."""

EMBEDDED_DEPTH_MAX = 8
"""Documents embedded in one another, such as a workbook attached to a PDF attached to a mail."""

EMBEDDED_BYTES_FLOOR, EMBEDDED_RATIO_MAX = 256 * MIB, 128
"""All files embedded in one stored document may expand to the floor plus this many times the document's size."""

WORKBOOK_BYTES_MAX, WORKBOOK_MEMBERS_MAX = 256 * MIB, 4096
"""The sheets and shared strings of one workbook, which are held together."""

PART_BYTES = MIB
"""A long list or table is added in parts of about this size, so that reading it stops soon after the output is full."""

PARTS_MAX = 50_000
"""Parts of one document; each costs a scan of its own."""

LABEL_CHARS_MAX = 120
"""Length of a label. Labels are shown to people, and names inside a document may be megabytes long."""

PROBLEM_CHARS_MAX = 300
"""Length of the problem text. A document may be damaged in many ways, and the first few are enough."""

DEPTH_MAX = 200
"""Nesting of JSON, XML and marshalled values. Real documents stay below 30."""

JSON_TOKENS_MAX = 2_000_000
"""Strings, numbers and brackets of one JSON text, about two seconds of reading."""

JSON_GROUP_LEAVES_MAX = 20_000
"""String values of one JSON text that are held at a time."""

NAME_CHARS_MAX = 256
"""Length of a JSON, XML or property list key in an output line. Longer keys are truncated."""

NAMES_MAX = 16
"""Keys of a value's path that appear in an output line. The innermost ones are kept."""

XML_TAG_BYTES_MAX = 2 * MIB
"""Bytes from one `<` to the next. Attributes are held all at once, at many times their size."""

XML_EVENTS_MAX = 2_000_000
"""Start and end tags and runs of text of one XML member, about two seconds of reading."""

DOTENV_QUOTED_LINES_MAX = 1024
"""Lines that one quoted value of a dotenv file may span."""

SETTINGS_BYTES_MAX = 2 * MIB
"""Beginning of a settings file (.env, .npmrc, .netrc, .pypirc) that is read. Real ones have ten lines."""

MARSHAL_OBJECTS_MAX = 1_000_000
"""Marshalled values of one .pyc file, about one second of reading."""

MARSHAL_DEPTH_MAX = 8000
"""Open containers: Python's own depth limit of 2000, times the number that one code object leaves open."""

KEYSTORE_ENTRIES_MAX = 10_000
"""Entries of a keystore whose aliases are read."""

PLIST_OBJECTS_MAX = 400_000
"""Objects of a binary property list."""

SWEEP_RUN_BYTES_MIN = 6
"""Shorter runs of printable bytes in damaged or deleted content are noise."""


def input_bytes_max(kind: str) -> int:
    """Return the size of the largest document of a kind that is opened."""
    return OFFICE_XML_BYTES_MAX if kind == "xml-text" else INPUT_BYTES_MAX
