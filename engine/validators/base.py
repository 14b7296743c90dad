"""Code shared by all validators: the verdict type, the guard around each check, and the parsing of options."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import wraps
from typing import Final, Literal, NamedTuple

from gossip.schemas.errors import Interruption

Facts = tuple[tuple[str, str], ...]
Options = Mapping[str, object]

INPUT_BYTES_MAX: Final = 64 * 1024
"""Longer input is indeterminate: no format here needs more, and a validator's work must be bounded."""


class Verdict(NamedTuple):
    """The result of validating a secret.

    `valid`: it has a checksum or structure that only a real secret would have. `invalid`: it provably is not one.
    `indeterminate`: unknown. `facts` are (name, text) pairs read from the secret. They are safe to show, and never
    include bytes that would help to use it.
    """

    status: Literal["valid", "invalid", "indeterminate"]
    facts: Facts = ()
    locked: bool = False
    """Whether the secret is real but useless to a finder: it needs a separate passphrase, or is meant to be public."""


Validator = Callable[[bytes], Verdict]
Factory = Callable[[Options], Validator]

VALID: Final = Verdict("valid")
INVALID: Final = Verdict("invalid")
INDETERMINATE: Final = Verdict("indeterminate")


def judged(holds: bool, facts: Facts = ()) -> Verdict:  # noqa: FBT001 - the answer of a checksum comparison
    """Return `valid` with the facts if the checksum is correct, else `invalid` without facts."""
    return Verdict("valid", facts) if holds else INVALID


def guarded(check: Validator) -> Validator:
    """Wrap `check` to give a validator's guarantees: its input is bounded, and it returns a verdict for any bytes."""

    @wraps(check)
    def validate(secret: bytes) -> Verdict:
        if len(secret) > INPUT_BYTES_MAX:
            return INDETERMINATE
        try:
            return check(secret)
        except Interruption:
            raise
        except Exception:
            # Broad on purpose: a parser that fails has proven nothing, and must not end a scan.
            return INDETERMINATE

    return validate


def plain(check: Validator) -> Factory:
    """The factory of a validator that takes no options."""

    def make(options: Options) -> Validator:
        known_only(options, ())
        return check

    return make


def known_only(options: Options, known: tuple[str, ...]) -> None:
    """Raise ValueError for the first option that is not among `known`."""
    for key in options:
        if key not in known:
            allowed = ", ".join(known) or "none"
            raise ValueError(f"option {key!r} is not known; options of this validator: {allowed}")


def whole(options: Options, key: str, low: int, high: int, default: int | None = None) -> int:
    """Return the integer option `key`. Raises ValueError if it is missing without a default, or out of range."""
    value = options.get(key, default)
    if value is None:
        raise ValueError(f"option {key!r} is missing: a whole number from {low} to {high}")
    if not isinstance(value, int) or isinstance(value, bool) or not low <= value <= high:
        raise ValueError(f"option {key!r} must be a whole number from {low} to {high}, not {value!r}")
    return value


def text(options: Options, key: str, choices: tuple[str, ...] | None = None, default: str | None = None) -> str:
    """Return the string option `key`. Raises ValueError if it is missing without a default, or not allowed."""
    value = options.get(key, default)
    wanted = f"one of {', '.join(choices)}" if choices else "a text"
    if value is None:
        raise ValueError(f"option {key!r} is missing: {wanted}")
    if not isinstance(value, str) or (choices is not None and value not in choices):
        raise ValueError(f"option {key!r} must be {wanted}, not {value!r}")
    return value
