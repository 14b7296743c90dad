"""The on-disk cache of the built-in rules and of compiled programs, with which a warm start takes milliseconds.

A file holds a magic number, the digest of the rest, the header's length, the header and, for a program, the database.
Its name is the digest of everything that it depends on. It is written under a temporary name and renamed, so readers
never see half of one. Any defect is a cache miss. So is a file that another user wrote or could have changed, because
Vectorscan trusts a database as code.
"""

from __future__ import annotations

import contextlib
import functools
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
from gossip.engine.rules.databases import preload_database
from gossip.engine.rules.model import Allowlist, CharClass, Component, EntropyGate, LocalContext, Rule, RuleSet
from gossip.engine.rules.program import PROGRAM_FORMAT, Program
from gossip.engine.scorer.model import scorer_version

if TYPE_CHECKING:
    from gossip.schemas.detection import DecodeMode

_KINDS: dict[str, type] = {
    kind.__name__: kind for kind in (Allowlist, CharClass, Component, EntropyGate, LocalContext, Rule, RuleSet)
}
_KIND = ""
"""The key under which an object names its class."""
_TREES = frozenset({"content", "place"})
"""Fields that hold nested tuples."""
T = TypeVar("T")
Compiling = Callable[[], contextlib.AbstractContextManager[None] | None]
"""Called before rules are compiled, which takes seconds. A returned context manager is entered for that time."""
_MAGIC = b"GOSSIPDB"
_OTHERS_WRITE = stat.S_IWGRP | stat.S_IWOTH
_PACKAGE = Path(__file__).parent
_RULE_SOURCES = ("builtin/*.toml", "*.py", "filters/*.py", "formats/*.py", "syntax/*.py")
"""The built-in rules and the code that interprets them."""
_PROGRAM_SOURCES = (
    *("anchors.py", "compiler.py", "decorated.py", "patterns.py", "probes.py", "program.py", "syntax/*.py"),
    *("../decode/transforms/*.py", "../limits.py", "../structure/readers.py"),
    *("../structure/languages.py", "../structure/visible.py", "../structure/vocabulary.py"),
)
"""The code that decides what rules compile to."""


def stored_rules(rule_set: RuleSet) -> bytes:
    """Serialize a rule set and its fingerprints as JSON, which is read back quickly because nothing is validated."""
    fingerprints = [rule.fingerprint.hex() for rule in rule_set.rules]
    return json.dumps([rule_set, fingerprints], default=_to_json, separators=(",", ":")).encode()


def restored_rules(stored: bytes) -> RuleSet:
    """The inverse of `stored_rules`. Raises ValueError, LookupError or TypeError for any other data."""
    rule_set, fingerprints = json.loads(stored, object_hook=_from_json)
    if not isinstance(rule_set, RuleSet):
        raise TypeError("no rule set")
    for rule, fingerprint in zip(rule_set.rules, fingerprints, strict=True):
        vars(rule)["fingerprint"] = bytes.fromhex(fingerprint)  # where the cached property looks
    return rule_set


def _to_json(value: Any) -> dict[str, Any]:
    values = {one.name: getattr(value, one.name) for one in fields(value) if getattr(value, one.name) != one.default}
    return {_KIND: type(value).__name__, **values}


def _from_json(values: dict[str, Any]) -> object:
    kind = _KINDS[values.pop(_KIND)]
    for name, value in values.items():
        if type(value) is list:
            values[name] = _tuples(value) if name in _TREES else tuple(value)
    if kind is not Rule:
        return kind(**values)
    # Skip the constructor: it would set thirty fields one by one, most of them to the class's defaults.
    rule = object.__new__(Rule)
    vars(rule).update(values)
    return rule


def _tuples(values: list[Any]) -> tuple[Any, ...]:
    return tuple([_tuples(value) if type(value) is list else value for value in values])


def cached_builtin(folder: Path | None) -> RuleSet:
    """Return the built-in rules with their fingerprints from the cache `folder`; on a miss, load and store them."""
    key = _builtin_key()
    path = None if folder is None else folder / f"{key.hex()}.rules"
    rules = None if path is None else _read(path, key, lambda header, *_: restored_rules(header))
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
    """Return the program of a rule set from the cache `folder` (None: no cache); on a miss, compile and store it.

    Raises MisuseError as `compile_rules` does. A folder that cannot be written is no error: the next start is slow.
    """
    if folder is None:
        return _compiled(rule_set, decode, beside, compiling)
    key = _key(rule_set, decode, beside)
    path = folder / f"{key.hex()}.program"
    program = _read(path, key, _program)
    if program is None:
        program = _compiled(rule_set, decode, beside, compiling)
        with contextlib.suppress(OSError):
            _write(path, key, program.header(), program.database, program.other)
    return program


