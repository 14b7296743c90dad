"""Builds a validator from a rule's `validator` key. The validators are imported lazily, as most scans need none."""

from __future__ import annotations

from collections.abc import Mapping

from gossip.engine.validators.base import INDETERMINATE, Validator, Verdict, guarded


def validator_names() -> tuple[str, ...]:
    """The names that a rule may use, in order."""
    from gossip.engine.validators.registry import VALIDATORS

    return tuple(VALIDATORS)


def make_validator(spec: str | Mapping[str, object]) -> Validator:
    """The validator that a rule's `validator` key asks for.

    `spec` is a name, or a table with the name under `kind` and the validator's options beside it. Every validator
    takes `suppress` (true by default): false turns `invalid` into `indeterminate`, for corpora whose tokens were
    rewritten. Raises ValueError that says what is wrong with the spec.
    """
    from gossip.engine.validators.registry import VALIDATORS

    options = {"kind": spec} if isinstance(spec, str) else dict(spec)
    kind = options.pop("kind", None)
    if not isinstance(kind, str):
        # Always ValueError, even for a wrong type, so that the caller handles every bad spec in the same way.
        raise ValueError(f"a validator is a name, or a table with a name under 'kind', not {spec!r}")  # noqa: TRY004
    factory = VALIDATORS.get(kind)
    if factory is None:
        raise ValueError(f"validator {kind!r} does not exist; there are: {', '.join(VALIDATORS)}")
    suppress = options.pop("suppress", True)
    if not isinstance(suppress, bool):
        raise ValueError(f"validator {kind!r}: option 'suppress' must be true or false, not {suppress!r}")  # noqa: TRY004
    try:
        check = factory(options)
    except ValueError as err:
        raise ValueError(f"validator {kind!r}: {err}") from err
    return guarded(check) if suppress else guarded(_never_invalid(check))


def _never_invalid(check: Validator) -> Validator:
    """Wrap `check` so that it returns `indeterminate` instead of `invalid`, and so suppresses nothing."""

    def validate(secret: bytes) -> Verdict:
        verdict = check(secret)
        return INDETERMINATE if verdict.status == "invalid" else verdict

    return validate
