"""Azure Storage: `Get Account Information`, signed with a shared key.

https://learn.microsoft.com/en-us/rest/api/storageservices/get-account-information
https://learn.microsoft.com/en-us/rest/api/storageservices/authorize-with-shared-key

`with` gives `account`. Keys of Cosmos DB and Batch look the same, and a storage account named near one would
reject it. So nothing is sent if `with` finds `other_service`, or the key has the mark of another service.
"""

from __future__ import annotations

import base64
import hmac
import re
from collections.abc import Mapping
from datetime import UTC, datetime
from email.utils import format_datetime
from typing import Any, Final

from gossip.engine.live.model import NoResponse, Request
from gossip.engine.live.signed.parts import query_of, shaped, with_headers

NEEDS: Final = ("account",)
TABLE: Final[dict[str, Any]] = {
    # Not HEAD: a wrong key and a wrong clock have one code, and only the body tells them apart.
    "request": "GET https://{account}.blob.core.windows.net/?restype=account&comp=properties",
    "hosts": ["*.blob.core.windows.net"],
    "headers": {"Accept": "application/xml", "x-ms-version": "2021-08-06"},
    "endpoint": "azure-storage",
    # The texts: https://github.com/Azure/azure-content/issues/5317 and
    # https://github.com/Azure/azure-sdk-for-net/issues/4078. Every other 403, as of a firewall, is `forbidden`.
    "unclear": {"reason": "clock", "status": 403, "text": "Request date header too"},
    "success": {"header": {"x-ms-sku-name": "*"}},
    "revoked": {"status": 403, "text": "is not the same as any computed signature"},
    "facts": {"sku": "header:x-ms-sku-name", "kind": "header:x-ms-account-kind"},
}

_ACCOUNT: Final = re.compile(r"[a-z0-9]{3,24}")
_KEY: Final = re.compile(r"[A-Za-z0-9+/]{86}==")
_MARK: Final = slice(76, 80)
_OTHER_MARKS: Final = frozenset({"+ABa", "ACDb", "AIoT"})
_EMULATOR: Final = "devstoreaccount1"
_STANDARD_HEADERS: Final = 11
"""Lines for Content-Encoding to Range, none of which this request has."""


def sign(request: Request, values: Mapping[str, str], now: datetime) -> Request:
    """The request with its date and signature. Raises Unasked for values that are no key of a storage account."""
    account, key = shaped(values["account"].lower(), _ACCOUNT), shaped(values["secret"], _KEY)
    if values.get("other_service") or key[_MARK] in _OTHER_MARKS or account == _EMULATOR:
        raise NoResponse("unfit value")
    request = with_headers(request, {"x-ms-date": format_datetime(now.astimezone(UTC), usegmt=True)})
    headers = sorted((name.lower(), value) for name, value in request.headers.items())
    lines = (
        request.method,
        *[""] * _STANDARD_HEADERS,
        *(f"{name}:{value}" for name, value in headers if name.startswith("x-ms-")),
        f"/{account}{request.path.partition('?')[0]}",
        *(f"{name}:{value}" for name, value in query_of(request)),
    )
    signature = hmac.digest(base64.b64decode(key), "\n".join(lines).encode(), "sha256")
    return with_headers(request, {"Authorization": f"SharedKey {account}:{base64.b64encode(signature).decode()}"})
