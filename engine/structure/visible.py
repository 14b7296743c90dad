"""The passes that remove terminal codes, inline markup, typography, and escaped line breaks and tabs from a text."""

from __future__ import annotations

import re
from functools import lru_cache

from gossip.engine.structure.rewriting import Rewrite, Rewritten
from gossip.schemas import lazy

_REFERENCES_KNOWN_MAX = 1024

INVISIBLE = "\u00ad\u200b\u200c\u200d\u200e\u200f\u202a\u202b\u202c\u202d\u202e\u2060\u2066\u2067\u2068\u2069\ufeff"
"""The soft hyphen, characters without width, and the marks of writing direction."""
SPACES = "\u00a0\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a\u202f\u205f\u3000"
_DOUBLE_QUOTES = "\u201c\u201d\u201e\u201f\u00ab\u00bb\u300c\u300d\u300e\u300f\u3010\u3011\uff02"
_SINGLE_QUOTES = "\u2018\u2019\u201a\u201b\u2039\u203a\uff07"
QUOTES = _DOUBLE_QUOTES + _SINGLE_QUOTES
STOPS = "\u3001\u3002\uff01\uff08\uff09\uff0c\uff0e\uff1b\uff1f\u2028\u2029"
"""Punctuation that ends a value although no space follows it, and Unicode's own line breaks."""
SEPARATORS = {"\uff1a": ":", "\uff1d": "="}
_PLAIN = {
    char.encode(): plain.encode()
    for chars, plain in (
        *((INVISIBLE, ""), (SPACES, " "), (_DOUBLE_QUOTES, '"'), (_SINGLE_QUOTES, "'"), (STOPS, "\n")),
        *SEPARATORS.items(),
    )
    for char in chars
}
WINDOWS_1252 = b"\x84\x91\x92\x93\x94\xa0\xab\xad\xbb"
"""Quotes, the no-break space and the soft hyphen. After ASCII, none of these bytes can be UTF-8."""
_REFERRED = frozenset({*_PLAIN, *(bytes((byte,)) for byte in b"\a\t\n\r\x1b \"&'<>")})
"""The characters whose entities and escapes are undone. Those of all others are encodings, not decoration."""

WRITTEN_ESCAPE = (
    rb"(?:\\(?:u001[bB]|x1[bB]|033|e|u\{1[bB]\})|\^\[|#033|#x1[bB]|&#(?:0?27|x1[bB]);|%1[bB]|_x001[bB]_|<ESC>|ESC"
    rb"|\xe2\x90\x9b|\xef\xbf\xbd)"
)
"""The escape character as JSON, source code, `cat -v`, syslog, XML, URLs, Excel and pagers write it."""
WRITTEN_CODE = rb"\[(?:[0-9;:]{0,40}[mK]|\??[0-9;]{1,12}[A-Za-z])"
"""The code after a written escape character. It is narrower than ECMA-48, since `^[[a-z]` is a regular expression."""
BARE_CODE = rb"\[(?:0?[01];)?(?:0?0|0?1|22|[39][0-9]|38;5;[0-9]{1,3})(?:;[0-9]{1,2}){0,2}m"
"""A common colour code that has lost its escape character, as when a log is copied from a browser."""
INLINE_TAGS = rb"(?:span|b|i|u|em|strong|code|tt|kbd|samp|var|mark|font|label|small|ins|del|wbr|a|o:p)"
BLOCK_TAGS = rb"(?:p|div|pre|li|ul|dl|dt|dd|h[1-6]|blockquote)"
_ATTRIBUTES = rb"(?:\s[^<>]{0,1000}+)?/?>"
_BLOCK = BLOCK_TAGS + _ATTRIBUTES
_BLOCKS = rb"<(?:/%s(?:\s{0,80}+</%s){0,8}|%s)(?:\s{0,80}+<%s){0,8}" % ((_BLOCK,) * 4)
"""The tags between two paragraphs, which a browser shows as one line break."""
_BOLD = rb"\*(?<![\w*]\*)\*{1,2}([^\s*](?:\*?[^\n*]){0,1000}?)(?<![\s*])\*{2,3}(?!\*)"
_FRENCH_SPACE = rb"(?: |\xc2\xa0|\xe2\x80\xaf)"


@lru_cache(_REFERENCES_KNOWN_MAX)
def _referred(reference: bytes) -> bytes:
    """Return the character of an entity or an escape if it is decoration, and otherwise the reference itself."""
    from html.entities import html5  # a large table, which most scans do not need

    name = reference.lstrip(b"\\&").decode()
    if reference.startswith(b"&") and not name.startswith("#"):
        char = html5.get(name, "")
    else:
        digits = name.lstrip("#uxX").rstrip(";")
        char = chr(min(int(digits, 10 if name.strip("#;").isdigit() else 16), 0xFFFF))
    plain = char.encode("utf-8", "replace")
    return plain if plain in _REFERRED else reference


def _from_windows_1252(run: bytes) -> bytes:
    return run.decode("cp1252").encode()


def _white_space(escape: bytes) -> bytes:
    return {b"n": b"\n", b"a": b"\n", b"r": b"\r", b"d": b"\r"}.get(escape[-1:].lower(), b"\t")


