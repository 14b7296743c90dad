"""The data of a Kubernetes Secret, in YAML or JSON.

https://kubernetes.io/docs/concepts/configuration/secret/
"""

from __future__ import annotations

import re
from codecs import BOM_UTF8
from collections.abc import Iterable, Iterator

from gossip.engine.limits import READ_AHEAD_BYTES
from gossip.engine.structure.entry import Placed, Span, placed
from gossip.engine.structure.names import read_name
from gossip.engine.structure.walks import STEP_BYTES_MAX, Walk, reach
from gossip.schemas import lazy

_Item = tuple[bytes, Span]
"""A key of the data, and the span of its value."""
_STRING = rb'"(?:[^"\\]++|\\.)*"'
_JSON_TOKEN = lazy.regex(_STRING + rb'(\s*+:)?|[{}"]')
_REVERSED_JSON_TOKEN = lazy.regex(rb'(:\s*+)?"(?:[^"]++|"\\)*"(?!\\)|[{}"]')
_JSON_DATA = lazy.regex(rb'"(?:stringD|d)ata"\s*+:\s*+\{')
_JSON_ITEM = lazy.regex(rb'[\s,+]*+"([^"]*+)"\s*+:\s*+(?:"((?:[^"\\]++|\\.)*)"|null)')
_DEPTH_MAX = 32
_COLUMN_MAX = 256
_YAML_LINE = lazy.regex(rb"""[\s#]|\{[{%]|- |[\w"'./<-]++ *+:|\Z""")
"""How a line of a mapping can begin at the column of its keys: indented, as a comment, a template, an item or a key."""
_YAML_ITEM = lazy.regex(
    rb"""\n[ +]+["']?([\w.-]+)["']?: +(?:[|>][-+]?\r?\n +)?["']?([^\s"']+)["']?(?= *(?:[\r\n#]|\Z))"""
)
_PLAIN = frozenset(
    """account bucket ca cert certificate clientid crt database db domain email host hostname hosts id login
    name namespace port project pub region release server tenant type url user username""".split()
)
"""The last words of keys for non-secret settings that are often stored beside secrets."""


class Secrets(Walk):
    """Reads each Secret in one step, from its `kind` in both directions."""

    def read(self, data: bytes, match: Span) -> Iterator[Placed]:
        """Yield the values of the Secret whose `kind` was matched, except those that their own names classify."""
        at = match[0]
        items = self._json_items(data, match) if data.endswith(b'"', 0, at) else self._yaml_items(data, at)
        for key, (start, end) in items:
            name = read_name(key)
            plain = name.telling or name.against or _PLAIN.intersection(name.words[-1:])
            # A longer value is a file, whose content is scanned when it is decoded.
            if not plain and end - start <= READ_AHEAD_BYTES:
                yield placed(b"secret", data, (start, end))

    def _json_items(self, data: bytes, kind: Span) -> Iterator[_Item]:
        end = reach(data, kind[0])
        for key in (*self._keys_before(data, kind[0] - 1), *self._keys_after(data, kind[0] - 1)):
            found = _JSON_DATA.match(data, key, end)
            while found and (found := _JSON_ITEM.match(data, found.end(), end)):
                if found[2]:
                    yield found[1], found.span(2)

    def _keys_after(self, data: bytes, kind: int) -> list[int]:
        """Return the offsets of the keys that follow `kind` in its object."""
        end = reach(data, kind)
        tokens = _JSON_TOKEN.finditer(data, kind, end)
        next(tokens, None)
        keys, ended = _own_keys(tokens, b"{", b'"kind"')
        self.lost += not ended and end < len(data)
        return [key.start() for key in keys]

    def _keys_before(self, data: bytes, kind: int) -> list[int]:
        """Return the offsets of the keys that precede `kind` in its object."""
        distance = 512
        while True:
            floor = max(0, kind - min(distance, STEP_BYTES_MAX))
            keys, ended = _own_keys(_REVERSED_JSON_TOKEN.finditer(data[floor:kind][::-1]), b"}", b'"dnik"')
            if ended or not floor or distance >= STEP_BYTES_MAX:
                self.lost += not ended and floor > 0
                return [kind - key.end() for key in keys]
            distance *= 4

    def _yaml_items(self, data: bytes, kind: int) -> Iterator[_Item]:
        floor, ceiling = max(0, kind - STEP_BYTES_MAX), reach(data, kind)
        line = _line_start(data, max(0, kind - _COLUMN_MAX), kind)
        if line < 0:
            return
        start, column = line, kind - line
        while start > len(BOM_UTF8) * data.startswith(BOM_UTF8) and b"-" not in data[start : start + column]:
            earlier = _line_start(data, floor, start - 1)
            self.lost += earlier < 0
            if earlier < 0 or not _belongs(data, earlier, start, column, b" +-"):
                break
            start = earlier
        at, inside = start, False
        while at < len(data):
            end = data.find(b"\n", at, ceiling) + 1 or ceiling
            if at > line and not _belongs(data, at, end, column, b" +"):
                return
            if end == ceiling < len(data):
                self.lost += 1
                return
            if data[at + column : min(end, at + column + 1)].isalpha():
                inside = data.startswith((b"data:", b"stringData:"), at + column)
            elif inside and (item := _YAML_ITEM.match(data, at - 1, ceiling)):
                yield item[1], item.span(2)
            at = end


def _own_keys(tokens: Iterable[re.Match[bytes]], opening: bytes, kind: bytes) -> tuple[list[re.Match[bytes]], bool]:
    """Return the keys up to the edge of the object in which the tokens begin, and whether that edge was reached."""
    keys: list[re.Match[bytes]] = []
    depth = 0
    for token in tokens:
        text = token[0]
        if text == b'"':  # the rest of this string is out of reach
            break
        if len(text) == 1:
            depth += 1 if text == opening else -1
        if not 0 <= depth <= _DEPTH_MAX or (not depth and token[1] and text.strip(b": \t\r\n") == kind):
            return keys, True
        if not depth and token[1]:
            keys.append(token)
    return keys, False


def _line_start(data: bytes, floor: int, at: int) -> int:
    """Return the start of the line that holds `at`, after any byte order mark, or -1 if it is before `floor`."""
    start = data.rfind(b"\n", floor, at) + 1
    return start or (-1 if floor else min(at, len(BOM_UTF8) * data.startswith(BOM_UTF8)))


def _belongs(data: bytes, start: int, end: int, column: int, margin: bytes) -> bool:
    """Whether a line is part of the mapping whose keys are at `column`."""
    key = min(end, start + column)
    if data[start:key].rstrip().strip(margin) or data.startswith((b"---", b"kind:"), key, end):
        return False
    return _YAML_LINE.match(data, key, end) is not None
