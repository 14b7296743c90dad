"""The built-in rules and compiled programs on disk, so that a warm start takes milliseconds. Whatever is wrong with a
file is a miss.

A file holds a magic, the digest of the rest, the header's length, the header and, of a program, the database. Its name
is the digest of everything that it depends on. It is written to a temporary name and renamed, so readers never see half
of one. A database is code for Vectorscan, which believes it: a file that another user wrote, or could have changed, is
a miss.

A rule set as JSON, with its fingerprints: quick to read, for nothing in it is checked again.
"""

from __future__ import annotations

import contextlib
import json
import os
import platform
import stat
from collections.abc import Callable
from dataclasses import fields
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import hyperscan
from blake3 import blake3

from gossip.engine.identity import HASH_BYTES, TAG_CACHE, derive, u64, var
from gossip.engine.rules.compiler import PROGRAM_FORMAT, Program, compile_rules, preload_database
from gossip.engine.rules.model import Allowlist, CharClass, Component, EntropyGate, LocalContext, Rule, RuleSet
from gossip.engine.scorer.model import scorer_version

if TYPE_CHECKING:
    from gossip.schemas.detection import DecodeMode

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


T = TypeVar("T")
Compiling = Callable[[], contextlib.AbstractContextManager[None] | None]
"""Called before rules are compiled, which takes seconds. What it returns is entered for that time."""

_MAGIC = b"GOSSIPDB"
_OTHERS_WRITE = stat.S_IWGRP | stat.S_IWOTH
_PACKAGE = Path(__file__).parent
_RULE_SOURCES = ("builtin/*.toml", "*.py", "filters/*.py", "formats/*.py")
"""The built-in rules, and the code that says what they mean."""


def cached_builtin(folder: Path | None) -> RuleSet:
    """The built-in rules with their fingerprints, from `folder` where it has them, else read and stored there."""
    key = _builtin_key()
    path = None if folder is None else folder / f"{key.hex()}.rules"
    rules = None if path is None else _read(path, key, lambda header, _: restored_rules(header))
    if rules is None:
        from gossip.engine.rules.loader import load_builtin

        rules = load_builtin()
        if path is not None:
            with contextlib.suppress(OSError):
                _write(path, key, stored_rules(rules))
    return rules


def cached_program(
    rule_set: RuleSet,
    folder: Path | None,
    decode: DecodeMode = "anchors",
    beside: RuleSet | None = None,
    compiling: Compiling = contextlib.nullcontext,
) -> Program:
    """The program of a rule set, from `folder` where it has it, else compiled and stored there. None: never stored.

    Raises MisuseError as `compile_rules` does. A folder that cannot be written is no error: the next start is slow.
    """
    if folder is None:
        with compiling() or contextlib.nullcontext():
            return compile_rules(rule_set, decode, beside)
    key = _key(rule_set, decode, beside)
    path = folder / f"{key.hex()}.program"
    program = _read(path, key, _program)
    if program is None:
        with compiling() or contextlib.nullcontext():
            program = compile_rules(rule_set, decode, beside)
        with contextlib.suppress(OSError):
            _write(path, key, program.header(), program.database)
    return program


def _program(header: bytes, database: bytes) -> Program:
    program = Program.from_parts(header, database)
    preload_database(program.database or program.other)
    return program


def _builtin_key() -> bytes:
    # A rule knows its file by the whole path.
    digest = blake3(var(os.fsencode(_PACKAGE)) + scorer_version().encode(), derive_key_context=TAG_CACHE)
    for pattern in _RULE_SOURCES:
        for path in sorted(_PACKAGE.glob(pattern), key=str):
            digest.update(var(os.fsencode(path.name)) + var(path.read_bytes()))
    return digest.digest()


def _key(rule_set: RuleSet, decode: DecodeMode, beside: RuleSet | None = None) -> bytes:
    # Order matters here, unlike in the rules' digest: a program names rules by their index.
    fingerprints = b"".join(rule.fingerprint for rule in rule_set.rules)
    others = b"" if beside is None else beside.digest
    shared = repr([allowlist.canonical() for allowlist in rule_set.allowlists]).encode()
    machine = f"{PROGRAM_FORMAT} {decode} {getattr(hyperscan, '__version__', '')} {platform.machine()}".encode()
    return derive(TAG_CACHE, var(machine), var(fingerprints), var(shared), var(others))


def _digest(key: bytes, header: bytes, database: bytes) -> bytes:
    # With the key, so that a file under another one's name is a miss.
    return blake3(key + u64(len(header)), derive_key_context=TAG_CACHE).update(header).update(database).digest()


def _read(path: Path, key: bytes, make: Callable[[bytes, bytes], T]) -> T | None:
    """What is made of the header and the database of a file; None for a miss."""
    try:
        with path.open("rb") as file:
            status = os.fstat(file.fileno())
            if not _own(status) or file.read(len(_MAGIC)) != _MAGIC:
                return None
            digest, length = file.read(HASH_BYTES), int.from_bytes(file.read(8), "little")
            # With its size, the database is read to where it stays; else it would be copied once more.
            header, database = file.read(min(length, status.st_size)), file.read(status.st_size)
    except OSError:
        return None
    if digest != _digest(key, header, database) or length != len(header):
        return None
    try:
        return make(header, database)
    except (ValueError, LookupError, TypeError, hyperscan.error):
        return None  # another version's layout, or another processor's code


def _own(file: os.stat_result) -> bool:
    """Whether nobody but this user and the system's can have written a file."""
    return not hasattr(os, "geteuid") or (file.st_uid in {0, os.geteuid()} and not file.st_mode & _OTHERS_WRITE)


def _write(path: Path, key: bytes, header: bytes, database: bytes = b"") -> None:
    import tempfile

    path.parent.mkdir(parents=True, exist_ok=True)
    handle, name = tempfile.mkstemp(dir=path.parent, prefix=".program-")
    try:
        with os.fdopen(handle, "wb") as file:
            file.writelines((_MAGIC, _digest(key, header, database), u64(len(header)), header, database))
        Path(name).replace(path)
    except OSError:
        Path(name).unlink(missing_ok=True)
        raise