_REFERENCES = (
    Rewrite((b"&",), lazy.regex(rb"(&(?:#[0-9]{1,7}|#[xX][0-9a-fA-F]{1,6}|[A-Za-z]{2,16});)"), _referred),
    Rewrite((b"\\u", b"\\xa"), lazy.regex(rb"(\\\\{0,3}(?:u[0-9a-fA-F]{4}|xa[0d]))"), _referred),
)
_WRITTEN_SIGNS = (
    *rb"\u001 \x1 \033 \u{1 #033 #27; #027; #x1b #x1B %1b %1B _x001 <ESC>".split(),
    # These are common in ordinary text, so the byte that follows is part of the sign.
    *(escape + after for escape in (b"\\e", b"^[", b"ESC") for after in (b"[", b"]", b"(", b"\\")),
    b"\xe2\x90\x9b",
    b"\xef\xbf\xbd",
)
_WRITTEN = rb"\\{0,3}" + WRITTEN_ESCAPE + rb"(?=" + WRITTEN_CODE + rb"|\]8;|\(B|\\)"
_TERMINAL = (
    Rewrite(_WRITTEN_SIGNS, lazy.regex(rb"(?=[\\^#%_<E\xe2\xef])" + _WRITTEN), b"\x1b"),
    Rewrite((b"\xc2\x9b",), lazy.regex(rb"\xc2\x9b"), b"\x1b["),
    # Moving the cursor separates what stands before the code from what follows it.
    Rewrite((b"\x1b",), lazy.regex(rb"\x1b(?:\[[0-?]{0,64}+[ -/]{0,4}[@I-eg-~]|\(B|[78=>])")),
    Rewrite((b"\x1b",), lazy.regex(rb"\x1b\[[0-9]{0,4}C"), b" "),
    Rewrite((b"\x1b",), lazy.regex(rb"\x1b\[[0-9;]{0,12}[A-Hf]"), b"\n"),
    Rewrite(
        (b"\x1b]",), lazy.regex(rb"\x1b\][^\x07\x1b\n]{0,4096}?(?:\x07|\x1b\\\\?(?![nrt]\b)|\\(?:a|007|x07)|\^G|#007)")
    ),
    Rewrite((b"[",), lazy.regex(BARE_CODE + rb"(?!(?::[0-9a-z]{0,8})?\])(?:\[K)?")),  # not a range of PromQL
)
_MARKUP = (
    Rewrite((b"<\\/",), lazy.regex(rb"<\\/"), b"</"),
    # Neighbouring links and code are separate words, such as a token and the button that copies it.
    Rewrite((b"><",), lazy.regex(rb"</(?:code|a|label)>(?=<[a-z])"), b" "),
    Rewrite((b"<",), lazy.regex(rb"</?" + INLINE_TAGS + _ATTRIBUTES, re.IGNORECASE)),
    Rewrite((b"<",), lazy.regex(rb"<br" + _ATTRIBUTES + rb"(?:\r?\n)?", re.IGNORECASE), b"\n"),
    Rewrite((b"<",), lazy.regex(rb"<(?<=:<)/dt>\s{0,80}<dd" + _ATTRIBUTES, re.IGNORECASE), b" "),
    Rewrite((b"<",), lazy.regex(rb"</dt>\s{0,80}<dd" + _ATTRIBUTES, re.IGNORECASE), b": "),
    Rewrite((b"<",), lazy.regex(_BLOCKS + rb"(?:\r?\n)?", re.IGNORECASE), b"\n"),
    Rewrite((b"**",), lazy.regex(_BOLD), None),
    Rewrite((b":*", b":_"), lazy.regex(rb"([*_])(?<![\w*].)\1?([A-Za-z][\w .-]{0,60}:)\1{1,2}(?=\s)"), None),
)
_TYPOGRAPHY = (
    Rewrite(
        tuple(bytes((byte,)) for byte in WINDOWS_1252),
        lazy.regex(rb"([%s](?<![\x80-\xff].)[%s]{0,2}+(?![\x80-\xff]))" % (WINDOWS_1252, WINDOWS_1252)),
        _from_windows_1252,
    ),
    # French has a space inside each quote.
    Rewrite((b"\xc2\xab",), lazy.regex(rb"\xc2\xab%s(?=(?:(?!\xc2\xab).){1,1000}?\xc2\xbb)" % _FRENCH_SPACE), b'"'),
    Rewrite((b"\xc2\xbb",), lazy.regex(_FRENCH_SPACE + rb"\xc2\xbb(?!\w)"), b'"'),
    Rewrite(tuple(_PLAIN), lazy.regex(b"(%s)" % b"|".join(_PLAIN)), _PLAIN.__getitem__),
)
VISIBLE = (*_REFERENCES, *_TERMINAL, *_MARKUP, *_TYPOGRAPHY)
"""The passes that leave the text that a terminal or a browser shows, with ASCII for its typography."""
WHITE_SPACE = (
    Rewrite((b"\\",), lazy.regex(rb"(\\\\{0,7}[nrt])"), _white_space),
    Rewrite((b"%0", b"%250"), lazy.regex(rb"(%(?:25)?0[9aAdD])"), _white_space),
)
"""The passes that undo escaped line breaks and tabs."""
UNDECORATING = VISIBLE + WHITE_SPACE


def undecorated(text: bytes) -> bytes:
    """Return a text without its decoration."""
    return Rewritten(text, 0).through(UNDECORATING).data
