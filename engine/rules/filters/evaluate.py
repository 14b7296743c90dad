"""Compiles filters to pure functions over bytes. They cannot fail, because types were checked at load time."""

from __future__ import annotations

import operator
from collections.abc import Callable, Mapping
from functools import cache
from typing import Any

from gossip.engine.entropy import shannon_bits
from gossip.engine.matching import Pattern
from gossip.engine.rules.filters.expr import Node
from gossip.engine.rules.patterns import byte_form, compile_bytes
from gossip.engine.scorer.tokens import token_ratio

Scope = Mapping[str, Any]
Test = Callable[[Scope], Any]

_OPERATORS: dict[str, Callable[[Any, Any], Any]] = {
    "==": operator.eq,
    "!=": operator.ne,
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
    "+": operator.add,
    "-": operator.sub,
    "in": lambda one, many: one in many,
    "contains": lambda text, part: part in text,
    "startsWith": bytes.startswith,
    "endsWith": bytes.endswith,
}
_CALLS: dict[str, Callable[..., Any]] = {
    "entropy": shannon_bits,
    "len": len,
    "lower": bytes.lower,
    "upper": bytes.upper,
    "trim": bytes.strip,
    "min": min,
    "max": max,
    "join": lambda parts, mark: mark.join(parts),
    "split": lambda text, mark: text.split(mark) if mark else [text[at : at + 1] for at in range(len(text))],
    "tokenRatio": lambda text, _: token_ratio(text),
}


def compiled(node: Node) -> Test:
    """Return a function of a scope, which maps the keys of a finding and its attributes to bytes and numbers."""
    head = node[0]
    if head == "const":
        value = node[1].encode() if isinstance(node[1], str) else node[1]
        return lambda _: value
    if head in ("finding", "attribute"):
        key = node[1]
        return lambda scope: scope[key]
    if head == "call" and node[1] in ("matchesAny", "findMatch"):
        return _search(node[1], *node[2])
    if head == "call" and node[1] == "capture":
        return _group(*node[2])
    if head == "call" and node[1] in ("containsAny", "startsWithAny"):
        return _words(node[1], *node[2])
    if head in ("list", "call"):
        parts = [compiled(item) for item in node[-1]]
        call = _CALLS[node[1]] if head == "call" else (lambda *items: list(items))
        return lambda scope: call(*(part(scope) for part in parts))
    return _operation(head, [compiled(item) for item in node[1:]])


def _operation(head: str, parts: list[Test]) -> Test:
    first = parts[0]
    if head == "not":
        return lambda scope: not first(scope)
    second = parts[1]
    if head == "and":
        return lambda scope: first(scope) and second(scope)
    if head == "or":
        return lambda scope: first(scope) or second(scope)
    if head == "if":
        return lambda scope: second(scope) if first(scope) else parts[2](scope)
    if head == "slice":
        return lambda scope: first(scope)[max(0, int(second(scope))) : max(0, int(parts[2](scope)))]
    if head == "item":
        return lambda scope: _item(first(scope), int(second(scope)))
    act = _OPERATORS[head]
    return lambda scope: act(first(scope), second(scope))


def _item(items: list[bytes], number: int) -> bytes:
    """Return an item, counted from the end if `number` is negative; empty if it is out of range."""
    return items[number] if -len(items) <= number < len(items) else b""


def _words(name: str, text: Node, wanted: Node) -> Test:
    subject, items = compiled(text), compiled(wanted)
    # A constant list is built only once: some have more than a thousand words.
    plain = items({}) if wanted[0] == "list" and all(item[0] == "const" for item in wanted[1]) else None
    if name == "startsWithAny":
        return lambda scope: subject(scope).startswith(tuple(items(scope) if plain is None else plain))
    lowered = None if plain is None else [word.lower() for word in plain]

    def contains(scope: Scope) -> bool:
        data = subject(scope).lower()
        words = [word.lower() for word in items(scope)] if lowered is None else lowered
        return any(word in data for word in words)

    return contains


def _group(match: Node, regex: Node, name: Node) -> Test:
    subject, pattern = compiled(match), compile_bytes(byte_form(regex[1]))
    number = pattern.groupindex[name[1].encode()]

    def group(scope: Scope) -> bytes:
        data = subject(scope)
        found = pattern.search(data)
        return b"" if found is None else found.group(number) or b""

    return group


@cache
def _pattern(text: str) -> Pattern:
    return Pattern(byte_form(text))


def _search(name: str, text: Node, wanted: Node) -> Test:
    subject = compiled(text)
    items = wanted[1] if name == "matchesAny" else (wanted,)
    patterns = [_pattern(item[1]) for item in items]
    if name == "matchesAny":
        return lambda scope: any(pattern.holds(subject(scope)) for pattern in patterns)

    def first(scope: Scope) -> bytes:
        data = subject(scope)
        found = patterns[0].search(data, 0, len(data))
        return b"" if found is None else data[found.start() : found.end()]

    return first
