"""Measures of how random some bytes are."""

from __future__ import annotations

from collections import Counter
from math import log2


def shannon_bits(data: bytes) -> float:
    """Bits per byte of the byte histogram, 0.0 for empty input, at most 8.0."""
    if not data:
        return 0.0
    size = len(data)
    return log2(size) - sum(count * log2(count) for count in Counter(data).values()) / size


def min_entropy_bits(data: bytes) -> float:
    """Min-entropy in bits per byte: log2 of the length over the count of the most frequent byte; 0.0 if empty."""
    return log2(len(data) / max(Counter(data).values())) if data else 0.0
