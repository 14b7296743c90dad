"""Split points that are found by sampling a listing."""

from __future__ import annotations

from bisect import bisect_right
from random import Random
from zlib import crc32

import pytest

from gossip.engine.shards.sampling import Cut, sampled_cut
from gossip.schemas.ranges import Sampled

SHAPES = {
    "hashes": lambda draw, _n: f"{draw.getrandbits(64):016x}",
    "a long common prefix": lambda _draw, n: f"warehouse/production/events/part-{n:012d}",
    "numbers without padding": lambda _draw, n: f"f{n}",
    "dates": lambda draw, n: f"logs/2026/{draw.randint(1, 9):02d}/{draw.randint(1, 28):02d}/{n}",
    "another script": lambda draw, n: f"文書/{chr(draw.randint(0x4E00, 0x9000))}{n}",
}


def search(keys, listed, ends_unit=lambda key: crc32(key) % 128 == 0):
    """Return the cut beyond the first `listed` keys, and the number of samples that it took."""
    starts = []

    def sample(after):
        starts.append(after.decode())
        return (Sampled(key, ends_unit(key)) for key in keys[bisect_right(keys, after) :])

    return sampled_cut(keys[99:listed:100], b"", sample), len(starts)


@pytest.mark.parametrize("shape", SHAPES)
def test_a_few_samples_give_a_useful_cut(shape):
    """The cut is a key that ends a unit, lies beyond the listed keys, and gives away at least a tenth."""
    draw = Random(1)
    keys = sorted(SHAPES[shape](draw, number).encode() for number in range(60_000))
    cut, samples = search(keys, 2000)
    assert (crc32(cut.key) % 128, 2000 < keys.index(cut.key) < 54_000, samples <= 8) == (0, True, True)


def test_less_than_a_page_is_not_split_off():
    """The ceiling that was found spares the next search those samples."""
    keys = [b"k%04d" % number for number in range(2500)]
    assert search(keys, 2000)[0] == Cut(b"", b"", b"k1:")


def test_no_cut_without_a_key_that_ends_a_unit():
    """Any other key would change the ids of units."""
    assert search([b"k%05d" % number for number in range(9000)], 2000, lambda _key: False)[0].key == b""
