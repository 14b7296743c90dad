"""AWS access key ids, which hold the number of the account that they belong to.

The first bit after the prefix is 1 in those that do. Older ones, such as `AKIAI...` and `AKIAJ...`, begin with 0, and
nobody has found an account in them:
https://labs.withsecure.com/publications/a-bitwise-analysis-of-aws-access-key-identifiers.html
"""

from __future__ import annotations

import base64
from typing import Final

from gossip.engine.validators.base import INDETERMINATE, INVALID, Verdict
from gossip.schemas import lazy

_PREFIX: Final = lazy.regex(rb"(?:AKIA|ASIA|ABIA|ACCA|A3T[A-Z0-9])")
_BODY: Final = lazy.regex(rb"[A-Z2-7]{16}")
_ACCOUNT_MAX: Final = 999_999_999_999


def access_key(secret: bytes) -> Verdict:
    """The first 20 bytes: a known prefix, then base 32 whose bits 1 to 40 are an account number of twelve digits.

    Other prefixes, shorter text and older keys are undecided. This is a test of range, not of a check digit: 91 in 100
    random numbers pass it.
    """
    if len(secret) < 20 or _PREFIX.match(secret) is None:
        return INDETERMINATE
    body = secret[4:20]
    if _BODY.fullmatch(body) is None:
        return INVALID
    bits = int.from_bytes(base64.b32decode(body), "big")
    if not bits >> 79:
        return INDETERMINATE
    account = bits >> 39 & (1 << 40) - 1
    if account > _ACCOUNT_MAX:
        return INVALID
    return Verdict("valid", (("account", f"{account:012}"),))
