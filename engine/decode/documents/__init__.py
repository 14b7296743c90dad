"""Extractors that turn structured files into text a scanner can read: notebooks, databases, mail, compiled code.

`extractor_for` recognises a document; `extract` reads it and never raises. To add a format, add a module beside the
others, a row to `EXTRACTORS` in `registry`, and to `recognise` the content that identifies the format.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

from gossip.engine.decode.documents.recognise import extractor_for

if TYPE_CHECKING:
    from gossip.engine.decode.documents.parts import Extracted, Part
    from gossip.engine.decode.documents.registry import EXTRACTORS, extract

__all__ = ["EXTRACTORS", "Extracted", "Part", "extract", "extractor_for"]


def __getattr__(name: str) -> Any:
    """Import the extractors' code on first use: a scan of plain text only needs `recognise`."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"{__name__}.{'parts' if name in {'Extracted', 'Part'} else 'registry'}"), name)
