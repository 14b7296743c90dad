"""Hints, which tell a connector what a shard's range means, and their stored form.

A hint is a tag byte followed by its fields, big-endian like the keys. Metadata is the hint's length (u32), the hint,
and then the connector's own bytes. Empty metadata stands for a RangeHint alone.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from gossip.engine.identity import opaque, var
from gossip.engine.limits import KEY_BYTES_MAX, METADATA_BYTES_MAX
from gossip.engine.shards.errors import HintInvalidError
from gossip.engine.shards.ranges import (
    EVERYTHING,
    MANIFEST_KEY_BYTES,
    U64_MAX,
    KeyRange,
    manifest_key,
    parse_manifest_key,
    prefix_successor,
)

_RANGE, _PREFIX, _MANIFEST = 0, 1, 2
_LENGTH_BYTES = 4


@dataclass(frozen=True, slots=True)
class RangeHint:
    """The hint for arbitrary keys, which the range alone describes."""

    def encode(self) -> bytes:
        """Tag 0."""
        return bytes([_RANGE])

    def covering(self) -> KeyRange:
        """All keys."""
        return EVERYTHING

    def narrow(self, part: KeyRange) -> Hint:
        """This same hint, which fits any part of a range."""
        return self


@dataclass(frozen=True, slots=True, repr=False)
class PrefixHint:
    """The keys that begin with `prefix`. HintInvalidError if it is empty or longer than a key."""

    prefix: bytes

    def __post_init__(self) -> None:
        if not 0 < len(self.prefix) <= KEY_BYTES_MAX:
            raise HintInvalidError(f"prefix of {len(self.prefix)} bytes: give 1 to {KEY_BYTES_MAX}")

    def __repr__(self) -> str:
        return f"PrefixHint({opaque('prefix', self.prefix)})"

    def encode(self) -> bytes:
        """Tag 1, u32 length, prefix."""
        return bytes([_PREFIX]) + len(self.prefix).to_bytes(_LENGTH_BYTES, "big") + self.prefix

    def covering(self) -> KeyRange:
        """The range of all keys that begin with the prefix."""
        return KeyRange(self.prefix, prefix_successor(self.prefix) or b"")

    def narrow(self, part: KeyRange) -> Hint:
        """A RangeHint, since a part of a prefix is not a prefix. Raises HintInvalidError if it lies outside."""
        if not self.covering().covers(part):
            raise HintInvalidError(f"{part!r} is not inside {self!r}")
        return RangeHint()


@dataclass(frozen=True, slots=True)
class ManifestHint:
    """Rows of a manifest, from `start` to before `end`. HintInvalidError unless 0 <= start < end and all fit u64."""

    manifest: int
    start: int
    end: int

    def __post_init__(self) -> None:
        if not (0 <= self.manifest <= U64_MAX and 0 <= self.start < self.end <= U64_MAX):
            raise HintInvalidError(f"manifest {self.manifest}: no rows from {self.start} to before {self.end}")

    def encode(self) -> bytes:
        """Tag 2, then manifest, start and end as u64."""
        return bytes([_MANIFEST]) + b"".join(n.to_bytes(8, "big") for n in (self.manifest, self.start, self.end))

    def covering(self) -> KeyRange:
        """The range from the key of row `start` to the key of row `end`."""
        return KeyRange(manifest_key(self.manifest, self.start), manifest_key(self.manifest, self.end))

    def narrow(self, part: KeyRange) -> Hint:
        """The rows of a part. HintInvalidError unless its bounds are keys of rows of this hint."""
        if not len(part.start) == len(part.end) == MANIFEST_KEY_BYTES:
            raise HintInvalidError(f"{part!r} does not begin and end at rows of manifest {self.manifest}")
        (manifest, start), (other, end) = parse_manifest_key(part.start), parse_manifest_key(part.end)
        if not (manifest == other == self.manifest and self.start <= start and end <= self.end):
            raise HintInvalidError(
                f"rows {start} to {end} of manifests {manifest}, {other} are not among rows {self.start} to {self.end}"
                f" of manifest {self.manifest}"
            )
        return ManifestHint(manifest, start, end)


Hint = RangeHint | PrefixHint | ManifestHint


@dataclass(frozen=True, slots=True)
class ShardSpec:
    """The keys that a shard covers. `extra` belongs to the connector, and is returned unchanged.

    Raises HintInvalidError if the range is not inside the hint's, or if hint and extra are too long to store.
    """

    range: KeyRange
    hint: Hint = field(default_factory=RangeHint)
    extra: bytes = field(default=b"", repr=False)

    def __post_init__(self) -> None:
        if not self.hint.covering().covers(self.range):
            raise HintInvalidError(f"{self.range!r} is not inside {self.hint!r}")
        size = len(self.metadata())
        if size > METADATA_BYTES_MAX:
            raise HintInvalidError(f"metadata of {size} bytes: at most {METADATA_BYTES_MAX}")

    def metadata(self) -> bytes:
        """Hint and extra as they are stored."""
        if isinstance(self.hint, RangeHint) and not self.extra:
            return b""
        hint = self.hint.encode()
        return len(hint).to_bytes(_LENGTH_BYTES, "big") + hint + self.extra

    def canonical(self) -> bytes:
        """The encoding for operation fingerprints: start, end and metadata, each after its length."""
        return var(self.range.start) + var(self.range.end) + var(self.metadata())

    def part(self, part: KeyRange) -> ShardSpec:
        """The spec for a part of the range. Raises HintInvalidError if the hint does not allow it."""
        return ShardSpec(part, self.hint.narrow(part), self.extra)
