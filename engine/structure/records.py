"""Readers for a name and value stored as two fields of one record, and for the default in a name's declaration.

Fields look similar in JSON, YAML, HCL, TOML, XML attributes, command options and keyword arguments, so one parser reads
them all. It stops at anything that is not a field: a bracket, the dash of the next item, a less indented line.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import NamedTuple

from gossip.engine.structure.entry import OutOfReachError, Placed, Span, placed
from gossip.engine.structure.literals import past, quoted, unwrapped
from gossip.engine.structure.names import NAME_BYTES, read_name
from gossip.schemas import lazy

_FIELDS_MAX, _QUOTED_FIELDS_MAX = 8, 64
"""Settings without quotes may have no brackets around a record, so later ones probably belong to something else."""
_UNFINISHED = lazy.regex(rb"[^}\]>)]{0,64}+\Z")
"""The rest of a text that ends inside a record."""
_POSTMAN_LIST = lazy.regex(rb'"apikey\\?": ?\[[^\]]*+\Z')
"""Postman's API Key is a list of two records, named `key` for the name of the header and `value` for the secret."""
FIELDS_BEHIND_BYTES = 600
"""Bytes before a name that are searched for its value."""
_GAP = lazy.regex(rb"(?:\n\+|[\s,;]|\\[rnt\r\n]|(?<=\s)(?:#|//) [^\n]*)*")
"""The text between fields, including comments, diff markers and escaped line ends inside a string."""
_KEY = lazy.regex(
    rb"""(?:<\w+ \w+=)?"(?:\w+\.)?(?P<attribute>name|value)">"""
    rb"""|<(?P<element>[\w:.-]+)(?: [^<>]*)?>\s*(?:<!\[CDATA\[)?|--(?P<option>[\w-]+)[ =]+"""
    rb"""|[\\"':]*(?P<key>\w[\w.-]*(?::\w+(?==["']))?)[\\"']*[ \t]*(?:=>|[:=])[ \t]*(?:[|>][-+]?\r?\n[ \t]*)?"""
)
_CONTENT = lazy.regex(rb"([^<]*)(?:</[\w:.-]+>)?")
_REST_OF_LINE = lazy.regex(rb"\S*(?:[ \t]+[^\s#]\S*)*")
_BARE = lazy.regex(rb"\[[^\[\]]*\]|\{[^{}]*\}|[^\s,}\])\\]*")
_VALUE_KEY = lazy.regex(
    rb"(?i)(?:\w+[:_-]|param(?:eter)?|default|string|secret|current)?value|val|default|secret.?string"
)
_VALUE_WORD = lazy.regex(rb"(?i)value")
_PART = lazy.regex(rb"\r?\n\r?\n([^\r\n]+)\r?\n--")
"""The value and the next boundary after the name of a multipart form field (RFC 7578)."""
_NAME_KEY = lazy.regex(rb"(?i)name\Z|key\Z")
_OPENER = rb"""\\?["']?(?:[ \t]*[:=]?>?\s*\{|[:\]]\r?\n|[,>]|(?:: ?[\w\[\] |]{1,24})? ?= ?[\w.]+\()"""
"""The text that opens the declaration of the name before it."""
_OPENS = lazy.regex(_OPENER)
_DECLARED = lazy.regex(rb"(?i)(?:pass|pw|secret|token|key)[\w.-]{0,24}(?=" + _OPENER + rb")")


class _Field(NamedTuple):
    key: bytes
    value: Span
    end: int


def record(text: bytes, full: Span, _value: Span) -> Iterator[Placed]:
    """Yield the value paired with the matched name field, as in `{"name": "DB_PASSWORD", "value": "..."}`."""
    at = _key_start(text, full[0])
    fields = _fields(text, at, _indent(text, at))
    first = next(fields, None)
    if first is None:
        return
    name = text[first.value[0] : first.value[1]]
    if name == b"value" and _POSTMAN_LIST.search(text, 0, at):
        name = b"apikey"
    if not read_name(name).kind:
        return
    end = first.end
    for number, field in enumerate(fields):
        # Property lists alternate `<key>` and the type of the value.
        if _VALUE_KEY.fullmatch(field.key) or (not number and field.key in {b"string", b"content"}):
            yield placed(name, text, unwrapped(text, field.value))
            return
        if field.key == first.key:
            break
        end = field.end
    if part := _PART.match(text, end):
        yield placed(name, text, part.span(1))
        return
    span = _value_before(text, at, first.value) or _element_text(text, end)
    if span:
        yield placed(name, text, unwrapped(text, span))
    elif read_name(name).telling and _UNFINISHED.match(text, end):
        raise OutOfReachError


