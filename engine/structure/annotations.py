"""Reader for the default of a field in a struct tag of Go, in a schema, or in an annotation or attribute above it."""

from __future__ import annotations

from collections.abc import Iterator

from gossip.engine.structure.entry import Placed, Span, placed
from gossip.engine.structure.literals import QUOTES, closing, past
from gossip.engine.structure.names import read_name
from gossip.schemas import lazy

_TAGGED_FIELD = lazy.regex(rb"\b(\w+)[ \t]+[\w.*\[\]]+[ \t]+`[^`]*\Z")
_TYPED_FIELD = lazy.regex(
    rb"""(?i)\b(\w{0,40}(?:password|secret|token|key))["']?"""
    rb"(?:(?:, :|[:( ])[\w ().=?]{0,80},?[ .@\[]default|: annotated\[.*\])\W{2,4}\Z"
)
"""A field of a schema, whose type stands between its name and its default: SQL, Protobuf, Prisma, Zod, Pydantic."""
_OPTION = lazy.regex(rb'[^",\s]*')
"""A default that is one of several options in a tag, as in `env:"TOKEN,default=..."`."""
_STRING = rb""""[^"\n]*+"|'[^'\n]*+'"""
_ARGUMENTS = rb"(?:%s|[^()\"'])*" % _STRING
_ANNOTATED_FIELD = lazy.regex(
    rb"[\"']" + _ARGUMENTS + rb"\)+\]?(?:\s*(?:@[\w.:]++(?:\(" + _ARGUMENTS + rb"\))?|#?\[[^\]\n]*+\]|//[^\n]*+)){0,8}"
    rb"\s*(?:[\w<>\[\]?.()]+[ \t]+){0,5}?\$?(\w+)[?!]?\s*(?:[:;={,)]|\(\))"
)
"""From the quote that closes the default: the rest of its annotation, other annotations, and the field's name."""
_OTHER_NAME = lazy.regex(rb"""["']-{0,2}([\w.-]{3,80})["',]""")


def annotation(text: bytes, _full: Span, value: Span) -> Iterator[Placed]:
    """Yield the default that begins at the regex's group, if its field, or a name on its line, indicates a secret."""
    start = value[0]
    end = closing(text, start) if start and text[start - 1] in QUOTES else past(_OPTION, text, start)
    before, after = text[:start].rpartition(b"\n")[2], text[end:].partition(b"\n")[0]
    field = _TAGGED_FIELD.search(before) or _TYPED_FIELD.search(before) or _ANNOTATED_FIELD.match(text, end)
    for name in (*(field.groups() if field else ()), *_OTHER_NAME.findall(before), *_OTHER_NAME.findall(after)):
        meaning = read_name(name)
        if meaning.kind and meaning.last and not meaning.against:
            yield placed(name, text, (start, end))
        if meaning.kind:
            return
