"""The form in which the built-in rules are stored after parsing. Every start reads it, so it is made to be read fast.

It is one line of JSON, and nothing in it is validated again. The rules are stored field by field, without the default
values. The parts of rules, such as allowlists, are stored once and referred to by number. The texts that would be full
of escapes, which JSON reads slowly, follow that line as they are.
"""

from __future__ import annotations

import json
import os
from dataclasses import astuple, fields
from typing import Any

from gossip.engine.rules import stored
from gossip.engine.rules.model import Allowlist, CharClass, Component, EntropyGate, LocalContext, Rule, RuleSet

_PARTS: dict[str, type] = {kind.__name__: kind for kind in (Allowlist, CharClass, Component, EntropyGate, LocalContext)}
_ONE_PART = frozenset({"char_class", "context", "entropy_gate"})
_SEVERAL_PARTS = frozenset({"allowlists", "components"})
_RAW = frozenset({"live", "regex"})
_IN_PACKAGE = "\0"
"""Replaces the package's folder in the path of a rule's file, because a package is built elsewhere than it is used."""


def stored_rules(rule_set: RuleSet) -> bytes:
    """Serialize a rule set and the fingerprints of its rules."""
    parts: dict[str, int] = {}
    texts = bytearray()

    def number(part: Any) -> int:
        return parts.setdefault(json.dumps([type(part).__name__, *astuple(part)]), len(parts))

    def encoded(name: str, value: Any) -> Any:
        if name in _RAW:
            start = len(texts)
            texts.extend(value.encode())
            return start, len(texts)
        if name == "source" and value.startswith(stored.PACKAGE + os.sep):
            return _IN_PACKAGE + value.removeprefix(stored.PACKAGE)
        return number(value) if name in _ONE_PART else list(map(number, value)) if name in _SEVERAL_PARTS else value

    columns = {}
    for field in fields(Rule):
        values = {at: getattr(rule, field.name) for at, rule in enumerate(rule_set.rules)}
        if given := [at for at, value in values.items() if value != field.default]:
            columns[field.name] = given, [encoded(field.name, values[at]) for at in given]
    fingerprints = [rule.fingerprint.hex() for rule in rule_set.rules]
    shared = list(map(number, rule_set.allowlists))
    rest = rule_set.source, rule_set.warnings, rule_set.allow_comments
    return json.dumps([list(map(json.loads, parts)), columns, fingerprints, shared, rest]).encode() + b"\n" + texts


def restored_rules(data: bytes) -> RuleSet:
    """The inverse of `stored_rules`. Raises ValueError, LookupError or TypeError for other data."""
    line, _, texts = data.partition(b"\n")
    rows, columns, fingerprints, shared, rest = json.loads(line)
    parts = [_PARTS[kind](*_tuples(values)) for kind, *values in rows]
    # The constructor is skipped: it would set thirty fields one by one, most of them to the class's defaults.
    rules = tuple([object.__new__(Rule) for _ in fingerprints])
    attributes = list(map(vars, rules))
    for own, fingerprint in zip(attributes, fingerprints, strict=True):
        own["fingerprint"] = bytes.fromhex(fingerprint)  # where the cached property looks
    for name, (given, values) in dict(columns).items():
        for at, value in zip(given, _decoded(name, values, parts, texts), strict=True):
            attributes[at][name] = value
    return RuleSet(rules, tuple(map(parts.__getitem__, shared)), *_tuples(rest))


def _decoded(name: str, values: list[Any], parts: list[Any], texts: bytes) -> list[Any]:
    if name in _RAW:
        return [texts[start:end].decode() for start, end in values]
    if name in _ONE_PART:
        return [parts[number] for number in values]
    if name in _SEVERAL_PARTS:
        return [tuple(map(parts.__getitem__, numbers)) for numbers in values]
    if name == "source":
        return [stored.PACKAGE + path[1:] if path[0] == _IN_PACKAGE else path for path in values]
    return list(map(tuple, values)) if isinstance(values[0], list) else values


def _tuples(values: list[Any]) -> tuple[Any, ...]:
    return tuple([_tuples(value) if type(value) is list else value for value in values])
