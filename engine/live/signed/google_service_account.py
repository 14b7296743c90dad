"""Google: the key of a service account signs a JWT, for which a token is issued and dropped.

https://developers.google.com/identity/protocols/oauth2/service-account#httprest

The secret is the id of the key; `with` gives `private_key` and `client_email`. The private key is never sent.
"""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime
from typing import Any, Final
from urllib.parse import urlencode

from gossip.engine.live.model import NoResponse, Request
from gossip.engine.live.signed.parts import shaped, with_headers

_AUDIENCE: Final = "https://oauth2.googleapis.com/token"
NEEDS: Final = ("private_key", "client_email")
TABLE: Final[dict[str, Any]] = {
    "request": f"POST {_AUDIENCE}",
    "endpoint": "google-service-account",
    "effect": "issues",
    # https://developers.google.com/identity/protocols/oauth2/service-account#error-codes: `invalid_grant` is said
    # of a key that is gone, of an account that is gone, and of a wrong clock.
    "unclear": {"reason": "clock", "json": {"error": "invalid_grant"}, "text": "reasonable timeframe"},
    "success": {"json": {"access_token": "*"}},
    "revoked": [
        {"json": {"error": "invalid_grant"}, "text": ["Invalid JWT Signature", "account not found"]},
        {"json": {"error": ["disabled_client", "deleted_client"]}},
    ],
}

_GRANT: Final = "urn:ietf:params:oauth:grant-type:jwt-bearer"
_SCOPE: Final = "https://www.googleapis.com/auth/userinfo.email"
"""The narrowest scope: the token can only identify its account."""
_LIFE_SECONDS: Final = 600
_KEY_ID: Final = re.compile(r"[0-9a-f]{40}")
_ACCOUNT: Final = re.compile(r"[a-z0-9][a-z0-9._-]{0,99}@[a-z0-9.-]{1,100}\.gserviceaccount\.com")
_PEM: Final = re.compile(r"-----BEGIN (?:RSA )?PRIVATE KEY-----([^-]{1,8192})-----END")
_CODE_POINT: Final = re.compile(r"\\{1,8}u00([0-7][0-9A-Fa-f])")
_LAYOUT: Final = re.compile(r"\\{1,8}[nrt]|[\\\s]")


def sign(request: Request, values: Mapping[str, str], now: datetime) -> Request:
    """The request with the signed JWT as its body. Raises Unasked for values that are no key of a service account."""
    account, issued = shaped(values["client_email"], _ACCOUNT), int(now.timestamp())
    head = {"alg": "RS256", "typ": "JWT", "kid": shaped(values["secret"], _KEY_ID)}
    claims = {"iss": account, "scope": _SCOPE, "aud": _AUDIENCE, "iat": issued, "exp": issued + _LIFE_SECONDS}
    message = b".".join(_encoded(json.dumps(part, separators=(",", ":")).encode()) for part in (head, claims))
    assertion = message + b"." + _encoded(_signature(values["private_key"], message))
    request = replace(request, body=urlencode({"grant_type": _GRANT, "assertion": assertion}).encode())
    return with_headers(request, {"Content-Type": "application/x-www-form-urlencoded"})


def _encoded(data: bytes) -> bytes:
    return base64.urlsafe_b64encode(data).rstrip(b"=")


def _signature(written: str, message: bytes) -> bytes:
    """Sign with RS256. `written` is a PEM key as found in a file: in lines, or escaped for JSON once or more."""
    # Imported here, or every command that reads a check would wait for them.
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import padding, rsa

    found = _PEM.search(written)
    if found is None:
        raise NoResponse("unfit value")
    # Some writers of JSON escape = and +, and some /.
    body = _LAYOUT.sub("", _CODE_POINT.sub(lambda escape: chr(int(escape[1], 16)), found[1]))
    try:
        key = serialization.load_der_private_key(base64.b64decode(body, validate=True), password=None)
        if isinstance(key, rsa.RSAPrivateKey):
            return key.sign(message, padding.PKCS1v15(), hashes.SHA256())
    except (ValueError, TypeError, UnsupportedAlgorithm):
        raise NoResponse("unfit value") from None
    raise NoResponse("unfit value")
