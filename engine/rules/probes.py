"""Expressions that find the encoded forms of the rules' literals, so that text is decoded only where a rule may match.

A literal is a sequence of byte sets: one member each, or two for a caseless letter. Encoding a sequence gives sequences
of sets again, one for each alignment of the literal in the groups of the encoding; so base64 inside base64 is the same
function applied twice. Every set holds all bytes that can occur there: forms may match too much but never too little.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cache
from typing import TYPE_CHECKING, NamedTuple

from gossip.engine.decode.transforms import DECORATIONS, TRANSFORMS
from gossip.engine.decode.transforms.base64_ import Base64
from gossip.engine.decode.transforms.hex_ import Hex
from gossip.engine.rules.causes import ALWAYS, DECODING
from gossip.engine.rules.program import Probe

if TYPE_CHECKING:
    from gossip.engine.rules.anchors import Anchors
    from gossip.engine.rules.model import Rule
    from gossip.engine.rules.syntax.nodes import Node
    from gossip.schemas.detection import DecodeMode

ByteSets = tuple[frozenset[int], ...]

_ANY = frozenset(range(256))
_ALPHABET = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
_CHARS = [frozenset((byte,)) for byte in _ALPHABET[:62]] + [frozenset(b"+-"), frozenset(b"/_")]
"""For each six-bit value, its characters in the standard and the URL-safe alphabet."""
_EDGE_SET_MAX = 16
"""A larger set at either end of a form is not selective enough, and is dropped."""
ANCHOR_BYTES_MIN = 3
"""A shorter literal would be found everywhere."""
_LITERAL_BYTES_MAX = (5, 4, 4)
_FORM_BYTES_MAX = (7, 6, 6)
"""Lengths to which literals and their forms are cut, by layers of base64. Short ones are shared by many rules; longer
ones took three times as long to compile and gave no fewer hits.
"""
_CASED_LAYERS, _CASELESS_LAYERS = 3, 2
"""Layers of base64 whose forms are in the database. A caseless literal is searched in lower case, upper case and
capitalised in the first layer, and in lower case in the second: allowing both cases of every letter slowed the scan by
a third, while spelled-out literals cost nothing.
"""
_WIDE_BYTES_MAX = 4
_PLAIN_BYTES_MIN = 5
_ALWAYS = (b"\x1f\x8b\x08\x00", b"\\u00")
"""Literals that belong to no rule but are worth finding in base64: the start of gzip, and escaped text."""
_DIGIT, _HIGH, _OCTAL = b"0123456789", b"234567", b"01234567"
_HEX_DIGIT = b"0123456789abcdefABCDEF"
_ALWAYS_SETS: tuple[tuple[bytes, ...], ...] = (
    (b"%", _HIGH, _HEX_DIGIT) * 2,
    (b"\\", b"x", _HIGH, _HEX_DIGIT) * 2,
    (b"\\", b"u", b"{", _HIGH, _HEX_DIGIT, b"}", b"\\"),
    (b"\\", b"1", _OCTAL, _OCTAL) * 2,
    (b"&", b"#", _DIGIT, _DIGIT, b";", b"&", b"#"),
    (b"&", b"#", b"1", _DIGIT, _DIGIT, b";", b"&", b"#"),
    (b"&", b"#", b"xX", _HIGH, _HEX_DIGIT, b";", b"&", b"#"),
)
"""Two escapes of printable text in a row, byte set by byte set, to be found in base64."""
_ALWAYS_BYTES_MAX = 14
_BASE64 = next(number for number, transform in enumerate(TRANSFORMS) if isinstance(transform, Base64))
_HEX = next(number for number, transform in enumerate(TRANSFORMS) if isinstance(transform, Hex))


class EncodedForm(NamedTuple):
    """An encoded sequence, and the position of its first character in a base64 group of four."""

    sets: ByteSets
    phase: int


def literal_sets(literal: bytes, *, caseless: bool) -> ByteSets:
    """A literal as byte sets."""
    if not caseless:
        return tuple(frozenset((byte,)) for byte in literal)
    return tuple(frozenset(bytes((byte,)).lower() + bytes((byte,)).upper()) for byte in literal)


def base64_forms(sets: Sequence[frozenset[int]]) -> Iterator[EncodedForm]:
    """Yield the base64 forms of a sequence, in both alphabets, for its three possible alignments."""
    for shift in range(3):
        padded = (*(_ANY for _ in range(shift)), *sets, *(_ANY for _ in range(-(shift + len(sets)) % 3)))
        chars: list[frozenset[int]] = []
        for at in range(0, len(padded), 3):
            chars.extend(_group(padded[at], padded[at + 1], padded[at + 2]))
        first = next((i for i, one in enumerate(chars) if len(one) <= _EDGE_SET_MAX), len(chars))
        last = next((i for i in range(len(chars), first, -1) if len(chars[i - 1]) <= _EDGE_SET_MAX), first)
        if last > first:
            yield EncodedForm(tuple(chars[first:last]), first % 4)


def _group(one: frozenset[int], two: frozenset[int], three: frozenset[int]) -> tuple[frozenset[int], ...]:
    """Three byte sets as four character sets."""
    return (
        _chars(_bits(one, 2, 63)),
        _joined(_bits(one, 0, 3), _bits(two, 4, 15), 4),
        _joined(_bits(two, 0, 15), _bits(three, 6, 3), 2),
        _chars(_bits(three, 0, 63)),
    )


# The same few sets recur: caching these three functions builds the forms six times faster.


@cache
def _bits(sets: frozenset[int], shift: int, mask: int) -> frozenset[int]:
    return frozenset(byte >> shift & mask for byte in sets)


@cache
def _joined(high: frozenset[int], low: frozenset[int], shift: int) -> frozenset[int]:
    return _chars(frozenset(a << shift | b for a in high for b in low))


@cache
def _chars(values: frozenset[int]) -> frozenset[int]:
    return frozenset().union(*(_CHARS[value] for value in values))


def hex_form(sets: Sequence[frozenset[int]]) -> ByteSets:
    """Return the hex form of a sequence: two digits a byte, in either case."""
    digits: list[frozenset[int]] = []
    for one in sets:
        texts = [f"{byte:02x}" for byte in one]
        for place in (0, 1):
            chars = "".join(text[place] for text in texts)
            digits.append(frozenset((chars + chars.upper()).encode()))
    return tuple(digits)


def utf16_forms(sets: Sequence[frozenset[int]]) -> tuple[ByteSets, ByteSets]:
    """Return the little- and big-endian forms, without the outermost NUL, which may be cut off."""
    nul = frozenset((0,))
    little = tuple(one for byte in sets for one in (byte, nul))
    big = tuple(one for byte in sets for one in (nul, byte))
    return little[:-1], big[1:]


def expression(sets: Sequence[frozenset[int]]) -> bytes:
    r"""Return a sequence as a Vectorscan expression, every byte as `\xNN` since expressions are C strings."""
    parts = []
    for one in sets:
        written = "".join(f"\\x{byte:02x}" for byte in sorted(one))
        parts.append(written if len(one) == 1 else f"[{written}]")
    return "".join(parts).encode("ascii")


@dataclass(frozen=True, slots=True)
class Expression:
    """One Vectorscan expression, with the probe that interprets its hits."""

    text: bytes
    probe: Probe
    width: int | None
    """Length of the longest hit; None: no bound."""
    flags: int = 0
    breaks: int | None = 0
    """Most line breaks in a hit; None: no bound."""
    causes: set[int] = field(default_factory=set, compare=False)
    """For encoded text and decoration: the rules that need the expression; see `causes`."""


class _Forms:
    """Expressions for encoded text, each once, in the order in which they are added."""

    def __init__(self) -> None:
        self.found: dict[tuple[bytes, int, int], Expression] = {}
        self.causes: set[int] = set()
        """The causes of the expressions that are added next."""

    def add(self, transform: int, text: bytes, width: int, phase: int, breaks: int = 0) -> None:
        """Add one expression of at most `width` bytes."""
        probe = Probe(-1, width, 0, transform, phase)
        one = self.found.setdefault((text, transform, phase), Expression(text, probe, width, breaks=breaks))
        one.causes.update(self.causes)

    def add_base64(self, sets: ByteSets, layers: int = 1, longest: int = _FORM_BYTES_MAX[0]) -> None:
        """Add the forms of a sequence in exactly `layers` layers of base64."""
        for form in _nested(sets, layers):
            cut = _trimmed(form, longest)
            self.add(_BASE64, expression(cut.sets), len(cut.sets), cut.phase)

    def add_hex(self, sets: ByteSets) -> None:
        """Add the hex form of a sequence."""
        digits = hex_form(sets)
        self.add(_HEX, expression(digits), len(digits), 0)


def encoded_expressions(anchors: Iterable[Anchors | None], mode: DecodeMode) -> list[Expression]:
    """The probes for encoded text of rules with these anchors, in a stable order; none in mode `off`."""
    if mode == "off":
        return []
    forms = _Forms()
    for number, transform in enumerate(TRANSFORMS):
        for form in transform.forms + (transform.thorough if mode == "thorough" else ()):
            forms.causes = {DECODING, ALWAYS} if form in transform.forms else {DECODING}
            forms.add(number, form.expression, form.width, form.phase, form.breaks)
    always = [((literal, False), {ALWAYS}) for literal in _ALWAYS]
    for (literal, caseless), causes in [*sorted(_literals(anchors).items()), *always]:
        forms.causes = {DECODING, *causes}
        for variant in _variants(literal) if caseless else (literal,):
            _add_literal(forms, variant, 1 if variant != literal else _CASELESS_LAYERS if caseless else _CASED_LAYERS)
    forms.causes = {DECODING, ALWAYS}
    for sets in _ALWAYS_SETS:
        forms.add_base64(tuple(map(frozenset, sets)), longest=_ALWAYS_BYTES_MAX)
    return list(forms.found.values())


def decoration_expressions(rules: Sequence[tuple[int, Rule, Node]]) -> list[Expression]:
    """The probes for decoration that may hide a match of these rules, given with their indexes and trees."""
    from gossip.engine.rules.decorated import decoration_forms, prefix_forms  # only needed to compile

    forms = _Forms()
    for number, found in zip(DECORATIONS, (decoration_forms(rules), prefix_forms(rules)), strict=True):
        for form, causes in found:
            forms.causes = causes
            forms.add(number, form.expression, form.width, form.phase, form.breaks)
    return list(forms.found.values())


def _add_literal(forms: _Forms, literal: bytes, layers: int) -> None:
    for layer in range(layers):
        sets = literal_sets(literal[: _LITERAL_BYTES_MAX[layer]], caseless=False)
        forms.add_base64(sets, layer + 1, _FORM_BYTES_MAX[layer])
    sets = literal_sets(literal[: _LITERAL_BYTES_MAX[0]], caseless=False)
    forms.add_hex(sets)
    if layers > 1:
        # UTF-16 in base64 is how PowerShell takes commands; hex and base64 inside each other.
        forms.add_base64(utf16_forms(sets[:_WIDE_BYTES_MAX])[0])
        forms.add_base64(literal_sets(literal[:_WIDE_BYTES_MAX].hex().encode(), caseless=False))
        for form in base64_forms(sets):
            forms.add_hex(_trimmed(form, _FORM_BYTES_MAX[0]).sets)


def _literals(anchors: Iterable[Anchors | None]) -> dict[tuple[bytes, bool], set[int]]:
    """Return each literal, and whether it is caseless, with the indexes of the rules that have it."""
    rules: dict[tuple[bytes, bool], set[int]] = {}
    for number, one in enumerate(anchors):
        if one is not None:
            for literal in one.literals:
                rules.setdefault((literal[: _LITERAL_BYTES_MAX[0]], one.caseless), set()).add(number)
    return rules


def _variants(literal: bytes) -> tuple[bytes, ...]:
    return tuple(dict.fromkeys((literal, literal.upper(), literal.capitalize())))


def _nested(sets: ByteSets, layers: int) -> list[EncodedForm]:
    forms = list(base64_forms(sets))
    for _ in range(layers - 1):
        forms = [deeper for form in forms for deeper in base64_forms(form.sets)]
    return forms


def _trimmed(form: EncodedForm, longest: int) -> EncodedForm:
    """Cut a form to `longest` bytes, and drop classes at its ends while five bytes remain: literals are fastest."""
    sets, phase = form
    while len(sets) > _PLAIN_BYTES_MIN and len(sets[0]) > 1:
        sets, phase = sets[1:], (phase + 1) % 4
    sets = sets[:longest]
    while len(sets) > _PLAIN_BYTES_MIN and len(sets[-1]) > 1:
        sets = sets[:-1]
    return EncodedForm(sets, phase)
