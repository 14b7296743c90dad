"""Builds databases that are exact with Vectorscan 5.4.12, whose "double shufti" routine misses matches.

An automaton uses that routine to skip to the next of a few pairs of bytes, and only if its database holds a record
that says so. So each database is searched for such records, and the expressions that cause them are rewritten until
none is left. Exactness rests on that search alone; the rewrites only have to keep every hit.
See docs/inside/decisions/vectorscan-version.md.
"""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import reduce
from itertools import islice, takewhile
from operator import and_

import hyperscan
from hyperscan import _hs_ext  # type: ignore[attr-defined]

from gossip.engine.rules.probes import Expression
from gossip.engine.rules.program import Probe
from gossip.engine.rules.syntax.classes import fold
from gossip.engine.rules.syntax.forms import render, widths
from gossip.engine.rules.syntax.nodes import Alternate, Atom, Concat, Look, Node, Repeat, concat, mask_of
from gossip.engine.rules.syntax.parser import parse_expression

Compile = Callable[[dict[int, Expression]], bytes | None]
"""Returns the serialized database of expressions keyed by id, or None if Vectorscan refuses one."""

_FAULTY_VERSION = "5.4.12"
_RECORD = rb"\x0e(?=[\x00-\x0f]\x00{14}(.{16})(.{16})(.{16})(.{16}))"
"""The `dshufti` member of `AccelAux` in Vectorscan's src/nfa/accel.h: its type, an offset, padding and four tables."""
_RECORD_ALIGNMENT = 16
_FIRST_BYTES_MAX = 256
"""More first bytes than the buckets of a record can have together: Vectorscan joins at most 8 sets of 20 pairs."""

_RARE = mask_of(range(0xF5, 0xFE))
"""Bytes that UTF-8 does not use. Two of them in a row make 81 pairs, which is too many for the routine."""
_FILLER = Concat(
    (
        # Vectorscan looks for pairs in the first five bytes.
        Repeat(Atom(_RARE), 6, 6, greedy=True),
        # A literal lets Vectorscan still find the expression by literals.
        *(Atom(1 << byte) for byte in b"\xc0\xfeQ\xc1zJ\xfeq"),
        # Beside `\b`, an alternative is removed as redundant unless it can end both inside and outside a word.
        Atom(mask_of(b"q\xc0")),
    )
)
"""An alternative that ordinary data does not match, and that keeps Vectorscan from choosing the routine."""
_SHORT_BYTES_MAX = 3
"""An alternative of this length is part of a boundary, and Vectorscan does not search for a literal inside it."""
_WIDE_CLASS_MIN = 224
"""Vectorscan may skip over the repetition of a class that has this many bytes."""
_SEQUENCE = rb"(?:\\x..|\[(?:\\x..)+\])+"
"""The form in which `probes.expression` writes encoded literals."""
_NO_SHORT_TEXTS = Expression(rb"\A\xff[\x01\x02\x05]", Probe(-1, 0, 0), None, hyperscan.HS_FLAG_SOM_LEFTMOST)
"""After an expression with this flag, Vectorscan builds no automaton for short texts, which is most of the work."""


def is_faulty() -> bool:
    """Whether the installed Vectorscan has the faulty routine. The version of the Python package does not tell."""
    return _FAULTY_VERSION in _hs_ext.__version__.split()


def uses_double_shufti(database: bytes) -> bool:
    """Whether a serialized database may hold a record for the routine. The answer False is certain."""
    return any(
        found.start() % _RECORD_ALIGNMENT == 0 and _are_tables(found.groups())
        for found in re.finditer(_RECORD, database, re.DOTALL)
    )


def _are_tables(tables: tuple[bytes, ...]) -> bool:
    """Whether `shuftiBuildDoubleMasks` can have written these tables for the halves of a first and a second byte.

    Each bit is a bucket, and is clear for the halves that belong to it. The first bucket is always in use.
    """
    unused = {reduce(and_, table) for table in tables}
    sizes = ([sum(not byte >> bucket & 1 for byte in table) for table in tables[:2]] for bucket in range(8))
    return len(unused) == 1 and not unused.pop() & 1 and sum(low * high for low, high in sizes) <= _FIRST_BYTES_MAX


