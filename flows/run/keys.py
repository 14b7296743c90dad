"""The tenant key of a run: from a file, from the environment, or the open one."""

from __future__ import annotations

import os
from pathlib import Path

from gossip.engine.identity import HASH_BYTES, TAG_OPEN_KEY, derive
from gossip.engine.usertext import text_of
from gossip.schemas.config import parsed_key
from gossip.schemas.errors import MisuseError

KEY_VARIABLE = "GOSSIP_TENANT_KEY"


def checked_key(given: bytes | None) -> bytes:
    """The tenant key of a run: the given one, or the open one for None. Raises MisuseError."""
    key = open_tenant_key() if given is None else given
    if len(key) != HASH_BYTES:
        raise MisuseError(f"tenant key of {len(key)} bytes: it must have {HASH_BYTES}")
    return key


def tenant_key_of(path: str | None) -> bytes | None:
    """The key in a file, None for none. Raises MisuseError."""
    if path is None:
        return None
    try:
        raw = Path(path).read_bytes()
    except OSError as err:
        raise MisuseError(f"tenant key file {path}: {err.strerror or err}") from err
    where = f"tenant key file {path}"
    return parsed_key(raw if len(raw) == HASH_BYTES else text_of(raw, where).encode(), where)


def open_tenant_key() -> bytes:
    """The key of runs that were given none.

    It is the same everywhere and no secret: ids then agree between machines, as CI needs, but whoever reads a report
    can test guesses of a short password against its hash. Give a key of your own where that matters.
    """
    return derive(TAG_OPEN_KEY)


def given_key(of_file: bytes | None) -> bytes | None:
    """The tenant key that the user gave: a file's, else the environment's. Raises MisuseError."""
    if of_file is not None:
        return of_file
    text = os.environb.get(KEY_VARIABLE.encode())
    return parsed_key(text, KEY_VARIABLE) if text else None
