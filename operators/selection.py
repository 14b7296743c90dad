"""Builds the `Selection` of a run, and hands it to sources."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.schemas.selection import EVERYTHING, Selection

if TYPE_CHECKING:
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.protocols import Source

WITHOUT_PATHS = frozenset({"kafka", "stdin"})
"""The kinds of targets whose documents have names that are not paths. An `--include` must not hide them."""


def selection_of(config: ScanConfig) -> Selection:
    """Compile the options that select files. Nothing is imported unless one of them is set."""
    if not config.filters_paths and config.max_file_size is None:
        return EVERYTHING
    from gossip.engine.paths.filter import PathFilter
    from gossip.engine.paths.options import bytes_of

    excludes = PathFilter(config).excludes if config.filters_paths else EVERYTHING.excludes
    return Selection(excludes, bytes_of(config.max_file_size) if config.max_file_size else None)


def selected(source: Source, selection: Selection) -> Source:
    """Give the selection to a source that can apply it. The documents of other sources are filtered when opened."""
    if selection is not EVERYTHING and hasattr(source, "select"):
        source.select(selection)
    return source