def _compiled(rule_set: RuleSet, decode: DecodeMode, beside: RuleSet | None, compiling: Compiling) -> Program:
    from gossip.engine.rules.compiler import compile_rules

    with compiling() or contextlib.nullcontext():
        return compile_rules(rule_set, decode, beside)


def _program(header: bytes, database: bytes, other: bytes) -> Program:
    program = Program.from_parts(header, database, other)
    preload_database(program.database or program.other)
    return program


def _builtin_key() -> bytes:
    # The package's location is part of the key because each rule records the full path of its file.
    return derive(TAG_CACHE, var(os.fsencode(_PACKAGE)), var(scorer_version().encode()), _source_digest(_RULE_SOURCES))


def _source_digest(patterns: tuple[str, ...]) -> bytes:
    digest = blake3(derive_key_context=TAG_CACHE)
    for pattern in patterns:
        for path in sorted(_PACKAGE.glob(pattern), key=str):
            digest.update(var(os.fsencode(path.name)) + var(path.read_bytes()))
    return digest.digest()


@functools.cache
def _compiler_digest() -> bytes:
    """The digest of the compiler's code, which is read once, like the code itself."""
    return _source_digest(_PROGRAM_SOURCES)


def _key(rule_set: RuleSet, decode: DecodeMode, beside: RuleSet | None = None) -> bytes:
    # Order matters here, unlike in the rules' digest: a program names rules by their index.
    fingerprints = b"".join(rule.fingerprint for rule in rule_set.rules)
    others = b"" if beside is None else beside.digest
    shared = repr([allowlist.canonical() for allowlist in rule_set.allowlists]).encode()
    machine = f"{PROGRAM_FORMAT} {decode} {getattr(hyperscan, '__version__', '')} {platform.machine()}".encode()
    return derive(TAG_CACHE, var(machine), var(fingerprints), var(shared), var(others), _compiler_digest())


def _digest(key: bytes, header: bytes, database: bytes, other: bytes) -> bytes:
    # The key is included so that a file that was renamed to another entry's name is a miss.
    digest = blake3(key + u64(len(header)) + u64(len(other)), derive_key_context=TAG_CACHE)
    return digest.update(header).update(other).update(database).digest()


def _read(path: Path, key: bytes, make: Callable[[bytes, bytes, bytes], T]) -> T | None:
    """Return `make(header, database, other)` for a cache file, or None for a miss."""
    try:
        with path.open("rb") as file:
            status = os.fstat(file.fileno())
            if not _is_trusted(status) or file.read(len(_MAGIC)) != _MAGIC:
                return None
            digest, lengths = file.read(HASH_BYTES), [int.from_bytes(file.read(8), "little") for _ in range(2)]
            header, other = (file.read(min(length, status.st_size)) for length in lengths)
            # Passing the size reads the database into its final buffer and saves a copy.
            database = file.read(status.st_size)
    except OSError:
        return None
    if digest != _digest(key, header, database, other) or lengths != [len(header), len(other)]:
        return None
    try:
        return make(header, database, other)
    except (ValueError, LookupError, TypeError, hyperscan.error):
        return None  # another version's layout, or another processor's code


def _is_trusted(file: os.stat_result) -> bool:
    """Whether only the current user or root can have written the file."""
    return not hasattr(os, "geteuid") or (file.st_uid in {0, os.geteuid()} and not file.st_mode & _OTHERS_WRITE)


def _write(path: Path, key: bytes, header: bytes, database: bytes = b"", other: bytes = b"") -> None:
    import tempfile

    path.parent.mkdir(parents=True, exist_ok=True)
    handle, name = tempfile.mkstemp(dir=path.parent, prefix=".program-")
    try:
        with os.fdopen(handle, "wb") as file:
            lengths = u64(len(header)) + u64(len(other))
            file.writelines((_MAGIC, _digest(key, header, database, other), lengths, header, other, database))
        Path(name).replace(path)
    except OSError:
        Path(name).unlink(missing_ok=True)
        raise
