"""Settings of one run. They are validated once, at the entry point, and passed unchanged to every worker."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from gossip.schemas.detection import Detection
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gossip.schemas.units import Target

_KEY_BYTES = 32


@dataclass(frozen=True)
class ScanConfig(Detection):
    """Everything that decides the findings of a scan. Can be pickled."""

    targets: Sequence[Target]
    tenant_key: bytes = field(repr=False)
    """Key of the secret hashes, 32 bytes. Never shown."""
    tenant: str = "default"
    cache_folder: str | None = None
    """Folder that caches compiled rules; None disables the cache."""
    path_regexes: tuple[str, ...] = ()
    """The regular expressions in the file `exclude_paths`, which is read only once."""

    @property
    def filters_paths(self) -> bool:
        """Whether an option excludes paths."""
        return bool(self.exclude or self.include or self.path_regexes)

    def policy_text(self) -> bytes:
        """Return the text of `Detection`, followed by the path options if there are any.

        `root_patterns` is left out: it only affects files on disk, and the ids of their units depend on their paths.
        """
        paths = ascii((self.exclude, self.include, self.path_regexes)) if self.filters_paths else ""
        return super().policy_text() + paths.encode()


def parsed_key(raw: bytes, where: str) -> bytes:
    """Parse a tenant key from a file or the environment: 64 hex digits or 32 raw bytes. Raises MisuseError."""
    text = raw.strip()
    if len(text) == 2 * _KEY_BYTES and not text.strip(b"0123456789abcdefABCDEF"):
        return bytes.fromhex(text.decode())
    if len(raw) != _KEY_BYTES:
        raise MisuseError(f"{where}: holds {len(raw)} bytes; give {_KEY_BYTES} bytes or {2 * _KEY_BYTES} hex digits")
    return raw
