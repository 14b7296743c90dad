"""Properties and forms of a pattern's tree: widths, its text in an engine's dialect, and the prefilter's trigger."""

from __future__ import annotations

from dataclasses import dataclass
from functools import lru_cache
from typing import Literal

from gossip.engine.rules.syntax.nodes import (
    ALL_BYTES,
    EMPTY,
    Alternate,
    Atom,
    Concat,
    Group,
    Look,
    Node,
    Repeat,
    concat,
    ranges_of,
)

Dialect = Literal["re2", "vectorscan"]

_LOOK_TEXT = {
    "text_start": r"\A",
    "text_end": r"\z",
    "line_start": "(?m:^)",
    "line_end": "(?m:$)",
    "word": r"\b",
    "not_word": r"\B",
}

_LINE_BREAK = 0x0A
_LONG_MIN = 100
"""A repetition whose bounds are this far apart matches a whole value, not a part of one."""
_TRIM_MIN = 4
"""A trailing repetition is cut to its least count only where that saves more hits than it costs selectivity."""


def widths(node: Node) -> tuple[int, int | None]:
    """The least and the greatest number of bytes that the node can match; None where there is no greatest."""
    if isinstance(node, Atom):
        return 1, 1
    if isinstance(node, Look):
        return 0, 0
    if isinstance(node, Group):
        return widths(node.item)
    if isinstance(node, Repeat):
        least, most = widths(node.item)
        return least * node.least, None if node.most is None or most is None else most * node.most
    parts = [widths(item) for item in node.items]
    tops = [most for _, most in parts]
    bounded = [top for top in tops if top is not None]
    whole = len(bounded) == len(tops)
    if isinstance(node, Concat):
        return sum(least for least, _ in parts), sum(bounded) if whole else None
    return min(least for least, _ in parts), max(bounded) if whole else None


def breaks(node: Node) -> int | None:
    """The greatest number of line breaks that the node can match; None if there is no bound."""
    if isinstance(node, Atom):
        return node.mask >> _LINE_BREAK & 1
    if isinstance(node, Look):
        return 0
    if isinstance(node, Group):
        return breaks(node.item)
    if isinstance(node, Repeat):
        once = breaks(node.item)
        return once and (None if node.most is None else once * node.most)
    counts = [breaks(item) for item in node.items]
    if None in counts:
        return None
    known = [count for count in counts if count is not None]
    return sum(known) if isinstance(node, Concat) else max(known)


def render(node: Node, dialect: Dialect) -> str:
    """The node as a pattern, pure ASCII, of the given engine. Vectorscan's form has no capturing groups."""
    if isinstance(node, Atom):
        return _render_mask(node.mask)
    if isinstance(node, Look):
        return _LOOK_TEXT[node.kind]
    if isinstance(node, Group):
        inner = render(node.item, dialect)
        if dialect == "vectorscan":
            return f"(?:{inner})"
        return f"(?P<{node.name}>{inner})" if node.name and node.name.isascii() else f"({inner})"
    if isinstance(node, Repeat):
        inner = render(node.item, dialect)
        if not isinstance(node.item, Atom):
            inner = f"(?:{inner})"
        return inner + _render_bounds(node) + ("" if node.greedy or dialect == "vectorscan" else "?")
    if isinstance(node, Concat):
        return "".join(
            f"(?:{render(item, dialect)})" if isinstance(item, Alternate) else render(item, dialect)
            for item in node.items
        )
    return "|".join(render(item, dialect) for item in node.items)


def _render_bounds(node: Repeat) -> str:
    if node.most is None:
        return {0: "*", 1: "+"}.get(node.least, f"{{{node.least},}}")
    if (node.least, node.most) == (0, 1):
        return "?"
    return f"{{{node.least}}}" if node.least == node.most else f"{{{node.least},{node.most}}}"


@lru_cache(1024)  # rules have their classes in common
def _render_mask(mask: int) -> str:
    if mask == ALL_BYTES:
        return "(?s:.)"
    ranges = ranges_of(mask)
    if not ranges:
        return r"[^\x00-\xff]"
    if len(ranges) == 1 and ranges[0][0] == ranges[0][1]:
        return _render_byte(ranges[0][0])
    spans = (_render_byte(a) if a == b else f"{_render_byte(a)}-{_render_byte(b)}" for a, b in ranges)
    return f"[{''.join(spans)}]"


def _render_byte(value: int) -> str:
    char = chr(value)
    return char if char.isascii() and char.isalnum() else f"\\x{value:02x}"


@dataclass(frozen=True, slots=True)
class Trigger:
    """The pattern that the prefilter searches for, and how far a match can reach around the end of a hit.

    Every match of the rule contains a match of `node`; it starts at most `back` bytes before the hit's end, and ends at
    most `ahead` bytes after it. None: no bound.
    """

    node: Node
    back: int | None
    ahead: int | None


def trigger(node: Node) -> Trigger:
    """Return the trigger of a pattern: the pattern without a tail that would only multiply hits.

    A greedy tail such as `[a-z]{20,200}` would report a hit at every possible end. Its least count is enough to locate
    the match; the confirming engine then finds the true end.
    """
    head, ahead = _trim(node)
    if widths(head)[0] == 0:
        head, ahead = node, 0
    return Trigger(head, widths(head)[1], ahead)


def beginning(node: Node) -> Trigger:
    """Return a trigger that ends, in each alternative, after the least count of the first long repetition in a group.

    This suits patterns whose value may be almost any text, which would otherwise give a hit at every possible end.
    """
    start, long = _cut(node, inside=False)
    cut = trigger(start)
    if not long:
        return cut
    least, most = widths(cut.node)[0], widths(node)[1]
    return Trigger(cut.node, cut.back, None if most is None else most - least)


