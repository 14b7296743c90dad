"""Expressions that find decoration where it may hide a secret.

Terminal codes are rare, so all of them are found. Markup, typography and escaped line breaks are everywhere in ordinary
text. They are found only beside a name of a secret, beside a run of characters that looks random, or before the
beginning of a rule's match.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING

from gossip.engine.decode.transforms import Form
from gossip.engine.limits import LINED_BREAKS_MAX, NEAR_BYTES_MAX
from gossip.engine.rules.anchors import beginnings, derive
from gossip.engine.rules.causes import ALWAYS
from gossip.engine.rules.syntax.forms import breaks, render, widths, within
from gossip.engine.rules.syntax.nodes import Alternate, Atom, Concat, Group, Look, Node, concat
from gossip.engine.structure import visible

if TYPE_CHECKING:
    from gossip.engine.rules.model import Rule

_BEGINNING_BYTES = (8, 20)
"""The least and the most bytes of the literal by which the beginning of a secret with several lines is found."""
_BREAKS_MIN = 2
_HEAD_BYTES = (8, 32, 128)
"""The lengths to which the beginning of a rule is cut, until it holds a literal."""
_HEAD_BYTES_MIN, _HEAD_LITERAL_BYTES_MIN = 6, 2
"""A beginning must be this long, or hold a literal of this length. Otherwise it would be found after most escapes."""
_ENDINGS = ((0, b"9,28"), (4, b"5,8"), (9, b"0,4"))
"""The characters before and after the sign of randomness, such that the run has at least ten."""
_LINE_FEED = 1 << 0x0A


def _literal(text: bytes) -> bytes:
    return re.sub(rb"[^A-Za-z0-9]", lambda found: b"\\x%02x" % found[0][0], text)


def _either(*expressions: bytes) -> bytes:
    return b"(?:" + b"|".join(expressions) + b")"


def _characters(chars: Iterable[str]) -> bytes:
    """Return an expression for characters in UTF-8. Vectorscan finds whole literals faster than classes of bytes."""
    return _either(*(_literal(char.encode()) for char in chars))


_SEPARATOR = _characters(visible.SEPARATORS)
_INVISIBLE = (
    *(rb"\xc2\xad", rb"\xe2\x80[\x8b-\x8f\xaa-\xae]", rb"\xe2\x81[\xa0\xa6-\xa9]", rb"\xef\xbb\xbf"),
    rb"&shy;|&zwn?j;|&ZeroWidthSpace;|\\u200[bB]|\\u00[aA][dD]|<wbr|</mark>",
)
_TYPOGRAPHY = (
    *(rb"\xc2\xa0", rb"\xc2\xab", rb"\xc2\xbb", rb"\xe2\x80[\x82-\x8f\x98-\x9f\xa8-\xaf\xb9\xba]"),
    *(rb"\xe3\x80[\x80-\x82\x8c-\x91]", rb"\xef\xbc[\x81\x82\x87-\x89\x8c\x8e\x9a\x9b\x9d\x9f]"),
    rb"&(?:nbsp|ensp|emsp|thinsp|quot|apos|[lrb]dquo|[lr]squo|[lr]aquo|#160|#xa0|#xA0);",
    rb"(?:\\u00[aA]0|\\u20[012][0-9a-fA-F]|\\u300[0-9a-fA-F]|\\xa0)",
)
"""Typography in UTF-8, as entities and as escapes. Each has an expression of its own: with one for all, Vectorscan
finds no literal, and runs an automaton over every byte.
"""
_WINDOWS_1252 = b"[" + _literal(visible.WINDOWS_1252) + b"]"
_TAG_NAME = rb"(?:span|b|i|u|em|strong|code|tt|kbd|samp|var|font|label|B|STRONG|FONT|SPAN|CODE)"
_CLOSING = _either(rb"<\\?/" + _TAG_NAME + b">", rb"\\u003[cC]/" + _TAG_NAME + rb"\\u", b"&lt;/" + _TAG_NAME + b"&gt;")
_BREAKING = rb"<(?:br|BR|/p>|/div>|/pre>|/li>|/d[dt]>)"
_OPENING = b"<" + _TAG_NAME + b"[ >]"
_ESCAPE = rb"\\[nrt]"
_BOLD_END = rb"\*\*(?:[^*]|\z)"
"""Two asterisks, which are not part of a longer row that masks a secret."""
_TOKEN = rb"[A-Za-z0-9_+/=.:~!@#$%^-]"
_RANDOM = rb"(?:[0-9]|[a-z][A-Z][a-z][A-Z]|[A-Z][A-Z][a-z][A-Z])"
"""A sign of randomness: nearly every random value has one, and few words or identifiers do."""
_QUOTED_WORD = _characters("\u201c\u201e\u00ab\u300c") + rb"[!-~]{12,64}" + _characters("\u201d\u201c\u00bb\u300d")
"""A long word in typographic quotes, such as the argument of a command that was copied from a document."""

_ALWAYS = (
    Form(rb"\x1b\[[0-9;:?]{0,40}[A-Za-z]", 43),
    Form(rb"\x1b\]8;", 4),
    Form(rb"\xc2\x9b[0-9;]{0,40}m", 43),
    Form(visible.WRITTEN_ESCAPE + _either(visible.WRITTEN_CODE, rb"\]8;"), 52),
    Form(rb"(?:\[0m|\[1m|\[00m|\[[39][0-79]m|\[0?[01];[39][0-7]m)[!-9;-\\^-~]", 8),
    Form(rb"(?:%0A|%0D|%09|%250A|%0a)[^\s\"d]", 6),
    Form(rb"&#(?:0?9|0?1[03]|x0?[9aAdD]);", 6),
    Form(_QUOTED_WORD, 72),
    *(Form(rb"[!-~]" + _either(invisible), 17) for invisible in _INVISIBLE),
)


def _beside_values() -> Iterator[Form]:
    """Yield the expressions for decoration directly before or after a run of characters that looks random."""
    ending = _either(*(b"%s%s%s{%s}" % (_TOKEN * n, _RANDOM, _TOKEN, more) for n, more in _ENDINGS))
    tag = rb"[\"';,]?" + _either(_CLOSING, _BREAKING, _OPENING)
    for after in (tag, *_TYPOGRAPHY, rb"\\\\?[nrt]", _BOLD_END):
        yield Form(ending + after, 64)
    beginning = rb"[ :=\"']{0,4}" + _TOKEN + b"{0,16}" + _either(_RANDOM + _TOKEN + b"{11}", _TOKEN + b"{11}" + _RANDOM)
    separators = (rb"(?::\*\*|=\*\*|\*\*:)", rb"[:=] ?(?:\\\\?[nrt]){1,3}", rb"(?: \x93|:\x93|=\x93)")
    for before in (_either(_CLOSING, *_TYPOGRAPHY[-2:]), _either(*_TYPOGRAPHY[:-2]), *separators):
        yield Form(before + beginning, 64)


def _after_names(names: Sequence[bytes]) -> Iterator[Form]:
    """Yield the expressions for decoration between one of these names and its value, or at the end of the value."""
    name = _either(*names) + rb"[\w.-]*[\"']? ?"
    mark = _either(_CLOSING, *_TYPOGRAPHY, _WINDOWS_1252, rb"\*\*")
    ending = _either(_CLOSING, *_TYPOGRAPHY, _WINDOWS_1252, _BOLD_END)
    between = mark + rb"(?:<[^<>\n]*>|&#?\w+;|[ *\"'\x80-\xff])*" + _either(rb"[:=]", _SEPARATOR)
    opening = _either(_OPENING, _BREAKING, rb"[*_] ", rb"\*\*[^*]", rb"\\+[nrt](?:\\+[nrt]| )*[^\s\"'\\%]")
    value = rb"(?:[:=]|is:?) *[\"']?" + _either(opening, rb"(?:[!#-;=?-~]*[!#-)+-;=?-~])?" + ending)
    yield Form(name + _either(_SEPARATOR, between, value, b"</dt>", rb"\\+t[^\s\"']"), NEAR_BYTES_MAX)


def _names(rules: Iterable[Rule]) -> list[bytes]:
    """Return expressions for the words with which the scored rules of assignments find the name of a secret."""
    words = {word.lower() for rule in rules if rule.scorer and rule.reader == "assignment" for word in rule.keywords}
    ascii_names = [b"(?i:%s)" % _literal(word.encode()) for word in sorted(words) if word.isascii()]
    others = {form for word in words if not word.isascii() for form in (word, word.upper(), word.capitalize())}
    return ascii_names + [_literal(word.encode()) for word in sorted(others)]


def _after_boundary(node: Node) -> Node | None:
    """Return what a pattern matches after the boundary that it begins with, or None if an escaped line break does not
    hide that boundary.
    """
    if isinstance(node, Group):
        return _after_boundary(node.item)
    if isinstance(node, Look):
        return None if node.kind == "not_word" else Concat(())
    if isinstance(node, Atom):
        return Concat(()) if node.mask & _LINE_FEED and not node.mask >> ord("n") & 1 else None
    if isinstance(node, Concat) and node.items:
        first = _after_boundary(node.items[0])
        return None if first is None else concat((first, *node.items[1:]))
    if isinstance(node, Alternate) and not any(render(item, "vectorscan") == r"\x5c[nrt]" for item in node.items):
        rests = tuple(dict.fromkeys(rest for item in node.items if (rest := _after_boundary(item)) is not None))
        return Alternate(rests) if len(rests) > 1 else next(iter(rests), None)
    return None


def _after_escape(node: Node) -> Iterator[Form]:
    """Yield the expression for an escaped line break or tab before a match, if the escape's letter would hide it."""
    rest = _after_boundary(node)
    if rest is None:
        return
    head = next(filter(derive, (within(rest, size) for size in _HEAD_BYTES)), None) or within(rest, _HEAD_BYTES[1])
    (least, most), count = widths(head), breaks(head)
    is_rare = least >= _HEAD_BYTES_MIN or derive(head, least=_HEAD_LITERAL_BYTES_MIN) is not None
    if is_rare and most is not None and count is not None and count <= LINED_BREAKS_MAX:
        yield Form(_ESCAPE + _either(render(head, "vectorscan").encode()), most + 2, breaks=count)