def compile_without_double_shufti(expressions: dict[int, Expression], compile_all: Compile) -> bytes | None:
    """Return a database that never uses the routine and has every hit of the expressions, or None if none is found."""
    if not expressions:
        return b""
    variants = {number: _variants(one) for number, one in expressions.items()}
    # Encoded literals hardly ever need an automaton, and they are many. So they are not tried alone, and come last.
    sequences = {number: next(variants[number]) for number, one in expressions.items() if _is_sequence(one)}
    chosen: dict[int, Expression] = {}
    # For short texts, Vectorscan joins all expressions in one automaton. The filler keeps the routine out of that.
    filler = {max(expressions) + 1: Expression(_text(_FILLER), Probe(-1, 0, 0), None, hyperscan.HS_FLAG_QUIET)}

    def choose_next(number: int) -> bool:
        for one in variants[number]:
            alone = compile_all({0: _NO_SHORT_TEXTS, 1: one})
            if alone is None:
                break  # so that the caller falls back as it does with other versions
            if not uses_double_shufti(alone):
                chosen[number] = one
                return True
        return False

    def fails_up_to(last: int) -> bool:
        part = compile_all(dict(islice(chosen.items(), last + 1)) | filler)
        return part is None or uses_double_shufti(part)

    if not all(choose_next(number) for number in expressions if number not in sequences):
        return None
    chosen |= sequences
    at = 0
    while (database := compile_all(chosen | filler)) is not None and uses_double_shufti(database):
        # Vectorscan has merged the automata of several expressions. The last of these is rewritten.
        at = bisect_left(range(len(chosen)), True, at, key=fails_up_to)
        if not choose_next(list(chosen)[at]):
            return None
    return database


def _is_sequence(one: Expression) -> bool:
    return re.fullmatch(_SEQUENCE, one.text) is not None


def _variants(one: Expression) -> Iterator[Expression]:
    """Yield an expression and then its rewrites, from the fastest to the slowest. Each has all of its hits."""
    yield one
    node = parse_expression(one.text)
    for text in dict.fromkeys(map(_text, (_filled(node), _filled(_filled_inside(node)), _widened(node)))):
        yield replace(one, text=text)


def _text(node: Node) -> bytes:
    return render(node, "vectorscan").encode("ascii")


def _items(node: Node) -> tuple[Node, ...]:
    return node.items if isinstance(node, Concat) else (node,)


def _is_character(node: Node) -> bool:
    """Whether a node is one byte, or one letter in both cases."""
    return isinstance(node, Atom) and not node.mask & ~fold(node.mask & -node.mask)


def _filled(node: Node) -> Node:
    """Return the pattern with the filler as an alternative to its first required part."""
    items = _items(node)
    for at, item in enumerate(items):
        # The start of a line is required, since Vectorscan matches it as a line break.
        if (isinstance(item, Look) and item.kind != "line_start") or (isinstance(item, Repeat) and not item.least):
            continue
        # A literal stays whole, since Vectorscan finds a longer one faster.
        first = tuple(takewhile(_is_character, items[at:])) or (item,)
        branches = map(_filled_branch, item.items) if isinstance(item, Alternate) else (concat(first),)
        return concat((*items[:at], Alternate((*branches, _FILLER)), *items[at + len(first) :]))
    return node


def _filled_branch(node: Node) -> Node:
    """Return an alternative with a filler of its own, if Vectorscan may build an automaton for its beginning alone."""
    most = widths(node)[1]
    is_literal = all(isinstance(item, Look) or _is_character(item) for item in _items(node))
    return node if is_literal or (most is not None and most <= _SHORT_BYTES_MAX) else _filled(node)


def _filled_inside(node: Node) -> Node:
    """Return the pattern with the filler after each repetition of a wide class."""
    if isinstance(node, Alternate):
        return Alternate(tuple(map(_filled_inside, node.items)))
    if isinstance(node, Repeat):
        return replace(node, item=_filled_inside(node.item))
    if not isinstance(node, Concat):
        return node
    rest: Node = Concat(())
    for item in reversed(node.items):
        repeated = item.item if isinstance(item, Repeat) and item.most != 1 else None
        is_wide = isinstance(repeated, Atom) and repeated.mask.bit_count() >= _WIDE_CLASS_MIN
        rest = concat((_filled_inside(item), _filled(rest) if is_wide else rest))
    return rest


def _widened(node: Node) -> Node:
    """Return the pattern with the rare bytes in every class. It has no literal left, so it is slow to search for."""
    if isinstance(node, Atom):
        return Atom(node.mask | _RARE)
    if isinstance(node, Repeat):
        return replace(node, item=_widened(node.item))
    return type(node)(tuple(map(_widened, node.items))) if isinstance(node, Concat | Alternate) else node
