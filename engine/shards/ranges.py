"""Keys, and half-open ranges of them. An empty bound means unbounded.

Keys are non-empty byte strings of at most KEY_BYTES_MAX, in byte order. A key encoding must be deterministic, preserve
order and give equal values equal bytes, so that a cursor means "everything up to here" to every reader.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING

from gossip.engine.identity import opaque
from gossip.engine.limits import KEY_BYTES_MAX
from gossip.engine.shards.errors import RangeInvalidError

if TYPE_CHECKING:
    from collections.abc import Iterable
MANIFEST_KEY_BYTES = 16
U64_MAX = (1 << 64) - 1


@dataclass(frozen=True, slots=True, repr=False)
class KeyRange:
    """The keys from `start`, included, to `end`, excluded. The repr hides both bounds.

    Raises RangeInvalidError if the range is empty, or a bound is longer than a key.
    """

    start: bytes = b""
    end: bytes = b""

    def __post_init__(self) -> None:
        for name, bound in (("start", self.start), ("end", self.end)):
            if len(bound) > KEY_BYTES_MAX:
                raise RangeInvalidError(f"range with a {opaque(name, bound)}: at most {KEY_BYTES_MAX}")
        if self.end and not self.start < self.end:
            raise RangeInvalidError(f"range without keys: {opaque('start', self.start)}, {opaque('end', self.end)}")

    def __repr__(self) -> str:
        start = opaque("start", self.start) if self.start else "no start"
        return f"KeyRange({start}, {opaque('end', self.end) if self.end else 'no end'})"

    def __contains__(self, key: bytes) -> bool:
        return self.start <= key and (not self.end or key < self.end)

    def covers(self, other: KeyRange) -> bool:
        """Whether every key of `other` is in this range."""
        return self.start <= other.start and (not self.end or (other.end != b"" and other.end <= self.end))

    def overlaps(self, other: KeyRange) -> bool:
        """Whether a key is in both."""
        return (not other.end or self.start < other.end) and (not self.end or other.start < self.end)

    def cut(self, keys: Iterable[bytes]) -> tuple[KeyRange, ...]:
        """The pieces between ascending keys. Raises RangeInvalidError unless all lie strictly inside the range."""
        bounds = [self.start, *keys, self.end]
        inner = bounds[1:-1]
        if not all(key > self.start and key in self for key in inner):
            raise RangeInvalidError(f"{len(inner)} cuts, not all of them strictly inside the range")
        return tuple(KeyRange(low, high) for low, high in pairwise(bounds))


EVERYTHING = KeyRange()


def first_overlap(ranges: Iterable[KeyRange]) -> tuple[KeyRange, KeyRange] | None:
    """Two of the ranges that share a key, or None."""
    ordered = sorted(ranges, key=lambda one: one.start)
    # Sorted by start, if any two overlap then two neighbours do.
    return next(((a, b) for a, b in pairwise(ordered) if a.overlaps(b)), None)


def tiles(whole: KeyRange, parts: Iterable[KeyRange]) -> bool:
    """Whether each key of `whole` is in exactly one of the parts, and no other key in any. Their order is free."""
    ordered = sorted(parts, key=lambda part: part.start)
    if not ordered or ordered[0].start != whole.start or ordered[-1].end != whole.end:
        return False
    return all(a.end != b"" and a.end == b.start for a, b in pairwise(ordered))


def manifest_key(manifest: int, row: int) -> bytes:
    """The key of a manifest row: both numbers as big-endian u64, which sort numerically. ValueError on overflow."""
    if not (0 <= manifest <= U64_MAX and 0 <= row <= U64_MAX):
        raise ValueError(f"manifest {manifest}, row {row}: give numbers from 0 to {U64_MAX}")
    return manifest.to_bytes(8, "big") + row.to_bytes(8, "big")


def parse_manifest_key(key: bytes) -> tuple[int, int]:
    """(manifest, row) of a manifest key. ValueError unless it has exactly 16 bytes."""
    if len(key) != MANIFEST_KEY_BYTES:
        raise ValueError(f"a manifest key has {MANIFEST_KEY_BYTES} bytes, not {len(key)}")
    return int.from_bytes(key[:8], "big"), int.from_bytes(key[8:], "big")


def prefix_successor(prefix: bytes) -> bytes | None:
    """The least key above every key that begins with `prefix`; None if there is none, or `prefix` is no key."""
    if not 0 < len(prefix) <= KEY_BYTES_MAX:
        return None
    kept = prefix.rstrip(b"\xff")
    return kept[:-1] + bytes([kept[-1] + 1]) if kept else None


def key_successor(key: bytes) -> bytes | None:
    """The least key above `key`, which may be empty; None if there is none, or it is too long itself."""
    if len(key) < KEY_BYTES_MAX:
        return key + b"\0"
    # The key has the maximum length, so no longer key begins with it.
    return prefix_successor(key)
