"""Helpers for content that arrives in chunks."""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Iterator
from io import BytesIO

from gossip.engine.limits import BINARY_SNIFF_BYTES


def peek(chunks: Iterable[bytes]) -> tuple[bytes, Iterator[bytes]]:
    """Return enough leading bytes to recognise the format, and an iterator over the whole content."""
    rest = iter(chunks)
    head = next(rest, b"")
    while len(head) < BINARY_SNIFF_BYTES:
        more = next(rest, None)
        if more is None:
            return head, iter((head,))
        head += more
    return head, itertools.chain((head,), rest)


def gather(chunks: Iterator[bytes], limit: int) -> bytes | Iterator[bytes]:
    """Return the whole content if it has at most `limit` bytes, and else an iterator over all of it."""
    held = BytesIO()
    for chunk in chunks:
        held.write(chunk)
        if held.tell() > limit:
            return itertools.chain((held.getvalue(),), chunks)
    return held.getvalue()
