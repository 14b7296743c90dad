"""Checks whose requests are signed, one module for each `kind`.

Each has `TABLE`, the default keys of the check; `NEEDS`, the names that its `with` must give; and `sign(request,
values, now)`, which returns the request as it is sent, or raises `Unasked`.
"""

from types import MappingProxyType

KINDS: MappingProxyType[str, str] = MappingProxyType(
    {
        "alibaba": f"{__name__}.alibaba",
        "aws": f"{__name__}.aws",
        "azure-storage": f"{__name__}.azure_storage",
        "google-service-account": f"{__name__}.google_service_account",
    }
)
"""The module of each kind."""
