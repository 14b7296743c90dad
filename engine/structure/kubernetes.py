"""The data of a Kubernetes Secret, in YAML or JSON.

https://kubernetes.io/docs/concepts/configuration/secret/
"""

from __future__ import annotations

import re
from codecs import BOM_UTF8
from collections.abc import Iterator

from gossip.engine.structure.entry import Placed, Span, placed
from gossip.engine.structure.names import read_name
from gossip.schemas import lazy

_JSON_DATA = lazy.regex(rb'"(?:stringD|d)ata":\s*\{([^{}]*)\}')
_JSON_ITEM = lazy.regex(rb'"([\w.-]+)":\s*"([^"]+)"')
_YAML_ITEM = lazy.regex(
    rb"""\n[ +]+["']?([\w.-]+)["']?: +(?:[|>][-+]?\r?\n +)?["']?([^\s"']+)["']?(?= *(?:[\r\n#]|\Z))"""
)
_PLAIN = frozenset(
    """account bucket ca cert certificate clientid crt database db domain email host hostname hosts id login
    name namespace port project pub region release server tenant type url user username""".split()
)
"""The last words of keys for non-secret settings that are often stored beside secrets."""


def secret_data(text: bytes, full: Span, _value: Span) -> Iterator[Placed]:
    """Yield the values of the Secret whose `kind` was matched, except those that their own names already classify."""
    if text.startswith(BOM_UTF8):
        # Replace the byte order mark with line breaks, which keep the offsets but occupy no column.
        text = b"\n" * len(BOM_UTF8) + text[len(BOM_UTF8) :]
    lead = text[text.rfind(b"\n", 0, full[0]) + 1 : full[0]]
    items = _json_items(text, full) if lead.endswith(b'"') else _yaml_items(text, full[0] - len(lead), len(lead))
    for item in items:
        name = read_name(item[1])
        if not (name.telling or name.against or _PLAIN.intersection(name.words[-1:])):
            yield placed(b"secret", text, item.span(2))


def _json_items(text: bytes, kind: Span) -> Iterator[re.Match[bytes]]:
    following = text.find(b'"kind"', kind[1])
    floor, ceiling = max(0, text.rfind(b'"kind"', 0, kind[0])), len(text) if following < 0 else following
    for data in _JSON_DATA.finditer(text, floor, ceiling):
        between = text[data.end() : kind[0]] or text[kind[1] : data.start()]
        if between.count(b"{") == between.count(b"}") and between.find(b"{") <= between.find(b"}"):
            yield from _JSON_ITEM.finditer(text, *data.span(1))


def _yaml_items(text: bytes, line: int, column: int) -> Iterator[re.Match[bytes]]:
    """Yield the data items of a YAML Secret. `line` is the offset of its `kind` line; `column` is its keys' indent."""
    start = line
    while start and b"-" not in text[start : start + column]:
        earlier = text.rfind(b"\n", 0, start - 1) + 1
        if not _belongs(text[earlier:start], column, b" +-"):
            break
        start = earlier
    at, inside = start, False
    while at < len(text):
        end = text.find(b"\n", at) + 1 or len(text)
        if at > line and not _belongs(text[at:end], column, b" +"):
            return
        if text[at + column : end][:1].isalpha():
            inside = text.startswith((b"data:", b"stringData:"), at + column)
        elif inside and (item := _YAML_ITEM.match(text, at - 1)):
            yield item
        at = end


def _belongs(line: bytes, column: int, margin: bytes) -> bool:
    return not line[:column].rstrip().strip(margin) and not line.startswith((b"---", b"kind:", b"```"), column)
