"""A cache of Vectorscan databases, shared by all processes of a test run and kept from one run to the next.

Compiling the built-in rules takes a quarter of a minute, and any single rule a tenth of a second. Only the call of
Vectorscan is replaced: Gossip's own compiler and its cache still run every time.
"""

from __future__ import annotations

import fcntl
import inspect
import os
import platform
import zlib
from collections.abc import Callable
from contextlib import suppress
from hashlib import sha256
from pathlib import Path

import hyperscan

from gossip.engine.rules import compiler
from gossip.engine.rules.probes import Expression

VARIABLE = "TEST_DATABASES"
"""The environment variable that names the folder of the cache."""
CACHE_BYTES_MAX = 512 << 20
"""The size to which the cache is pruned after a run. It holds what both tiers compile."""
_BLOCK_BYTES = 4096
_COMPILED, _REFUSED = b"+", b"-"

Compile = Callable[[dict[int, Expression]], bytes | None]


def _machine() -> str:
    """Describe Vectorscan's version and the processor: a database uses the instructions of the host that built it."""
    features = ""
    with suppress(OSError), open("/proc/cpuinfo", encoding="utf-8") as lines:
        features = next((line for line in lines if line.startswith(("flags", "Features"))), "")
    return f"{hyperscan.__version__} {platform.system()} {platform.machine()} {features}"


def _checksum(entry: bytes) -> bytes:
    return zlib.crc32(entry).to_bytes(4, "big")


def cached(real: Compile, folder: Path) -> Compile:
    """Return a function that gives the results of `real`, which it calls once for each list of expressions."""
    # With the source in the key, a change to the call of Vectorscan is tested too.
    origin = (_machine(), inspect.getsource(real))

    def compiled(expressions: dict[int, Expression]) -> bytes | None:
        key = repr((origin, [(number, one.text, one.flags) for number, one in expressions.items()]))
        with (folder / sha256(key.encode()).hexdigest()).open("a+b") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            file.seek(0)
            checksum, entry = file.read(4), file.read()
            # Tests kill processes at any moment, so an entry may be half written.
            if not entry or checksum != _checksum(entry):
                database = real(expressions)
                entry = _REFUSED if database is None else _COMPILED + database
                file.truncate(0)
                file.write(_checksum(entry) + entry)
            os.utime(file.fileno())
        return entry[1:] if entry.startswith(_COMPILED) else None

    return compiled


def shared_compiler() -> Compile:
    """Return the replacement for the call of Vectorscan, which uses the folder that VARIABLE names."""
    return cached(compiler._compile, Path(os.environ[VARIABLE]))


def prune(folder: Path, bytes_max: int = CACHE_BYTES_MAX) -> None:
    """Delete the least recently used entries until the others fit into `bytes_max`."""
    entries = []
    for path in folder.iterdir():
        with suppress(FileNotFoundError):  # another run prunes too
            entries.append((path.stat(), path))
    for status, path in sorted(entries, key=lambda entry: entry[0].st_mtime_ns, reverse=True):
        bytes_max -= max(status.st_size, _BLOCK_BYTES)
        if bytes_max < 0:
            path.unlink(missing_ok=True)
