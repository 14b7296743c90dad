"""One run's settings, checked once at the edge and then handed to every worker as they are."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from gossip.schemas.detection import Detection
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from gossip.schemas.units import Target

_KEY_BYTES = 32


@dataclass(frozen=True)
class ScanConfig(Detection):
    """Everything that decides the findings of a scan. Can be pickled."""

    targets: tuple[Target, ...]
    tenant_key: bytes = field(repr=False)
    """32 bytes that key the secret hashes. Never shown."""
    tenant: str = "default"
    cache_folder: str | None = None
    """Where compiled rules are kept; None: nowhere."""


def parsed_key(raw: bytes, where: str) -> bytes:
    """A tenant key as files and the environment hold it: 64 hex digits, or 32 bytes. Raises MisuseError."""
    text = raw.strip()
    if len(text) == 2 * _KEY_BYTES and not text.strip(b"0123456789abcdefABCDEF"):
        return bytes.fromhex(text.decode())
    if len(raw) != _KEY_BYTES:
        raise MisuseError(f"{where}: holds {len(raw)} bytes; give {_KEY_BYTES} bytes or {2 * _KEY_BYTES} hex digits")
    return raw
