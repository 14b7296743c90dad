"""Lists a range of a bucket's keys, and checks that the store's order leaves no gap between ranges.

S3 lists in byte order, but stores that keep real folders list `a/b` before `a-b`, and some have no order. Some include
the key that a listing is to start after, and some ignore it.
"""

from __future__ import annotations

from collections.abc import Iterator

from gossip.connectors.objects.buckets import BucketStore
from gossip.connectors.objects.entries import Entry, Listed
from gossip.connectors.objects.failures import GoneError
from gossip.schemas.ranges import Span, UnorderedError

SLASHES = (b"/", b"\0")
"""For each known order, the byte that stands for a slash in keys."""


def key_of(name: str, order: int) -> bytes:
    """Return the key of an object."""
    return name.encode("utf-8", "surrogateescape").replace(b"/", SLASHES[order])


def _name_of(key: bytes, order: int) -> str:
    return key.replace(SLASHES[order], b"/").decode("utf-8", "surrogateescape")


def _keyed(store: BucketStore, span: Span) -> Iterator[tuple[bytes, Entry]]:
    return ((key_of(entry.key, span.order), entry) for entry in store.listing(_name_of(span.after, span.order)))


def sampled_entries(store: BucketStore, span: Span) -> Iterator[tuple[bytes, Entry]]:
    """Yield the objects of a span with their keys, without checking their order. Raises `GossipError`."""
    for key, entry in _keyed(store, span):
        if span.ends_before(key):
            return
        if key > span.after:
            yield key, entry


def entries_in(store: BucketStore, span: Span) -> Iterator[Listed]:
    """Yield the part of the store's entries that lies in a span. Raises UnorderedError and `GossipError`."""
    previous, empty = b"", not span.after
    for key, entry in _keyed(store, span):
        empty = False
        if store.is_marker(entry):
            continue
        # Earlier keys must lead up to the start. Otherwise they follow it in the store, and no range would have them.
        if key < previous or b"" < previous < span.after < key:
            raise UnorderedError
        if span.ends_before(key):
            break
        previous = key
        if key > span.after or not span.after:
            yield entry
        if key and key == span.last:
            return
    if b"" < previous < span.after or (span.last and _exists(store, span)):
        raise UnorderedError
    if not span.last:
        yield from store.namesake(empty=empty)


def _exists(store: BucketStore, span: Span) -> bool:
    """Whether the last key of a span exists. If so, a listing that has not come to it is in another order."""
    try:
        store.info(_name_of(span.last, span.order))
    except GoneError:
        return False
    return True
