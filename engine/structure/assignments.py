"""Readers for a value that follows its name, in settings, code, URLs, headers and prose."""

from __future__ import annotations

import re
from collections.abc import Callable

from gossip.engine.native import in_c
from gossip.engine.structure.entry import Entry, Placed, Span, placed
from gossip.engine.structure.literals import QUOTES, closing, past, unwrapped
from gossip.engine.structure.names import NAME_BYTES, Name, read_name
from gossip.schemas import lazy

_Read = Callable[[bytes, Span, Span], list[Placed]]
BEFORE_BYTES, AFTER_BYTES = 120, 60
"""Bytes of the line on each side that are passed to the scorer."""
_NAME = lazy.regex(rb"(?i:[a-z_-]{2,20} (?=key))?[\w.$/\x80-\xff-]*")
_SETTING = lazy.regex(rb"(?:\xef\xbb\xbf)?[\s#/*;:+-]*(?:<!-- )?(?:(?i:export|env|arg|set) )?(?:[A-Za-z]+ ){0,4}")
"""The text before a name whose value extends to the end of the line."""
_PHRASE = lazy.regex(
    rb"[A-Z]?[a-z\x80-\xff]+\d{0,4}(?P<more>(?: [\w\x80-\xff-]+){1,15})[!?]?(?=\.?[ \t]*(?:\r?\Z| #|\*/|-->|[\"';}]))"
)
_REST = lazy.regex(rb"""[^\s"'`\\]+["'`][^\s"'`\\]*\w\w(?=[ \t]*(?:\r?\Z| #))""")
"""A value that extends to the end of its line and contains a quote, which is then an ordinary character."""
_WORD = lazy.regex(rb"[^\s\"'`\\]*")
_ELEMENT = lazy.regex(rb"(?:[^<\]\r\n]|\](?!\]>))*")
_NEXT = lazy.regex(rb"(?:[;,&|]|&amp;)(?:[A-Z]?[a-z_.-]{2,}[A-Za-z_]*|[A-Z_]{3,})=|</\w|<br|&(?:quot|lt|gt|#\d+);")
"""The start of the next setting or of surrounding markup, which ends an unquoted value."""
_QUERY = lazy.regex(rb"[&#)<>]")
_ENDS = {b"?": _QUERY, b"&": _QUERY, b";": lazy.regex(rb";|&\w+[=;]|</"), b"${": re.compile(rb"\}")}
"""Replaces `_NEXT` according to what precedes the name: in a query, a connection string or a variable's default."""
_ENCLOSING = (b'"', b"'", b";", b"${")
_CLOSERS = {ord(")"): b"(", ord("]"): b"[", ord("}"): b"{"}
_PIECE = lazy.regex(rb"""["'] ?[+.] ?["']([^"'\\]+)""")
_THEN_VALUE = lazy.regex(rb"""["'][\])]? ?(?:[:,]|=>|or|\|\||\?[?:]) ?["']""")
"""The text after a literal that is itself a name, as in `password = getenv("DB_PASSWORD", "...")`."""
_MEMBER = lazy.regex(rb'"(\w+)\\*": ?\\*"([\w+/=-]*)')
_HELD_BYTES_MIN = 20
_BLOCK, _ALONE = lazy.regex(rb"""["']?:\r?\n\s*(?:- )?"""), re.compile(rb"\S*[^\s:,;)]\s*")
"""The line below a name holds either its value alone or the start of a nested block."""
_ADJECTIVE = lazy.regex(rb"[a-z-]{2,}(?:[ai]ble|ed|ing|less|ive|al|ous|ful|ly|[ae]nt|[ao]ry)")
"""A word that describes the password in a sentence, as in `the passphrase is uncrackable`."""
_SHORT_HASH = lazy.regex(rb"[0-9A-F]{4}")
"""The hash that a workbook stores of the password that protects a sheet (ECMA-376, part 4, `sheetProtection`)."""
_ESCAPED_MARK = lazy.regex(rb"%([2-7][0-9A-F])")
_BRACED = lazy.regex(rb"(?<==)\{((?=[^{}]*[0-9])(?=[^{}]*[A-Z])[^\s{}_.\[]{10,})\}")
"""ODBC and JDBC quote a password with braces. The variable of a template rarely has this form."""
_LINE_START = lazy.regex(rb"(?:\xef\xbb\xbf|.*\r)?[\s#+-]*(?:(?i:export|env|arg|set) )?")
_WHOLE = lazy.regex(rb"""(?=\S*?[0-9!#%*?@^~+])(?:[^\s"'`\\]|\\[^\s"'`nr])+(?=[ \t]*(?:\r|\Z)|[ \t]+#)""")
"""A word with a digit or a symbol that fills the rest of its line."""
_NEXT_NAMED = lazy.regex(
    rb"[;,&|](?:amp;)?(?:[A-Z]?[a-z_.-]{3,}[A-Za-z_]*|[A-Z_]{3,}|[Uu]id|db|id)=|</\w+>|<br|&(?:quot|lt|gt);"
)
_SYMBOL = lazy.regex(rb"[^\w.+/=-]")
_RECORD = lazy.regex(rb"(?i)\s\W*(?:value|(?:env)?default)\W*[:=]")


