"""The keys of the bucket in `fifty_bucket.py`. They are computed from their ranks, so a billion take no memory."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator
from itertools import accumulate
from math import exp

_DAYS, _USERS = 28, 10_000


def _folders(count: int) -> Iterator[tuple[bytes, float, int]]:
    """Yield the pattern of each folder's keys, its share of all keys, and the limit of the numbers in them."""
    number = b"%%0%dd" % len(str(count - 1))
    yield b"assets/%016x.txt", 0.2, 1 << 64
    for month in range(1, 13):
        share = exp(-0.7 * (12 - month)) * (1 - exp(-0.7) if month > 1 else 1)
        for day in range(1, _DAYS + 1):
            yield b"logs/production/2026/%02d/%02d/part-%b.log" % (month, day, number), 0.7 * share / _DAYS, count
    for user in range(1, _USERS + 1):
        share = user**-0.8 - ((user + 1) ** -0.8 if user < _USERS else 0)
        yield b"users/u%d/note-%b.md" % (user, number), 0.1 * share, count


class SkewedKeys:
    """Ascending keys with the distribution of `tests.support.large.skewed_names`."""

    def __init__(self, count: int) -> None:
        """Divide `count` keys between the folders."""
        self._count = count
        self._patterns, shares, self._limits = zip(*sorted(_folders(count)), strict=True)
        self._starts = [round(share * count) for share in accumulate(shares, initial=0)]

    def key(self, rank: int) -> bytes:
        """Return the key that has `rank` keys before it."""
        folder = bisect_right(self._starts, rank) - 1
        start, end = self._starts[folder], self._starts[folder + 1]
        return self._patterns[folder] % ((rank - start) * self._limits[folder] // (end - start))

    def rank_after(self, key: bytes) -> int:
        """Return the rank of the first key after the given one, which need not exist."""
        return bisect_right(range(self._count), key, key=self.key)
