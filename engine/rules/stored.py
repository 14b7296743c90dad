"""A rule set as JSON, with its fingerprints: quick to read, for nothing in it is checked again."""

from __future__ import annotations

import json
from dataclasses import fields
from typing import Any

from gossip.engine.rules.model import Allowlist, CharClass, Component, EntropyGate, LocalContext, Rule, RuleSet

_KINDS: dict[str, type] = {
    kind.__name__: kind for kind in (Allowlist, CharClass, Component, EntropyGate, LocalContext, Rule, RuleSet)
}
_KIND = ""
"""The key under which an object names its class."""
_TREES = frozenset({"content", "place"})
"""Fields that have tuples in tuples."""


def stored_rules(rule_set: RuleSet) -> bytes:
    """What `restored_rules` reads."""
    fingerprints = [rule.fingerprint.hex() for rule in rule_set.rules]
    return json.dumps([rule_set, fingerprints], default=_plain, separators=(",", ":")).encode()


def restored_rules(stored: bytes) -> RuleSet:
    """The inverse of `stored_rules`. Raises ValueError, LookupError or TypeError for what that has not written."""
    rule_set, fingerprints = json.loads(stored, object_hook=_made)
    if not isinstance(rule_set, RuleSet):
        raise TypeError("no rule set")
    for rule, fingerprint in zip(rule_set.rules, fingerprints, strict=True):
        vars(rule)["fingerprint"] = bytes.fromhex(fingerprint)  # where the cached property looks
    return rule_set


def _plain(value: Any) -> dict[str, Any]:
    said = {one.name: getattr(value, one.name) for one in fields(value) if getattr(value, one.name) != one.default}
    return {_KIND: type(value).__name__, **said}


def _made(said: dict[str, Any]) -> object:
    kind = _KINDS[said.pop(_KIND)]
    for name, value in said.items():
        if type(value) is list:
            said[name] = _tuples(value) if name in _TREES else tuple(value)
    if kind is not Rule:
        return kind(**said)
    # Its constructor would set thirty fields one by one, most of them to what the class has anyway.
    rule = object.__new__(Rule)
    vars(rule).update(said)
    return rule


def _tuples(values: list[Any]) -> tuple[Any, ...]:
    return tuple([_tuples(value) if type(value) is list else value for value in values])
