"""Loads the built-in rules and compiled programs from their files (see `stored`), and makes those that are missing."""

from __future__ import annotations

import contextlib
import json
import os
from collections.abc import Callable
from dataclasses import fields
from typing import TYPE_CHECKING, Any

import hyperscan

from gossip.engine.rules import stored
from gossip.engine.rules.databases import preload_database
from gossip.engine.rules.model import Allowlist, CharClass, Component, EntropyGate, LocalContext, Rule, RuleSet
from gossip.engine.rules.program import PROGRAM_FORMAT, Program

if TYPE_CHECKING:
    from gossip.schemas.detection import DecodeMode

_KINDS: dict[str, type] = {
    kind.__name__: kind for kind in (Allowlist, CharClass, Component, EntropyGate, LocalContext, Rule, RuleSet)
}
_KIND = ""
"""The key under which an object names its class."""
_TREES = frozenset({"content", "place"})
"""Fields that hold nested tuples."""
_IN_PACKAGE = "\0"
"""Replaces the package's folder in the path of a rule's file, because a package is built elsewhere than it is used."""
_MALFORMED = (ValueError, LookupError, TypeError)
Compiling = Callable[[], contextlib.AbstractContextManager[None] | None]
"""Called before rules are compiled, which takes seconds. A returned context manager is entered for that time."""


def stored_rules(rule_set: RuleSet) -> bytes:
    """Serialize a rule set and its fingerprints as JSON, which is read back quickly because nothing is validated."""
    fingerprints = [rule.fingerprint.hex() for rule in rule_set.rules]
    return json.dumps([rule_set, fingerprints], default=_to_json, separators=(",", ":")).encode()


def restored_rules(data: bytes) -> RuleSet:
    """The inverse of `stored_rules`. Raises ValueError, LookupError or TypeError for any other data."""
    rule_set, fingerprints = json.loads(data, object_hook=_from_json)
    if not isinstance(rule_set, RuleSet):
        raise TypeError("no rule set")
    for rule, fingerprint in zip(rule_set.rules, fingerprints, strict=True):
        vars(rule)["fingerprint"] = bytes.fromhex(fingerprint)  # where the cached property looks
    return rule_set


def _to_json(value: Any) -> dict[str, Any]:
    values = {one.name: getattr(value, one.name) for one in fields(value) if getattr(value, one.name) != one.default}
    if values.get("source", "").startswith(stored.PACKAGE + os.sep):
        values["source"] = _IN_PACKAGE + values["source"].removeprefix(stored.PACKAGE)
    return {_KIND: type(value).__name__, **values}


def _from_json(values: dict[str, Any]) -> object:
    kind = _KINDS[values.pop(_KIND)]
    for name, value in values.items():
        if type(value) is list:
            values[name] = _tuples(value) if name in _TREES else tuple(value)
    if values.get("source", "").startswith(_IN_PACKAGE):
        values["source"] = stored.PACKAGE + values["source"].removeprefix(_IN_PACKAGE)
    if kind is not Rule:
        return kind(**values)
    # Skip the constructor: it would set thirty fields one by one, most of them to the class's defaults.
    rule = object.__new__(Rule)
    vars(rule).update(values)
    return rule


def _tuples(values: list[Any]) -> tuple[Any, ...]:
    return tuple([_tuples(value) if type(value) is list else value for value in values])


def cached_builtin(folder: stored.Folder) -> RuleSet:
    """Return the built-in rules from the package or the cache `folder`. If neither has them, parse and store them."""
    entry = builtin_entry()
    for parts in stored.copies(entry, folder):
        with contextlib.suppress(*_MALFORMED):
            return restored_rules(parts[0])
    from gossip.engine.rules.loader import load_builtin

    rules = load_builtin()
    stored.write(entry, folder, (stored_rules(rules),))
    return rules


def cached_program(
    rule_set: RuleSet,
    folder: stored.Folder,
    decode: DecodeMode = "anchors",
    compiling: Compiling = contextlib.nullcontext,
    *,
    shared: bool = True,
) -> Program:
    """Return the program of a rule set from the package or the cache `folder`. If neither has it, compile and store it.

    See `compile_rules` for `shared` and for the errors.
    """
    entry = program_entry(rule_set, decode, shared=shared)
    program = stored_program(entry, folder)
    if program is None:
        from gossip.engine.rules.compiler import compile_rules

        with compiling() or contextlib.nullcontext():
            program = compile_rules(rule_set, decode, shared=shared)
        stored.write(entry, folder, (program.header(), program.database, program.other))
    return program


def stored_program(entry: stored.Entry, folder: stored.Folder) -> Program | None:
    """Return a program from the package or the cache `folder`, or None if neither has one that runs on this machine."""
    for parts in stored.copies(entry, folder):
        with contextlib.suppress(*_MALFORMED, hyperscan.error):
            program = Program.from_parts(*parts)
            preload_database(program.database)
            preload_database(program.other)
            return program
    return None


def builtin_entry() -> stored.Entry:
    """The identity of the file that holds the built-in rules."""
    return stored.Entry(stored.rules_digest(), "rules")


def program_entry(rule_set: RuleSet, decode: DecodeMode = "anchors", *, shared: bool = True) -> stored.Entry:
    """The identity of the file that holds the program of a rule set."""
    # Order matters here, unlike in the rules' digest: a program names rules by their index.
    fingerprints = b"".join(rule.fingerprint for rule in rule_set.rules)
    allowlists = repr([allowlist.canonical() for allowlist in rule_set.allowlists]).encode()
    form = f"{PROGRAM_FORMAT} {decode} {shared}".encode()
    return stored.Entry(stored.digest_of(form, fingerprints, allowlists, stored.compiler_digest()), "program")
