"""Calls of the engine's C implementations, made of any bytes, and what their answers must be."""

from __future__ import annotations

import re
from array import array
from base64 import b64encode
from functools import cache, partial
from itertools import chain
from random import Random
from typing import TYPE_CHECKING, Any
from uuid import UUID

from gossip.engine.decode.documents.dotenv import simple_entries
from gossip.engine.detect.confirm import Reach, sifted
from gossip.engine.detect.prefilter import Bounds, Searcher, line_memory, searched
from gossip.engine.detect.windows import HIT_BITS, extended_stretch, hit_collector
from gossip.engine.entropy import shannon_bits
from gossip.engine.matching import matcher, re2_matcher
from gossip.engine.native import ENGINE, IN_PYTHON
from gossip.engine.scorer.features import facts_of
from gossip.engine.scorer.model import Scorer, load_scorer
from gossip.engine.structure.assignments import assignment, assignment_in_python
from gossip.engine.structure.entry import Entry
from gossip.engine.structure.names import read_name
from gossip.engine.structure.rewriting import has_sign

if TYPE_CHECKING:
    from collections.abc import Callable

LINED = (rb"ab", rb"\Aa", rb"b\Z", rb"\bc\b", rb"a\n\n?b", rb"\n[ab]{2}\n", rb"(?m:^)c[^\n]{0,4}a(?m:$)", rb"\n\b")
OTHER = (rb"a[\s\S]{3}b", rb"\A\n{3}", rb"c\n+\Z")
"""Expressions whose hits have at most two line breaks, and others; none counts with more than WIDTH bytes."""
WIDTH = 6
LETTERS = bytes(b"aabbc \n\n"[byte % 8] for byte in range(256))
LONG_LINES = LETTERS.replace(b"\n", b" ", 60)
"""Letters with so few line breaks that lines are cached in pieces."""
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
    assert both[0] == both[1], arguments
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
    base, text, copies = b"", data.translate(rng.choice((LETTERS, LONG_LINES))), []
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
SYNTAX = bytes(rb"ab()[]{}?*+|\^$.-:,12iswP<>xb\()"[byte % 32] for byte in range(256))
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
    pattern = random_regex(rng) if rng.random() < 0.8 else data[: rng.choice((4, 8, 256))].translate(SYNTAX)
    reference = re2_matcher(pattern)
    ours = matcher(pattern, reference)
    if ours is reference:
        return
    for _ in range(8):
        text = rng.randbytes(rng.choice((0, 2, 8, 30))).translate(SUBJECTS)
        start, end = sorted(rng.choice((limit, rng.randint(0, len(text)))) for limit in (0, len(text)))
        call = text, start, end, rng.random() < 0.3
        assert ours(*call) == reference(*call), (pattern, call)


PIECES = (
    *b"pass pwd Secret TOKEN credential qwert asdf letmein hunter2 key apikey p@55 s3cr37 k3y Test my your foo".split(),
    *b"base32 base64 sha1 sha-2 sha384 sha-512 sha512 sha-384 sha-1 sha2 utf8 utf-8 oauth2 25519 aes1 aes-2".split(),
    *b"aes-1 aes2 x509 pbkdf2 argon2 md5 hs256 RS256 es256 123 234 456 789 321 000 111 7 00 0x abcdef acegik".split(),
    *b"the is you and not Open sesame horsebattery thisismyhouse HTTPServer api db user: basic Bearer ntlm".split(),
    *b"sk_ live- AB_ ab. :// == = : > ( , # // * -- <!-- ; % - _ . + / ! ' \" ` \\".split(),
    *(b" ", b" ", b" the ", b"Some word", b"\n", b"\t", b"\0", b"\x1c", b"\x85", b"\xa0", b"\xc9", b"\xb2", b"\xd7"),
)
ALPHABETS = (b"0123456789", b"0123456789abcdef", b"abcxyzABCXYZ123789", bytes(range(32, 127)), bytes(range(256)))


def random_text(rng: Random, most: int) -> bytes:
    """Return up to `most` pieces that the features of the scorer look for, and random runs."""

    def piece() -> bytes:
        if rng.random() < 0.8:
            return rng.choice(PIECES)
        if rng.random() < 0.1:
            return str(UUID(int=rng.getrandbits(128))).encode()
        return bytes(rng.choices(rng.choice(ALPHABETS), k=rng.choice((1, 3, 8, 15, 16, 34, 43, 44))))

    return b"".join(piece() for _ in range(rng.randint(0, most)))


@cache
def shipped_scorer() -> Scorer:
    """Return the shipped model, loaded once."""
    return load_scorer()


def random_entry(rng: Random) -> Entry:
    """Return an entry of random texts. Some values are in base64, or stand on their line again."""
    value = random_text(rng, rng.choice((1, 2, 3, 7)))
    value = b64encode(value) if rng.random() < 0.15 else value
    after = random_text(rng, 6) + (value if rng.random() < 0.1 else b"")
    return Entry(random_text(rng, 3), value, random_text(rng, 2), random_text(rng, 9), after)


