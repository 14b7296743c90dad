"""Loads the built-in rules and compiled programs from their files (see `stored`), and makes those that are missing."""

from __future__ import annotations

import contextlib
from collections.abc import Callable
from typing import TYPE_CHECKING

import hyperscan

from gossip.engine.rules import stored
from gossip.engine.rules.databases import preload_database
from gossip.engine.rules.program import PROGRAM_FORMAT, Program
from gossip.engine.rules.serialized import restored_rules, stored_rules

if TYPE_CHECKING:
    from gossip.engine.rules.model import RuleSet
    from gossip.schemas.detection import DecodeMode

_MALFORMED = (ValueError, LookupError, TypeError)
Compiling = Callable[[], contextlib.AbstractContextManager[None] | None]
"""Called before rules are compiled, which takes seconds. A returned context manager is entered for that time."""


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
