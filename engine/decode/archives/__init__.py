"""Streaming readers of archives: bytes in, the files inside out, nothing ever written to disk.

`archive_kind` tells by content whether a document is an archive; `expand` gives every file inside, however deep the
nesting up to the limit, and a `Problem` for whatever could not be read. Consumers see files only, never an archive.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

from gossip.engine.decode.archives.kinds import archive_kind

if TYPE_CHECKING:
    from gossip.engine.decode.archives.expansion import expand
    from gossip.engine.decode.archives.model import ArchiveLimits, Member, Problem
    from gossip.engine.decode.archives.source import ChunkStream

__all__ = ["ArchiveLimits", "ChunkStream", "Member", "Problem", "archive_kind", "expand"]

_PLACES = {
    "ArchiveLimits": "model",
    "ChunkStream": "source",
    "Member": "model",
    "Problem": "model",
    "expand": "expansion",
}


def __getattr__(name: str) -> Any:
    """Import what reads archives when there is one: most scans only ask whether there is."""
    if name not in _PLACES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"{__name__}.{_PLACES[name]}"), name)
