"""The results of reading a document. Each of its bytes is in a text, in a gap or in something left out."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import NamedTuple

from gossip.engine.decode.segment import Spot
from gossip.engine.structure.entry import Span

Container = tuple[str, ...]
"""The names of archive members and embedded files, from the outermost to the innermost."""


class Text(NamedTuple):
    """Bytes to scan. `chunks` can be read once, and must be read before the next text is requested."""

    chunks: Iterable[bytes]
    container: Container = ()
    steps: tuple[str, ...] = ()
    """The decode path so far: an encoding such as `utf-16le`, the kind of a structured document, or both."""
    origin: Callable[[int, int], Span] | None = None
    """Maps a half-open span of the text to the stored bytes; None if they are equal. Call it after reading `chunks`."""
    spot: Callable[[int, int], Spot] | None = None
    """Maps a half-open span of the text to its line and column in the document; None to use those in the text."""
    alone: bool = True
    """False if other texts come from the same bytes, and so may yield the same matches."""
    locate: Callable[[int], str] | None = None
    """Returns where in its document an offset of the text is, such as `page 3`, or an empty string."""
    embedded: tuple[tuple[Container, Span], ...] = ()
    """The documents in which this text's file is embedded, each with the span that it has there."""
    steps_at: Callable[[int], tuple[str, ...]] | None = None
    """Returns the decode path at an offset of a text whose encoding may change; None if `steps` holds for all of it."""


class Gap(NamedTuple):
    """Content that should have been scanned and was not."""

    reason: str
    container: Container
    detail: str


class Left(NamedTuple):
    """Content that the policy leaves out."""

    reason: str
    container: Container = ()
    detail: str = ""
    """The kind of content, if that is known: `image`, `Parquet file`."""


Content = Text | Gap | Left
