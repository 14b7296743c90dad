"""Output formats of findings. To add one, add a module here and a row in `formats.FORMATS`.

The terminal list and summary are in `listing` and `summary`, which are imported only when they are shown.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from gossip.connectors.report.base import STDOUT, Options, Output
    from gossip.connectors.report.formats import FORMATS, Format, format_of, open_reporter

__all__ = ["FORMATS", "STDOUT", "Format", "Options", "Output", "format_of", "open_reporter"]


def __getattr__(name: str) -> Any:
    """Import the formats on first use: a hook needs only `display` and `terminal`."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    module = "base" if name in {"STDOUT", "Options", "Output"} else "formats"
    return getattr(import_module(f"{__name__}.{module}"), name)