def as_matched(text: bytes, full: Span, value: Span) -> list[Placed]:
    """Return the value exactly as the regex captured it, named by the word in which the match begins."""
    name, glue, before = _named(text, full[0], value[0])
    return [(Entry(name, text[value[0] : value[1]], glue, before, _after(text, value[1])), value)]


def login(text: bytes, full: Span, value: Span) -> list[Placed]:
    """Return the captured value, named `password` because it follows a user name. It is judged without escapes."""
    before = text[max(0, full[0] - BEFORE_BYTES) : value[0]].rpartition(b"\n")[2]
    password = _ESCAPED_MARK.sub(lambda escape: bytes([int(escape[1], 16)]), text[value[0] : value[1]])
    return [(Entry(b"password", password, b"://", before, _after(text, value[1])), value)]


def assignment_in_python(text: bytes, full: Span, value: Span) -> list[Placed]:
    """Return the value that begins at the regex's group, extended to its real end."""
    return assigned(text, value[0], *_named(text, full[0], value[0]))


@in_c
def with_shortcut(in_python: _Read, _read_name: Callable[[bytes], Name], _entry: type[Entry]) -> _Read:
    """Return the fastest form of `assignment_in_python`.

    The C implementation reads the usual cases itself, and leaves any sign of a rarer one to `in_python`. So a new case
    in `assigned` needs such a sign in `native/assignments.c`.
    """
    return in_python


assignment = with_shortcut(assignment_in_python, read_name, Entry)


def assigned(text: bytes, start: int, name: bytes, glue: bytes, before: bytes) -> list[Placed]:
    """Return the value of `name` that begins at `start`. The other arguments are those of `Entry`."""
    meaning = read_name(name)
    if not meaning.kind or before.endswith((b'href="', b'href="#')) or text.startswith(b"::", start - 1):
        return []
    if before.endswith(b";") and meaning.kind == "password" and (braced := _BRACED.match(text, start)):
        start, end = braced.span(1)
    elif start and text[start - 1] in QUOTES:
        end = closing(text, start)
        if text.startswith(b"{", start) and meaning.telling and (held := _held(text, start, end)):
            return [placed(name, text, held)]
        if (then := _THEN_VALUE.match(text, end)) and read_name(text[start:end]).telling:
            name, glue, start, end = text[start:end], then[0], then.end(), closing(text, then.end())
    else:
        end = _bare_end(text, start, glue, before)
        if _BLOCK.fullmatch(glue) and not (meaning.telling and _ALONE.fullmatch(text, start)):
            return []
        if (whole := _setting_end(text, start, name, glue, before)) > end:
            # In source code the last symbols are syntax, so they must not make a variable look random.
            end = start + len(_without_syntax(text[start:whole]))
            if unwrapped(text, (start, end)) == (start, end):
                return [(Entry(name, text[start:end], glue, before, _after(text, end)), (start, whole))]
    span = unwrapped(text, (start, end))
    describes = glue == b" is " and _ADJECTIVE.fullmatch(text, *span)
    if describes or (b"Protection " in before and _SHORT_HASH.fullmatch(text, *span)):
        return []
    if _RECORD.search(glue):
        return [placed(name, text, span)]
    joined = text[span[0] : span[1]]
    while piece := _PIECE.match(text, end):
        joined, end = joined + piece[1], piece.end()
    return [(Entry(name, joined, glue, before, _after(text, end)), span)]


