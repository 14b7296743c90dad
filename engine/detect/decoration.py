"""Scanning text without its decoration, and choosing between the matches with and without it.

Removing decoration is not decoding. It needs no budget, because a text is copied a bounded number of times and a copy
is not searched for decoration again. It does not count towards the depth either.
"""

from __future__ import annotations

from bisect import bisect_left
from typing import TYPE_CHECKING

from gossip.engine.decode.transforms import DECORATIONS, TRANSFORMS
from gossip.engine.decode.transforms.base import DECORATION, DECORATION_STEPS, LINE_PREFIX
from gossip.engine.detect import nested
from gossip.engine.rules.model import GENERIC_TAG
from gossip.engine.structure.visible import WRITTEN_ESCAPE, undecorated
from gossip.schemas import lazy

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gossip.engine.decode.transforms import Hit
    from gossip.engine.detect.buffer import Buffer
    from gossip.engine.detect.match import Match
    from gossip.engine.rules.model import Rule, RuleSet

_NEIGHBOURS_MAX = 16
"""The matches on each side with which one is compared. Only a few can overlap it."""
_TERMINAL_CODE = lazy.regex(rb"\x1b(?:\[[0-9;]*[mK;]|\]8;)|\A" + WRITTEN_ESCAPE + rb"\[[0-9]*\Z")
"""A code in a value, or the start of one that was taken for a value because a semicolon follows."""
_OWN_ESCAPE = lazy.regex(rb"(?:\\+[nrt])+(?!\\+[nrt]).|&(?:lt|gt|amp);")
"""An escape inside a value. A scored rule's reader knows the quotes around the value, and so where it really ends."""
_REMOVED = lazy.regex(
    rb"[<*\[\xad]|\xe2\x80[\x8b-\x8f\xaa-\xae]|\xe2\x81|\xef\xbb\xbf|&(?!amp|lt|gt|#9;|#1[03];)|\\u[02]0[0a]"
)
"""A sign of decoration that is removed, as opposed to a character that is replaced by a plainer one."""


def children(buffer: Buffer, encoded: dict[int, list[Hit]], budget: nested.Budget) -> Iterator[Buffer]:
    """Yield the buffers that are made from `buffer`, one level deep: by decoding, and by removing decoration."""
    if buffer.undecorated:
        # Escapes are undone in the parent, and the decoration is then removed from the result.
        runs = {number: hits for number, hits in encoded.items() if not TRANSFORMS[number].joins}
        yield from nested.children(buffer, {n: hits for n, hits in runs.items() if n not in DECORATIONS}, budget)
        return
    yield from nested.children(buffer, {n: hits for n, hits in encoded.items() if n not in DECORATIONS}, budget)
    for number in DECORATIONS:
        if hits := encoded.get(number):
            yield from map(buffer.child, TRANSFORMS[number].decode(buffer.data, hits))


def without_decorated(matches: list[Match], rule_set: RuleSet) -> list[Match]:
    """Return one match for each secret that was found both with and without its decoration.

    The step stays in a decode path only where the stored bytes are not the secret, and no other step says so.
    """
    matches = [match for match in matches if not _TERMINAL_CODE.search(match.secret)]
    if all(DECORATION_STEPS.isdisjoint(match.decode_path) for match in matches):
        return matches
    for step in (LINE_PREFIX, DECORATION):
        plain = [match for match in matches if step in match.decode_path]
        others = [match for match in matches if step not in match.decode_path]
        matches = _chosen(plain, others, rule_set.rules) if plain else matches
    # `without_shadowed` prefers stored text to its unescaped copy by the shorter path, which a step here lengthens.
    stored = {_beginning(match) for match in matches if match.decode_path and not _decodings(match)}
    return [_without_steps(match) for match in matches if not (match.escaped and _beginning(match) in stored)]


def _beginning(match: Match) -> tuple[int, int]:
    return match.rule, match.start


def _chosen(plain: list[Match], others: list[Match], rules: Sequence[Rule]) -> list[Match]:
    """Return the matches without and with decoration, except the worse one of two for the same leak."""
    others.sort(key=_place)
    places = list(map(_place, others))
    rivals: list[list[int]] = []
    replaced: set[int] = set()
    for one in plain:
        at = bisect_left(places, _place(one))
        near = range(max(0, at - _NEIGHBOURS_MAX), min(len(others), at + _NEIGHBOURS_MAX))
        rivals.append([number for number in near if _same_place(one, others[number])])
        replaced.update(number for number in rivals[-1] if _is_better(one, others[number], rules))
    kept = [
        one
        for one, numbers in zip(plain, rivals, strict=True)
        if not any(_same_kind(one, others[number], rules) for number in numbers if number not in replaced)
    ]
    return kept + [match for number, match in enumerate(others) if number not in replaced]


def _place(match: Match) -> tuple[tuple[int, int], ...]:
    return (match.start, match.end), *match.inner


def _same_place(plain: Match, other: Match) -> bool:
    """Whether two matches overlap in the same text, apart from its decoration and the other's escapes."""
    if _decodings(plain) != _decodings(other) and not (other.escaped and not plain.escaped):
        return False
    return all(a < d and c < b for (a, b), (c, d) in zip(_place(plain), _place(other), strict=False))


def _same_kind(plain: Match, other: Match, rules: Sequence[Rule]) -> bool:
    return plain.rule == other.rule or all(GENERIC_TAG in rules[match.rule].tags for match in (plain, other))


def _is_better(plain: Match, other: Match, rules: Sequence[Rule]) -> bool:
    """Whether a match without decoration has the right value, and another match in its place a wrong one."""
    if plain.secret == other.secret:
        return other.escaped and not plain.escaped and plain.rule == other.rule
    if LINE_PREFIX in plain.decode_path:
        return b"\n" in plain.secret and _same_kind(plain, other, rules)
    if _place(plain) == _place(other):
        return other.escaped or (_REMOVED.search(other.secret) is not None and _is_decorated(other))
    if not _same_kind(plain, other, rules):
        piece = _is_split(plain) and other.secret in plain.secret
        return GENERIC_TAG not in rules[plain.rule].tags and (piece or _is_decorated(other))
    if rules[other.rule].by_name and other.secret.startswith(plain.secret):
        return _OWN_ESCAPE.match(other.secret, len(plain.secret)) is None
    # Two generic rules may take different parts of one value, which is not a matter of decoration.
    return plain.rule == other.rule or _is_decorated(other) or other.secret not in plain.secret or _is_split(plain)


def _is_decorated(match: Match) -> bool:
    return undecorated(match.secret) != match.secret


def _is_split(match: Match) -> bool:
    """Whether decoration was removed from within the secret."""
    start, end = _place(match)[-1]
    return end - start > len(match.secret)


def _decodings(match: Match) -> tuple[str, ...]:
    return tuple(step for step in match.decode_path if step not in DECORATION_STEPS)


def _without_steps(match: Match) -> Match:
    steps = _decodings(match)
    # A quote or a space may stand for a single byte of Windows-1252, so the length alone does not tell.
    verbatim = match.end - match.start == len(match.secret) == len(match.secret.translate(None, b"\"' "))
    if not steps and not verbatim:
        steps = match.decode_path[-1:]
    return match if steps == match.decode_path else match._replace(decode_path=steps)
