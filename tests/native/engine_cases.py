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
from gossip.engine.rules.patterns import matcher, re2_matcher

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


ATOMS = (
    *rb"a a b b A k - ] } { . \. \n \x61 \xe9 \w \W \s \S \d \D ^ $ \A \z \b \B (?i) (?-i) (?m) (?s)".split(),
    *rb"[ab] [^a] [Aa] []a] [a-] [\w-.] [^\Wb] [Z-b] [^\x00-\x60] [\x80-\xff] [^\s-]".split(),
)
RARE_ATOMS = rb"\pL [[:alpha:]] \101 \x{61} \Qa\E \C (?U) [b-a] \ ( ) [ * a{1001} a{2,1} a{01} a{,2} \y (?-)".split()
"""Syntax that is left to RE2, or that is invalid."""
REPEATS = (*[b""] * 12, *b"? ? * + ?? *? +? {0} {2} {0,2} {1,3} {2,} {1,2}?".split())
OPENINGS = b"( ( (?: (?: (?i: (?-i: (?ms: (?P<name>".split()
SUBJECTS = bytes(b"aaaaabbbAkK1 \n-\xe9"[byte % 16] for byte in range(256))


def random_regex(rng: Random, depth: int = 2) -> bytes:
    """Return a pattern of alternatives, groups and repetitions. A few are invalid."""

    def item() -> bytes:
        if depth and rng.random() < 0.3:
            return rng.choice(OPENINGS) + random_regex(rng, depth - 1) + b")" + rng.choice(REPEATS)
        return rng.choice(ATOMS if rng.random() < 0.99 else RARE_ATOMS) + rng.choice(REPEATS)

    branches = range(rng.choice((1, 1, 2, 3)))
    return b"|".join(b"".join(item() for _ in range(rng.choice((0, 1, 1, 2, 2, 3, 3)))) for _ in branches)


def check_matcher(data: bytes) -> None:
    """A random pattern has the same matches and groups as in RE2 in any window. An invalid one is left to RE2."""
    rng = Random(data)
    pattern = random_regex(rng) if rng.random() < 0.95 else data
    reference = re2_matcher(pattern)
    ours = matcher(pattern, reference)
    if ours is reference:
        return
    for _ in range(8):
        text = rng.randbytes(rng.choice((0, 2, 8, 30))).translate(SUBJECTS)
        start, end = sorted(rng.choice((limit, rng.randint(0, len(text)))) for limit in (0, len(text)))
        call = text, start, end, rng.random() < 0.3
        assert ours(*call) == reference(*call), (pattern, call)


CHECKS = {"matcher": check_matcher, "searched": check_searched, "sifted": check_sifted}
