"""The tenant key of a run: from a file, from the environment, or the public default."""

from __future__ import annotations

import os

from gossip.engine.identity import HASH_BYTES, TAG_OPEN_KEY, derive
from gossip.schemas.config import parsed_key
from gossip.schemas.errors import MisuseError

KEY_VARIABLE = "GOSSIP_TENANT_KEY"


def checked_key(given: bytes | None) -> bytes:
    """Return `given`, or the public default key for None. Raises MisuseError if its length is wrong."""
    key = open_tenant_key() if given is None else given
    if len(key) != HASH_BYTES:
        raise MisuseError(
            f"the tenant key (the key that secrets are hashed with) must have {HASH_BYTES} bytes, not {len(key)}"
        )
    return key


def tenant_key_of(path: str | None) -> bytes | None:
    """Return the key in the file `path`, or None without a path. Raises MisuseError."""
    if path is None:
        return None
    from pathlib import Path

    from gossip.engine.usertext import text_of

    try:
        raw = Path(path).read_bytes()
    except OSError as err:
        raise MisuseError(
            f"tenant key file {path}: {err.strerror or err}; it should hold the key that secrets are hashed with"
        ) from err
    where = f"tenant key file {path}"
    return parsed_key(raw if len(raw) == HASH_BYTES else text_of(raw, where).encode(), where)


def open_tenant_key() -> bytes:
    """Return the public default key, used when none is given.

    It is the same everywhere, so ids agree between machines, as CI needs. But anyone who reads a report can test
    guesses of a short password against its hash. Use your own key if that matters.
    """
    return derive(TAG_OPEN_KEY)


def given_key(of_file: bytes | None) -> bytes | None:
    """Return the key that the user gave: the file's, else the environment's, else None. Raises MisuseError."""
    if of_file is not None:
        return of_file
    text = os.environb.get(KEY_VARIABLE.encode())
    return parsed_key(text, KEY_VARIABLE) if text else None
