"""Alibaba Cloud: `GetCallerIdentity` of STS, with a signature of version 3. `with` gives `id`.

https://www.alibabacloud.com/help/en/sdk/product-overview/v3-request-structure-and-signature
"""

from __future__ import annotations

import hashlib
import hmac
import re
import secrets
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any, Final

from gossip.engine.live.model import Request
from gossip.engine.live.signed.parts import canonical, shaped, with_headers

NEEDS: Final = ("id",)
TABLE: Final[dict[str, Any]] = {
    # https://www.alibabacloud.com/help/en/ram/developer-reference/api-sts-2015-04-01-getcalleridentity
    "request": "POST https://sts.aliyuncs.com/",
    "headers": {"x-acs-action": "GetCallerIdentity", "x-acs-version": "2015-04-01"},
    "endpoint": "alibaba",
    # The codes are those of the gateway, which all its services share.
    "unclear": [
        {"reason": "clock", "json": {"Code": "InvalidTimeStamp.Expired"}},
        {"reason": "wrong pair", "json": {"Code": "SignatureDoesNotMatch"}},
        {"reason": "throttled", "json": {"Code": ["Throttling", "Throttling.User", "Throttling.Api"]}},
        # A policy that binds the key to networks.
        {"reason": "forbidden", "json": {"Code": "InvalidAccessKeyId.AccessPolicyDenied"}},
    ],
    "success": {"json": {"AccountId": "*"}},
    "revoked": {"json": {"Code": ["InvalidAccessKeyId.NotFound", "InvalidAccessKeyId.Inactive"]}},
    "facts": {"account": "AccountId", "arn": "Arn", "type": "IdentityType"},
}

_ID: Final = re.compile(r"[A-Za-z0-9]{12,32}")
"""Not `STS.…`: a temporary key is refused without its token."""
_KEY: Final = re.compile(r"[A-Za-z0-9]{16,64}")
_ALGORITHM: Final = "ACS3-HMAC-SHA256"
_NONCE_BYTES: Final = 16


def sign(request: Request, values: Mapping[str, str], now: datetime) -> Request:
    """The request with its date, a nonce and the signature. Raises Unasked for values that are no key."""
    key_id, key = shaped(values["id"], _ID), shaped(values["secret"], _KEY)
    own = {
        "x-acs-content-sha256": hashlib.sha256(request.body).hexdigest(),
        "x-acs-date": f"{now.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}",
        "x-acs-signature-nonce": secrets.token_hex(_NONCE_BYTES),
    }
    request = with_headers(request, own)
    digest, names = canonical(request, "x-acs-")
    signature = hmac.digest(key.encode(), f"{_ALGORITHM}\n{digest}".encode(), "sha256").hex()
    login = f"{_ALGORITHM} Credential={key_id},SignedHeaders={names},Signature={signature}"
    return with_headers(request, {"Authorization": login})
