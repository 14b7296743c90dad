"""AWS access key ids, which encode the number of their account.

Ids that do so have a 1 as the first bit after the prefix. Older ones, such as `AKIAI...` and `AKIAJ...`, have a 0, and
no account number is known to be in them:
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
    """Check the first 20 bytes: a known prefix, then base 32 whose bits 1 to 40 are a twelve-digit account number.

    Other prefixes, shorter text and older keys are indeterminate. This is a range check, not a checksum: 91 in 100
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
