"""Calls of the engine's C implementations, made of any bytes, and what their answers must be."""

from __future__ import annotations

import re
from array import array
from functools import partial
from itertools import chain
from random import Random
from typing import TYPE_CHECKING, Any

from gossip.engine.detect.confirm import Reach, sifted
from gossip.engine.detect.prefilter import Bounds, Searcher, line_memory, searched
from gossip.engine.detect.windows import HIT_BITS
from gossip.engine.native import ENGINE, IN_PYTHON

if TYPE_CHECKING:
    from collections.abc import Callable

LINED = (rb"ab", rb"\Aa", rb"b\Z", rb"\bc\b", rb"a\n\n?b", rb"\n[ab]{2}\n", rb"(?m:^)c[^\n]{0,4}a(?m:$)", rb"\n\b")
OTHER = (rb"a[\s\S]{3}b", rb"\A\n{3}", rb"c\n+\Z")
"""Expressions whose hits have at most two line breaks, and others; none counts with more than WIDTH bytes."""
WIDTH = 6
LETTERS = bytes(b"aabbc \n\n"[byte % 8] for byte in range(256))
ODD = (-1, 0, 1, 2**31, 2**63 - 1, -(2**63))


def scan(expressions: tuple[bytes, ...], first_id: int, text: bytes) -> array[int]:
    """What Vectorscan reports: every end of a match."""
    hits = {
        start + len(found[0]) << HIT_BITS | number
        for number, expression in enumerate(expressions, first_id)
        for start in range(len(text))
        if (found := re.compile(expression).match(text, start)) and len(found[0]) <= WIDTH
    }
    return array("Q", sorted(hits))


def whole(text: bytes) -> array[int]:
    """The hits of both databases."""
    return scan(LINED + OTHER, 0, text)


def answers(function: Callable[..., Any], *arguments: Any) -> Any:
    """The result of a function, or the kind of its error, which must be the same in C and in Python."""
    both = []
    for each in (function, IN_PYTHON[ENGINE, function.__name__]):
        try:
            both.append(each(*arguments))
        except ValueError:
            both.append(ValueError)
    assert both[0] == both[1]
    return both[0]


def edited(base: bytes, rng: Random) -> tuple[bytes, list[int]]:
    """Another version of a text, and what it copies."""
    data, copies, at = b"", [], 0
    for _ in range(rng.randrange(5)):
        at = rng.choice((at, at, rng.randint(0, len(base))))
        length = rng.choice((len(base) - at, rng.randint(0, len(base) - at)))
        copies.append((len(data), at, length))
        data += base[at : at + length] + rng.randbytes(rng.choice((0, 0, 1, 9))).translate(LETTERS)
        at += length
    return data[:2000], list(chain(*copies))


def check_searched(data: bytes) -> None:
    """Versions of a text have the hits of a whole search, with a memory that holds few lines, or all."""
    rng = Random(data)
    bounds = Bounds(WIDTH + rng.choice((1, 4, 30)), rng.choice((1, 4)), rng.choice((2, 3, 7)), 10**6)
    memory = line_memory(rng.choice((128, 1024, 65536)))
    searcher = Searcher(partial(scan, LINED, 0), partial(scan, OTHER, len(LINED)), memory, bounds)
    base, text, copies = b"", data.translate(LETTERS), []
    for _ in range(4):
        call = searcher, text, whole(base), array("q", copies).tobytes(), len(base)
        if not copies or copies[-3] + copies[-1] <= len(text):
            assert answers(searched, *call) == whole(text).tobytes()
        if copies:
            copies[rng.randrange(len(copies))] = rng.choice((*ODD, rng.randrange(99)))
            answers(searched, *call[:3], array("q", copies).tobytes()[: rng.choice((None, None, -8, -1))], len(base))
        base, (text, copies) = text, edited(text, rng)


def check_sifted(data: bytes) -> None:
    """Hits anywhere in a text, or beside it, in or out of order; half of its blocks are known."""
    rng, text = Random(data), data.translate(LETTERS)
    ends = sorted(rng.randint(0, len(text) + (rng.random() < 0.02)) for _ in range(rng.randrange(12)))
    hits = array("Q", sorted(end << HIT_BITS | rng.randrange(5) for end in ends))
    if rng.random() < 0.05:
        hits.insert(0, rng.getrandbits(rng.choice((30, 64))))
    call = text, hits, b"\1\0\1\1", Reach(rng.randrange(3), rng.randrange(3), rng.choice((0, 3, 12, 512)))
    first = answers(sifted, *call, {})
    if first is not ValueError:
        answers(sifted, *call, {text[low:high]: rng.randint(-2, 3) for low, high, _, _ in first[1]})


CHECKS = {"searched": check_searched, "sifted": check_sifted}