def _named(text: bytes, at: int, value: int) -> tuple[bytes, bytes, bytes]:
    """Return the name around `at`, the text between it and the value, and the text before it on its line."""
    lead = text[max(0, at - BEFORE_BYTES) : at].rpartition(b"\n")[2]
    before = lead.rstrip(NAME_BYTES)
    named = lead[len(before) :] + text[at:value]
    cut = past(_NAME, named, 0)
    return named[:cut], named[cut:], before


def _held(text: bytes, start: int, end: int) -> Span | None:
    """Return the first long member of a JSON object value, or None if any member's own name indicates a secret."""
    members = [(read_name(member[1]), member) for member in _MEMBER.finditer(text, start, end)]
    if any(name.telling for name, _ in members):
        return None
    return next(
        (member.span(2) for name, member in members if not name.against and len(member[2]) >= _HELD_BYTES_MIN), None
    )


def _after(text: bytes, end: int) -> bytes:
    return text[end : end + AFTER_BYTES].partition(b"\n")[0].rstrip(b"\r")


def _bare_end(text: bytes, start: int, glue: bytes, before: bytes) -> int:
    """The end of a value without quotes."""
    if glue.startswith(b">") or glue.endswith((b'">', b"<td>", b"CDATA[")):
        return start + len(text[start : past(_ELEMENT, text, start)].rstrip())
    if glue.endswith(b"&quot;") and (quote := text.find(b"&quot;", start)) >= 0:
        return quote
    opener = b"${" if before.endswith(b"${") else before[-1:]
    alone = _SETTING.fullmatch(before)
    words = _PHRASE.match(text, start) if alone or opener in _ENCLOSING else None
    # `PASSWORD=word command` is a shell command, not a phrase.
    if words and (glue != b"=" or words["more"].count(b" ") > 1):
        return words.end()
    if alone and (rest := _REST.match(text, start)):
        return rest.end()
    end = past(_WORD, text, start)
    following = (_ENDS.get(opener, _NEXT) if len(before) > 1 else _NEXT).search(text, start, end)
    return start + len(_without_syntax(text[start : following.start() if following else end]))


def _setting_end(text: bytes, start: int, name: bytes, glue: bytes, before: bytes) -> int:
    """The end of a value that fills a line of a settings file, where every symbol is a part of it; else 0."""
    found = _WHOLE.match(text, start) if glue.strip(b" \t") in {b"=", b":"} and _LINE_START.fullmatch(before) else None
    if found is None or _NEXT_NAMED.search(found[0]):
        return 0
    # A list item, a statement and a sentence have a mark at their end too.
    syntax = b";" if name.isupper() and glue == b"=" else b";,." if name.istitle() else b";,"
    is_syntax = found[0][-1] in syntax and (name.istitle() or not _SYMBOL.search(found[0][:-1]))
    return 0 if is_syntax else found.end()


def _without_syntax(value: bytes) -> bytes:
    unopened = bytes(closer for closer, bracket in _CLOSERS.items() if bracket not in value)
    return value.rstrip(b",;.|" + unopened)


def as_cut(secret: bytes, reader: str) -> bytes:
    """Return as much of a secret as earlier releases reported. Their baselines and decisions have the hash of that.

    >>> as_cut(b"k3!x@9z", "connection"), as_cut(b"k3!x9z)", "assignment"), as_cut(b"k3!x9z)", "match")
    (b'k3!x', b'k3!x9z', b'k3!x9z)')
    """
    if reader in {"login", "connection"}:
        return secret.partition(b"@")[0]
    return _without_syntax(_NEXT.split(secret.partition(b"\\")[0], 1)[0]) if reader == "assignment" else secret