def breaks_around(node: Node) -> tuple[int, int] | None:
    """Return the most line breaks that a match can have before the end of a hit of `beginning(node)`, and after it.
    Returns None if there is no bound, or the pattern is anchored at the start of the text.
    """
    start = _cut(node, inside=False)[0]
    before, after = breaks(start), _breaks_after(node, inside=False)[0]
    if before is None or after is None or _anchored_at_start(node):
        return None
    return before, after + (0 if beginning(node).node == start else before)


def _breaks_after(node: Node, *, inside: bool) -> tuple[int | None, bool]:
    """Return the most line breaks in the part that `_cut` removes, and whether it removes anything."""
    if isinstance(node, Group):
        return _breaks_after(node.item, inside=True)
    if isinstance(node, Repeat):
        long = _cut(node, inside=inside)[1]
        return breaks(node) if long else 0, long
    if isinstance(node, Alternate):
        found = [_breaks_after(item, inside=inside) for item in node.items]
        counts = [count for count, _ in found]
        return None if None in counts else max(filter(None, counts), default=0), any(long for _, long in found)
    items = node.items if isinstance(node, Concat) else ()
    for at, item in enumerate(items):
        count, long = _breaks_after(item, inside=inside)
        if long:
            more = breaks(Concat(items[at + 1 :]))
            return None if count is None or more is None else count + more, True
    return 0, False


def _anchored_at_start(node: Node) -> bool:
    if isinstance(node, Look):
        return node.kind == "text_start"
    if isinstance(node, Repeat | Group):
        return _anchored_at_start(node.item)
    return isinstance(node, Concat | Alternate) and any(map(_anchored_at_start, node.items))


def within(node: Node, most: int) -> Node:
    """Return a prefix of the pattern that matches at most `most` bytes. Every match begins with a match of it."""
    return _within(node, most)[0]


def _within(node: Node, most: int) -> tuple[Node, bool]:
    """Return the prefix, and whether it is the whole node."""
    width = widths(node)[1]
    if width is not None and width <= most:
        return node, True
    if isinstance(node, Group):
        return _within(node.item, most)
    if isinstance(node, Alternate):
        return Alternate(tuple(_within(item, most)[0] for item in node.items)), False
    if isinstance(node, Repeat):
        once = widths(node.item)[1]
        copies = min(node.least, most // once) if once else 0
        return Repeat(node.item, copies, copies, greedy=True) if copies else EMPTY, False
    items: list[Node] = []
    for item in node.items if isinstance(node, Concat) else ():
        part, whole = _within(item, most)
        items.append(part)
        if not whole:
            break
        most -= widths(item)[1] or 0
    return concat(tuple(items)), False


def unbounded(node: Node) -> tuple[Node, tuple[int | None, ...]]:
    """Return the pattern with each long repetition as an unbounded group, and the most bytes for each group.

    The limit is None for the pattern's own groups. If no group exceeds its limit, both patterns match the same.
    """
    if isinstance(node, Group):
        item, most = unbounded(node.item)
        return Group(item, node.name), (None, *most)
    if isinstance(node, Concat | Alternate):
        found = [unbounded(item) for item in node.items]
        return type(node)(tuple(item for item, _ in found)), tuple(one for _, most in found for one in most)
    if isinstance(node, Repeat):
        once = widths(node.item)[0]
        if once and node.most is not None and node.most - node.least >= _LONG_MIN:
            loose = Group(Repeat(node.item, node.least, None, node.greedy), None)
            return loose, (node.most * once, *_own_groups(node.item))
        if node.most == 1:
            item, most = unbounded(node.item)
            return Repeat(item, node.least, 1, node.greedy), most
    return node, _own_groups(node)


def _own_groups(node: Node) -> tuple[None, ...]:
    """Return one None for each group in the node."""
    if isinstance(node, Concat | Alternate):
        return tuple(none for item in node.items for none in _own_groups(item))
    if isinstance(node, Group):
        return (None, *_own_groups(node.item))
    return _own_groups(node.item) if isinstance(node, Repeat) else ()


def _cut(node: Node, *, inside: bool) -> tuple[Node, bool]:
    """The node up to its first long repetition in a group, and whether it has one."""
    if isinstance(node, Group):
        return _cut(node.item, inside=True)
    if isinstance(node, Repeat) and inside:
        if node.most is not None and node.most - node.least < _LONG_MIN:
            return node, False
        return Repeat(node.item, node.least, node.least, greedy=True) if node.least else EMPTY, True
    if isinstance(node, Alternate):
        cut = [_cut(item, inside=inside) for item in node.items]
        return Alternate(tuple(item for item, _ in cut)), any(long for _, long in cut)
    if isinstance(node, Concat):
        items: list[Node] = []
        for item in node.items:
            part, long = _cut(item, inside=inside)
            items.append(part)
            if long:
                return concat(tuple(items)), True
    return node, False


def _trim(node: Node) -> tuple[Node, int | None]:
    if isinstance(node, Group):
        return _trim(node.item)
    if isinstance(node, Repeat):
        most = widths(node.item)[1]
        ahead = None if node.most is None or most is None else most * (node.most - node.least)
        if ahead is not None and ahead < _TRIM_MIN:
            return node, 0
        head = EMPTY if node.least == 0 else Repeat(node.item, node.least, node.least, greedy=True)
        return head, ahead
    if isinstance(node, Concat) and node.items:
        last, ahead = _trim(node.items[-1])
        return concat((*node.items[:-1], last)), ahead
    return node, 0
