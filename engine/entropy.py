"""Measures of how random some bytes are."""

from __future__ import annotations

from collections import Counter
from math import log2

from gossip.engine.native import in_c


@in_c
def shannon_bits(data: bytes) -> float:
    """Bits per byte of the byte histogram, 0.0 for empty input, at most 8.0."""
    if not data:
        return 0.0
    total = 0.0
    for count in Counter(data).values():  # `sum` rounds differently since Python 3.12
        total += count * log2(count)
    return log2(len(data)) - total / len(data)


def min_entropy_bits(data: bytes) -> float:
    """Min-entropy in bits per byte: log2 of the length over the count of the most frequent byte; 0.0 if empty."""
    return log2(len(data) / max(Counter(data).values())) if data else 0.0
