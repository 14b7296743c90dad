"""Output formats of findings. To add one, add a module here and a row in `formats.FORMATS`.

The terminal list and summary are in `listing` and `summary`, which are imported only when they are shown.
"""

from __future__ import annotations

from gossip.connectors.report.base import STDOUT, Options, Output
from gossip.connectors.report.formats import FORMATS, Format, format_of, open_reporter

__all__ = ["FORMATS", "STDOUT", "Format", "Options", "Output", "format_of", "open_reporter"]
