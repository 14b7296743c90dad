"""The member `tfplan` of a saved Terraform plan: protocol buffers whose values are in MessagePack.

It holds every variable and every planned attribute in clear, including those marked as sensitive. No schema is needed:
each field is tried as a value, then as a message, and is otherwise text.
"""

from __future__ import annotations

from gossip.engine.decode.documents.limits import DEPTH_MAX
from gossip.engine.decode.documents.parts import Output, assignment, printable_runs

_VARIABLES = 2
"""The field of a plan that maps the names of variables to their values."""
_NESTING_MAX = 8
"""Messages within messages. Values lie four deep."""
_FIXED = {0xC0: 0, 0xC2: 0, 0xC3: 0, 0xCA: 4, 0xCB: 8, 0xD4: 2, 0xD5: 3, 0xD6: 5, 0xD7: 9, 0xD8: 17}
_FIXED |= {0xCC + power: 1 << power % 4 for power in range(8)}
_SIZED = {0xC4: ("bytes", 1), 0xC5: ("bytes", 2), 0xC6: ("bytes", 4), 0xC7: ("extension", 1), 0xC8: ("extension", 2)}
_SIZED |= {0xC9: ("extension", 4), 0xD9: ("text", 1), 0xDA: ("text", 2), 0xDB: ("text", 4)}
_SIZED |= {0xDC: ("array", 2), 0xDD: ("array", 4), 0xDE: ("map", 2), 0xDF: ("map", 4)}


def extract_tfplan(data: bytes, out: Output, _name: str) -> None:
    """Add a part for each variable, labelled with its name, and one for each other field of the plan."""
    fields = _fields(data)
    if fields is None:
        out.damaged("not a sequence of protocol buffer fields")
        out.add(printable_runs(data))
        return
    for number, field in fields:
        entry = dict(_fields(field) or ()) if number == _VARIABLES else {}
        name = entry.get(1, b"").decode("utf-8", "replace")
        out.add("".join(_lines(entry.get(2, field), name, 0)), f"variable {name}" if name else "")


def _lines(data: bytes, name: str, depth: int) -> list[str]:
    """Return the lines of one field."""
    lines: list[str] = []
    try:
        if data[0] >= 0x80 and _value(data, 0, name, lines, 0) == len(data):
            return lines
    except (IndexError, ValueError):
        pass
    text = data.decode("utf-8", "replace")
    fields = None if depth >= _NESTING_MAX or (data.isascii() and text.isprintable()) else _fields(data)
    if fields is None:
        return [text + "\n"]
    return [line for _, field in fields for line in _lines(field, name, depth + 1)]


def _fields(data: bytes) -> list[tuple[int, bytes]] | None:
    """Return the numbers and bytes of a message's length-delimited fields, or None if `data` is not a message."""
    fields, at = [], 0
    try:
        while at < len(data):
            tag, at = _varint(data, at)
            if tag & 7 not in {0, 2}:
                return None
            size, at = _varint(data, at)
            if tag & 7 == 2:
                fields.append((tag >> 3, data[at : at + size]))
                at += size
    except (IndexError, ValueError):
        return None
    return fields if at == len(data) else None


def _varint(data: bytes, at: int) -> tuple[int, int]:
    value = 0
    for count in range(10):
        value |= (data[at + count] & 0x7F) << 7 * count
        if data[at + count] < 0x80:
            return value, at + count + 1
    raise ValueError


def _head(data: bytes, at: int) -> tuple[str, int, int]:
    """Return the kind and size of the MessagePack value at `at`, and the offset of its content."""
    code, at = data[at], at + 1
    if 0x80 <= code < 0xC0:
        return ("text", code & 31, at) if code >= 0xA0 else ("array" if code >= 0x90 else "map", code & 15, at)
    if code not in _SIZED:
        return "other", _FIXED.get(code, 0), at
    kind, width = _SIZED[code]
    return kind, int.from_bytes(data[at : at + width], "big") + (kind == "extension"), at + width


def _value(data: bytes, at: int, name: str, lines: list[str], depth: int) -> int:
    """Add a line for each string of the MessagePack value at `at`, and return the offset after it."""
    if depth > DEPTH_MAX:
        raise ValueError
    kind, size, at = _head(data, at)
    if kind == "text":
        text = data[at : at + size].decode("utf-8", "replace")
        lines.append(assignment(name, text) if name else text + "\n")
    if kind not in {"array", "map"}:
        return at + size
    for _ in range(size):
        if kind == "map":
            _, length, start = _head(data, at)
            at = start + length
            name = data[start:at].decode("utf-8", "replace")
        at = _value(data, at, name, lines, depth + 1)
    return at
