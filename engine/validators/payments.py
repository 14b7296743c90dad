"""Keys of payment services, and card numbers."""

from __future__ import annotations

from typing import Final

from gossip.engine.validators.base import INDETERMINATE, INVALID, Verdict
from gossip.schemas import lazy

_STRIPE: Final = lazy.regex(rb"([rs]k)_(?:org_)?(live|test)_[A-Za-z0-9]{16,}")
_STRIPE_KINDS: Final = {b"sk": "secret", b"rk": "restricted"}
_CARD: Final = lazy.regex(rb"[0-9]{12,19}")
_DOUBLED: Final = (0, 2, 4, 6, 8, 1, 3, 5, 7, 9)


def stripe(secret: bytes) -> Verdict:
    """Report the kind and mode of a Stripe key as facts. The rest of the key is random and cannot be checked."""
    found = _STRIPE.fullmatch(secret)
    if found is None:
        return INDETERMINATE
    return Verdict("indeterminate", (("kind", _STRIPE_KINDS[found[1]]), ("mode", found[2].decode())))


def luhn(secret: bytes) -> Verdict:
    """Check a card number: 12 to 19 digits, with any spaces and hyphens, ending in an ISO/IEC 7812 check digit."""
    digits = secret.replace(b" ", b"").replace(b"-", b"")
    if _CARD.fullmatch(digits) is None:
        return INDETERMINATE
    total = 0
    for place, char in enumerate(reversed(digits)):
        total += _DOUBLED[char - 48] if place % 2 else char - 48
    # One repeated digit often passes the check, but is never a card number.
    if total % 10 or len(set(digits)) == 1:
        return INVALID
    return Verdict("valid", (("digits", str(len(digits))),))
