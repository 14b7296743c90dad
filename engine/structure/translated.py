"""The reader for a name in a language other than English: in an assignment, a sentence, a record or a declaration.

The match is only the word. The text around it is decoded in the encoding of that word, so one pattern serves them all.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from gossip.engine.structure.assignments import BEFORE_BYTES, assigned
from gossip.engine.structure.entry import Placed, Span
from gossip.engine.structure.names import read_name
from gossip.engine.structure.records import declared, record
from gossip.schemas import lazy

_NAME_BYTES_MAX = 300
"""Bytes from the word on in which its value must begin. An escaped letter takes six."""
_LETTER = r"[\w.$\-\u0300-\u036f\u0900-\u097f\u0e00-\u0e7f\u3099\u309a\udc80-\udcff]"
"""A character of a name, with combining marks and bytes that could not be decoded."""
_LEAD = lazy.regex(rf"({_LETTER}*)(?: {_LETTER}+){{0,3}}")
"""Matched against reversed text: the rest of the word, and the words before it."""
_NAME = rf"{_LETTER}+?(?:(?:\\? |['\u2019]){_LETTER}+?){{0,6}}?"
_REMARK = r"(?: ?[(\uff08][^()\uff08\uff09\n]{1,30}[)\uff09])?"
_QUOTE = r"""\\*["'`]"""
_LITERAL = rf"""(?:[\w.:]{{1,24}}\(|<<|[bruLfN@$]{{1,2}})?(?:""|\'\'|"(?=\\"))?{_QUOTE}"""
_OPEN = rf"(?:{_LITERAL}|&quot;|\*\*|[\u300c\u300e\u201c\u201e\u2018\u00ab]\s?)"
_CLOSE = rf"(?:{_QUOTE})?(?:\[\d*\]|[\])}}\u3011\u300d])?"
_SEPARATOR = (
    # Settings, code and labels, with a type or in bold
    rf"""{_CLOSE}\**(?:: ?[\w.]+(?= ?= ?["']))?[^\S\n]*(?:=>|[:?]=|:-|={{1,3}}|<-|\\?:|[\uff1a\uff1d])(?:\*\*| &\w+)?"""
    rf"(?:(?: +[|>][-+]?)?\r?\n(?=[ \t]*\S+[ \t]*(?:[\r\n]|\Z)))?[^\S\n]*{_OPEN}?"
    # An argument, a default, or the attribute beside a name
    rf"|{_CLOSE}(?:, ?| (?:or|\|\||\?[?:]|\| default) ?|[ \t]+(?:value=|envDefault:)?|\r?\n +- |\.\w+)?"
    rf"(?:[({{](?:\|_\| )?)?{_LITERAL}(?<=\W\W)"
    # The content of an element, and the text after a label in brackets
    r"""|(?: [\w:]+="[^"\n]*")*>(?:<!\[CDATA\[|\r?\n[ \t]*)?|[\u3011\u300d] ?"""
)
_IS = "adalah|er|es|est|este|is|ist|je|lautet|là|on|to|är|è|é|είναι|це|это|[-\u2013\u2014]"
_IS_UNSPACED = "就?是|(?:设置|改)?为|為|は|는|은"
_SENTENCE = rf"(?: (?:{_IS})(?: ?:)? | ?(?:{_IS_UNSPACED})[:\uff1a\u3001]? ?){_OPEN}?"
_VALUE_START = r"(?=[!#-&(-;=-_a-~][!-~]{3})"
_ASSIGNMENT = lazy.regex(rf"(?P<name>{_NAME}){_REMARK}(?P<glue>(?P<sentence>{_SENTENCE})|{_SEPARATOR}){_VALUE_START}")
_OPTION = lazy.regex(rf"(?P<name>{_LETTER}+)(?P<glue>[^\S\n]+{_OPEN}?|\r?\n +- )(?=[!-~]*[0-9]){_VALUE_START}")
"""A value after nothing but space, which must have a digit to be told from the next word of a sentence."""
_DECLARATION = lazy.regex(rf"(?P<name>{_NAME})(?=[\"']?(?:[ \t]*[:=]?[ \t]*\{{|[:\]]\r?\n|>\s*<|[\"'],|(?:: \w+)? = ))")
_NAME_FIELD = lazy.regex(
    rb"""(?i)(?:name|key|variable|\bid)\\*["']?(?:[ \t]*(?:=>|[:=>])[ \t]*| )\\*["']?[^"'<>=\n]*\Z"""
)
_UNSPACED = lazy.regex(r"[\u2010-\u2027\u00bb\u0e00-\u0e7f\u1100-\u11ff\u3000-\ud7ff\uff00-\uffef]|\s")
"""The characters that end an unquoted value: typographic marks, and the scripts of East Asia."""
_WORDS = lazy.regex(rb"(?:[A-Z]?[a-z]+|[A-Z]+)(?:[-_./'](?:[A-Z]?[a-z]+|[A-Z]+))*[:?!.*]*|(?:[A-Z]?[a-z]{2,}){1,6}")
"""Values that are translations of the name rather than secrets."""
_KEY = lazy.regex(rb"[\w+/=.:-]{14,}")
"""The form that a value must have if its name says only `key`."""


def translated(text: bytes, full: Span, word: Span) -> Iterator[Placed]:
    """Yield the value of the name that contains the matched word."""
    for entry, span in _entries(text, word if word[0] < word[1] else full):
        # Text in another language is most often a label with its translation.
        if (
            b" " in entry.value
            or _WORDS.fullmatch(entry.value)
            or (not entry.value.isascii() and _is_text(entry.value))
        ):
            continue
        if read_name(entry.name).kind != "any key" or _KEY.fullmatch(entry.value):
            yield entry, span


def _is_text(value: bytes) -> bool:
    return not any(map(value.count, b"0123456789")) or 2 * sum(byte > 127 for byte in value) > len(value)


def _entries(text: bytes, word: Span) -> Iterator[Placed]:
    from gossip.engine.structure.languages import ESCAPED, byte_offset, decode, encoding_of  # few scans need it

    at, encoding = word[0], encoding_of(text[word[0] : word[1]])
    line = text[max(0, at - BEFORE_BYTES) : at].rpartition(b"\n")[2]
    raw = text[at : at + _NAME_BYTES_MAX]
    if b"\\u" in raw and raw.isascii():
        encoding = ESCAPED
    elif encoding == "utf-8" and "\ufffd" in raw.decode(encoding, "replace")[:-1] and text[at : word[1]].isascii():
        encoding = "cp1252"  # it has the same quotes and spaces as the other code pages of Windows
    lead, rest = decode(line, encoding), decode(raw, encoding)
    if found := _ASSIGNMENT.match(rest) or _OPTION.match(rest):
        name, before = _name(lead, found["name"])
        start = at + byte_offset(raw, encoding, found.end())
        end = text.find(b"\n", start)
        own = text if end < 0 else text[:end]
        if stop := _UNSPACED.search(rest, found.end()):
            quoted = found["glue"].endswith(("'", '"', "`"))
            own = own if quoted or stop[0].isascii() else own[: at + byte_offset(raw, encoding, stop.start())]
        if found["glue"].endswith("**"):
            own = own[:start] + own[start:].partition(b"**")[0]
        yield from assigned(own, start, name, _glue(found), before)
    if field := _NAME_FIELD.search(line):
        start = at - len(line) + field.start()
        yield from record(text, (start, word[1]), word)
    if found := _DECLARATION.match(rest):
        name, _ = _name(lead, found["name"])
        yield from declared(text, name, at, at + byte_offset(raw, encoding, found.end()))


def _name(lead: str, rest: str) -> tuple[bytes, bytes]:
    """Return the name that ends with `rest`, and the line before it, in UTF-8.

    Earlier words belong to it only if they change its meaning, as in `public key`.
    """
    found = _LEAD.match(lead[::-1])
    assert found is not None, "it matches nothing, too"
    short, long = (
        ((lead[cut:] + rest).encode("utf-8", "replace"), lead[:cut].encode("utf-8", "replace"))
        for cut in (len(lead) - found.end(1), len(lead) - found.end())
    )
    return short if read_name(short[0])[1:] == read_name(long[0])[1:] else long


def _glue(found: re.Match[str]) -> bytes:
    """Return the text between name and value as it would be in English, which is what the scorer has learnt."""
    glue = found["glue"]
    quote = glue[-1] if glue.endswith(("'", '"', "`")) else ""
    if found.groupdict().get("sentence"):
        return f" is {quote}".encode()
    if glue.isascii():
        return glue.encode()
    return f": {quote}".encode() if quote else b""