def decoration_forms(rules: Sequence[tuple[int, Rule, Node]]) -> Iterator[tuple[Form, set[int]]]:
    """Yield the expressions for decoration within lines, each with its causes."""
    yield from ((form, {ALWAYS}) for form in (*_ALWAYS, *_beside_values()))
    if names := _names(rule for _, rule, _ in rules):
        causes = {number for number, rule, _ in rules if _names((rule,))}
        yield from ((form, causes) for form in _after_names(names))
        # Short names count only at the start of a word. Most names are found after an escape's letter as they are.
        yield Form(_ESCAPE + _either(*names) + rb" ?[:=]", NEAR_BYTES_MAX), causes
    for number, rule, node in rules:
        if rule.reader != "assignment":
            yield from ((form, {number}) for form in _after_escape(node))


def prefix_forms(rules: Sequence[tuple[int, Rule, Node]]) -> Iterator[tuple[Form, set[int]]]:
    """Yield the literals with which matches of several lines begin, each with its causes."""
    least, most = _BEGINNING_BYTES
    for number, rule, node in rules:
        count = breaks(node)
        if not rule.by_name and (count is None or count >= _BREAKS_MIN):
            found = beginnings(node)
            literals = {re.split(rb"[\r\n]", literal[:most])[0] for literal in found.literals}
            # A single word, such as the `machine` of a .netrc file, is too common in prose.
            if not any(len(literal) < least or literal.strip().isalpha() for literal in literals):
                for literal in sorted(literals):
                    yield Form(b"(?%s:%s)" % (b"i" * found.caseless, _literal(literal)), len(literal)), {number}
