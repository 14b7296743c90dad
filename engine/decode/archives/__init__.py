"""Streaming archive readers. Nothing is ever written to disk.

`archive_kind` recognises an archive by its content. `expand` yields every file inside the root (the outermost archive),
opening nested archives up to the depth limit, and a `Problem` for whatever could not be read.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

from gossip.engine.decode.archives.kinds import archive_kind

if TYPE_CHECKING:
    from gossip.engine.decode.archives.expansion import expand
    from gossip.engine.decode.archives.model import ArchiveLimits, Member, Problem
    from gossip.engine.decode.archives.source import ChunkStream

__all__ = ["ArchiveLimits", "ChunkStream", "Member", "Problem", "archive_kind", "expand"]

_MODULES = {
    "ArchiveLimits": "model",
    "ChunkStream": "source",
    "Member": "model",
    "Problem": "model",
    "expand": "expansion",
}


def __getattr__(name: str) -> Any:
    """Import the archive readers on first use: most scans only need `archive_kind`."""
    if name not in _MODULES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"{__name__}.{_MODULES[name]}"), name)
