"""Vectorscan compiles each list of expressions once a session, whichever test and process asks.

The built-in rules take seconds, and any rule a tenth of one. All of our own compiler and its cache still runs.
"""

from __future__ import annotations

import fcntl
import os
import pickle
from collections.abc import Callable
from hashlib import sha256
from pathlib import Path

from gossip.engine.rules import compiler
from gossip.engine.rules.probes import Expression

VARIABLE = "TEST_DATABASES"
"""Names the folder."""


def shared_compiler() -> Callable[[dict[int, Expression]], bytes | None]:
    """What stands in for the call of Vectorscan."""
    real, folder = compiler._compile, Path(os.environ[VARIABLE])

    def compiled(expressions: dict[int, Expression]) -> bytes | None:
        path = folder / sha256(repr([(n, one.text, one.flags) for n, one in expressions.items()]).encode()).hexdigest()
        with path.with_suffix(".part").open("a+b") as part:
            fcntl.flock(part, fcntl.LOCK_EX)
            if not path.exists():
                part.truncate(0)  # what a killed process left
                pickle.dump(real(expressions), part)
                part.flush()
                os.link(part.name, path)
        return pickle.loads(path.read_bytes())

    return compiled