def declaration(text: bytes, full: Span, _value: Span) -> Iterator[Placed]:
    """Yield the defaults of the names declared in the match, as in `variable "db_password" { default = "..." }`."""
    for found in _DECLARED.finditer(text, *full):
        name = text[_key_start(text, found.start()) : found.end()].lstrip(b"<\\\"'")
        yield from declared(text, name, *found.span())


def declared(text: bytes, name: bytes, at: int, end: int) -> Iterator[Placed]:
    """Yield the default in the declaration of a name that contains `at` and ends at `end`."""
    if not read_name(name).telling or not (opener := _OPENS.match(text, end)):
        return
    below = _indent(text, _key_start(text, at)) + 1 if opener[0].rstrip().endswith(b":") else -1
    for field in _fields(text, opener.end(), below):
        if _VALUE_KEY.fullmatch(field.key):
            yield placed(name, text, unwrapped(text, field.value))
        # In Postman's `apikey`, `key` is the name of the header.
        if _NAME_KEY.search(field.key) and (name, field.key) != (b"apikey", b"key"):
            break


def _fields(text: bytes, at: int, indent: int) -> Iterator[_Field]:
    """Yield the fields from `at` on, stopping at one that begins a line with less than `indent` indentation."""
    for number in range(_QUOTED_FIELDS_MAX):
        at = past(_GAP, text, at)
        if number >= _FIELDS_MAX and not text.startswith((b'"', b"'", b'\\"'), at):
            return
        key, own = _KEY.match(text, at), _indent(text, at)
        if key is None or (0 <= own < indent and text[at : at + 1].isalpha() and b"=" not in key[0]):
            return
        start = key.end()
        if key["element"] or key["attribute"]:
            span, at = _content(text, start)
        elif literal := quoted(text, start):
            span, at = literal
        elif own >= 0 and not key["option"] and key[0].endswith((b" ", b"\t")):
            end = past(_REST_OF_LINE, text, start)
            span, at = (start, end), _past_deeper(text, end, own)
        else:
            at = past(_BARE, text, start)
            span = start, at
        yield _Field(key[key.lastindex or 0], span, at)


def _content(text: bytes, start: int) -> tuple[Span, int]:
    """The text of an element, and the end of the element."""
    found = _CONTENT.match(text, start)
    assert found is not None, "it matches nothing, too"
    return (start, start + len(found[1].rstrip().removesuffix(b"]]>"))), found.end()


def _past_deeper(text: bytes, at: int, indent: int) -> int:
    """Return the end of the more deeply indented lines that continue a YAML value."""
    deeper = b"\n" + b" " * (indent + 1)
    while text.startswith((deeper, b"\r" + deeper), at) and (end := text.find(b"\n", at + 2)) >= 0:
        at = end
    return at


def _indent(text: bytes, at: int) -> int:
    """Return the column of `at` if it begins a line or a YAML item, else -1."""
    lead = text[text.rfind(b"\n", 0, at) + 1 : at]
    return -1 if lead.strip(b" \t-+") else len(lead)


def _key_start(text: bytes, at: int) -> int:
    """Return the start of the key that contains `at`, including its quote or bracket."""
    floor = max(0, at - FIELDS_BEHIND_BYTES)
    return floor + len(text[floor:at].rstrip(NAME_BYTES).rstrip(b"<\\\"'"))


def _value_before(text: bytes, at: int, name: Span) -> Span | None:
    """Return the span of a value field that precedes the name field in the same record, or None."""
    words = list(_VALUE_WORD.finditer(text, max(0, at - FIELDS_BEHIND_BYTES), at))
    for word in islice(reversed(words), 2):
        start = _key_start(text, word.start())
        fields = _fields(text, start, _indent(text, start))
        first = next(fields, None)
        if first and _VALUE_KEY.fullmatch(first.key) and any(field.value == name for field in fields):
            return first.value
    return None


def _element_text(text: bytes, at: int) -> Span | None:
    """Return the content of the element whose start tag ends at `at`, either its own text or a `<value>` child."""
    if not text.startswith(b">", at):
        return None
    child = next(_fields(text, at + 1, -1), None)
    return child.value if child and _VALUE_KEY.fullmatch(child.key) else _content(text, past(_GAP, text, at + 1))[0]
