"""The texts in a compressed file, archive or document that was found in base64 or hex."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from gossip.engine.decode.content import Gap, Policy, Text, contents
from gossip.engine.decode.transforms.compressed import inflate

_FRAGMENT_BYTES_MAX = 16 * 1024
"""Damage in a file of at most this size is no loss. Manuals and tests often show only the start of an encoded file."""
_DAMAGE = ("damaged", "trailing-data")


def unpack(kind: str, data: bytes, limit: int, dropped: Counter[str], *, excerpt: bool) -> Iterator[bytes]:
    """Yield the texts of a file whose `packed_kind` is `kind`, at most `limit` bytes in all.

    What cannot be read is counted in `dropped`: as `inflated-bytes` beyond the limit, and else as `encoded-file`. An
    `excerpt` comes from a copy of some text, and may be cut where the original is not. Its damage is not counted.
    """
    fragment = excerpt or len(data) <= _FRAGMENT_BYTES_MAX
    if kind in ("gzip", "zlib"):
        inflated = inflate(data, limit)
        if inflated.cut:
            dropped["inflated-bytes"] += 1
        elif not inflated.complete and not fragment and (kind == "gzip" or len(inflated.data) > _FRAGMENT_BYTES_MAX):
            # Other data may begin like zlib by chance, but then gives little output.
            dropped["encoded-file"] += 1
        if inflated.data:
            yield inflated.data
        return
    # The clock stands still, so that the result depends only on the data. The limits on sizes bound the time.
    for item in contents("", (data,), Policy(), lambda: 0.0):
        if isinstance(item, Gap) and not (fragment and item.reason.endswith(_DAMAGE)):
            dropped["encoded-file"] += 1
        elif isinstance(item, Text):
            text = _at_most(item, limit + 1)
            if len(text) > limit:
                dropped["inflated-bytes"] += 1
                yield text[:limit]
                return
            limit -= len(text)
            if text and text != data:
                yield text


def _at_most(text: Text, size: int) -> bytes:
    """Return the chunks of a text, but none after `size` bytes are reached."""
    parts = []
    for chunk in text.chunks:
        parts.append(chunk)
        size -= len(chunk)
        if size <= 0:
            break
    return b"".join(parts)