def check_summation(data: bytes) -> None:
    """Random entries have equal sums in the shipped model, and in one in which all their facts have random weights."""
    rng, shipped = Random(data), shipped_scorer()
    entries = [Entry(b"key", data), *(random_entry(rng) for _ in range(min(len(data), 30)))]
    facts = [fact for entry in entries if entry.value for fact in chain(*facts_of(entry, shipped.lexicon))]
    weights = {**shipped.weights, **{fact: rng.randint(1, 10**6) for fact in facts}}
    for scorer in (shipped, Scorer(1, weights, shipped.lexicon, (), -(10**6))):
        for entry in entries:
            name = read_name(entry.name)
            assert scorer.total(entry, name) == scorer.total_in_python(entry, name), entry


LINE_PARTS = (
    (
        b"",
        b"",
        b"  ",
        b"# ",
        b"export ",
        b"x?",
        b"a&",
        b"a;",
        b"${",
        b'href="',
        b'href="#',
        b"Protection ",
        b"a\n",
        b"(" * 130,
    ),
    (b"password", b"password", b"db_token", b"api key", b"x Key", b"my.key", b"secretName", b"name", b"\xe9pwd"),
    (
        *b"= = = : := => > :: , =&quot; ><![CDATA[ </td><td>".split(),
        b": ",
        b" is ",
        b":\n ",
        b"':\r\n - ",
        b" value: ",
        b"\n envDefault=",
        b" = get_field(",
    ),
    (b"", b"", b"", b'"', b'"', b"'", b"`", b'\\"'),
)
"""The text before a name, the name, the glue, and a quote."""
VALUE_PARTS = (
    *rb"""x9Qz word Word 1A2F usable Bearer token pass: ${a:- {{a|default('b')}} ${ {"id":"a } ( ) [ ] , ; . | &""".split(),
    *rb"""ab= </b <br # " " ' ` \ \" : "+" ')or' ","password" '??' &quot;""".split(),
    *(b" ", b" ", b'" . "', b'"] => "', b"\r", b"\n", b"\t", b"\0", b"\xe9", b"a1B2" * 16),
)


def check_with_shortcut(data: bytes) -> None:
    """An assignment of random parts is read as in Python, wherever the match and its group begin."""
    rng = Random(data)
    before, *head = map(rng.choice, LINE_PARTS)
    lead = before + b"".join(head)
    text = lead + b"".join(rng.choices(VALUE_PARTS, k=rng.randrange(6))) + rng.choice((b"", head[-1], data))
    usual = len(before) + rng.randrange(len(head[0])), len(lead)
    for at, start in (usual, sorted(rng.randint(0, len(text)) for _ in range(2))):
        call = text, (at, len(text)), (start, len(text))
        assert repr(assignment(*call)) == repr(assignment_in_python(*call)), call


def check_shannon_bits(data: bytes) -> None:
    """The entropy is equal to the last bit, because thresholds are compared with it."""
    for text in (data, data.translate(LETTERS), data * 3):
        answers(shannon_bits, text)


def check_hit_collector(data: bytes) -> None:
    """The same hits are collected, and the same overflows reported, with and without renumbering."""
    for numbers in (None, array("i", (2, -1, 0, 2**HIT_BITS - 1))):
        both = []
        for make in (hit_collector, IN_PYTHON[ENGINE, "hit_collector"]):
            add, hits = make(numbers, len(data) // 2, len), []
            both.append(([add(byte % 4, 0, byte << byte % 32, 0, hits) for byte in data], hits))
        assert both[0] == both[1]


def check_extended_stretch(data: bytes) -> None:
    """The same hits are merged, from any index and with any limits."""
    rng = Random(data)
    hits = array("Q", sorted(byte << HIT_BITS | rng.choice((0, 1) * 5 + (2,)) for byte in data))
    widths, stretch = {0: rng.randrange(9), 1: rng.randrange(99)}, tuple(sorted(rng.choices(range(256), k=2)))
    answers(extended_stretch, hits, rng.randint(0, len(hits)), widths, stretch, (rng.randrange(40), rng.randrange(256)))


def check_has_sign(data: bytes) -> None:
    """Signs of any length and number are found anywhere in a text, and not if they go on beyond its end."""
    rng = Random(data)
    for text in (data, data.translate(LETTERS)):
        signs = [rng.randbytes(rng.choice((1, 2, 3, 3, 4, 9))) for _ in range(rng.choice((0, 1, 3, 40)))]
        own = (text + b"\0")[rng.randint(0, len(text)) :][: rng.randrange(6)]
        for chosen in (signs, [*signs, own], [own + b"a", *signs]):
            answers(has_sign, text, tuple(chosen))


def check_simple_entries(data: bytes) -> None:
    """Assignments with any byte in any place, read from every position."""
    rng, lines = Random(data), bytearray(b" a.B-1_\t= f(x, 'y') \r\nk=v\n" * 2)
    for byte in data[:3]:
        lines[rng.randrange(len(lines))] = rng.choice((byte, rng.choice(b" \t\n\v\f\r#='\"")))
    for text in (data[:100], bytes(lines)):
        for position in range(len(text) + 2):
            answers(simple_entries, text, position)


CHECKS = {
    "extended_stretch": check_extended_stretch,
    "has_sign": check_has_sign,
    "hit_collector": check_hit_collector,
    "matcher": check_matcher,
    "searched": check_searched,
    "shannon_bits": check_shannon_bits,
    "sifted": check_sifted,
    "simple_entries": check_simple_entries,
    "summation": check_summation,
    "with_shortcut": check_with_shortcut,
}
