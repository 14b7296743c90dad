"""The built-in safelist: placeholders and documented examples, which are never secrets under any rule.

Tier one searches the whole match. Tier two must match the entire secret, so that a real secret which contains a
placeholder word is kept. Tier three is UUIDs, which are identifiers.
"""

from __future__ import annotations

from functools import cache

from gossip.engine.matching import Pattern
from gossip.engine.scorer.tokens import WORDS_RATIO, token_ratio
from gossip.engine.validators.codec import base64
from gossip.schemas import lazy

_MATCH = (
    r"(?i)\b(?:insert|enter|paste|put|add|type)[_ -](?:your|the|my)[_ -]",
    r"(?i)\byour[_-](?:[a-z]{2,12}[_-]){0,3}(?:key|token|secret|password|id)(?:[_-]here)?\b",
    r"(?i)\b(?:key|token|secret|password|value)[_-](?:goes[_-])?here\b",
    r"(?i)<(?:your|insert|enter|my|the|replace)[^<>\n]{0,60}>",
    r"(?i)\b(?:change|replace)[_-]?(?:me|this)\b",
    r"(?i)\b(?:fake|mock|dummy|sample)[_-](?:[a-z]{2,12}[_-]){0,2}(?:key|token|secret|password|credentials?)\b",
    r"(?i)\bexample[_-](?:[a-z]{2,12}[_-]){0,2}(?:key|token|secret|password)\b",
    r"(?i)\b(?:not|no)[ _-]?(?:a|my)?[ _-]?real[ _-]",
    r"(?i)://(?:user(?:name)?|login|usr):(?:pass(?:word|wd)?|pwd|secret)@",
    r"(?i)://[^\s/@]{1,200}@(?:[a-z0-9-]{1,60}\.){0,4}example\.(?:com|org|net)\b",
    r"\bxmlns(?::[A-Za-z0-9]{1,40})?=",
    r"(?m)^(?:<{7}|>{7}|={7}|\|{7})(?: |$)",
    r"\*{6,}",
    r"(?i)x{10,}",
    r"\b(?:AKIA|ASIA|AROA|AIDA)[A-Z0-9]{0,12}EXAMPLE",
    r"wJalrXUtnFEMI|bPxRfiCYEXAMPLEKEY",
    # Public constants: the WebSocket GUID of RFC 6455, and the key of Azure's storage emulators.
    r"258EAFA5-E914-47DA-95CA-C5AB0DC85B11|Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq",
    r"(?i)\b(?:ZXhhbXBsZ[QS]|cGxhY2Vob2xkZX[I])",
    r"(?i)\bredacted\b",
)
_SECRET = (
    (
        r"(?i)(?:your|my|insert|enter|put|some|the)[_ .-]?(?:[a-z]{2,12}[_ .-]?){0,4}"
        r"(?:key|token|secret|password|passwd|pwd|pass|id|value|here)(?:[_ .-]?here)?"
    ),
    r"(?i)(?:change|replace|fill|set|update)[_ .-]?(?:me|this|it|in|here)[!.]{0,3}",
    r"(?i)x{4,}|\*{3,}|\.{3,}|_{4,}|-{4,}|#{3,}|\?{3,}|0{6,}",
    r"<[^<>\n]{1,200}>|\[[^\[\]\n]{1,200}\]|\{\{?[^{}\n]{1,200}\}?\}|%[A-Za-z_][A-Za-z0-9_]*%",
    r"\$\{?\{?[A-Za-z_][A-Za-z0-9_.: -]*\}?\}?|\$\([^()\n]{1,200}\)|@\{?[A-Za-z_][A-Za-z0-9_.]*\}",
    r"(?i)null|none|nil|undefined|true|false|empty|todo|tbd|n/a|redacted|removed|hidden|masked|placeholder|changeit",
    r"(?i)(?:process\.env|os\.environ|os\.getenv|system\.getenv|config\.get|env)[.(\[][^\n]{0,200}",
    r"[A-Za-z0-9/+]{0,60}EXAMPLE(?:KEY)?",
    r"(?i)utf-?(?:8|16|32)(?:-?[lb]e)?|(?:us-)?ascii|latin-?1|iso-8859-1|base64|hex|md5|sha-?(?:1|256|384|512)",
)
_ENCODED = (*_SECRET[:2], r"(?i)(?:example.?|password|secret|test|user:pass(?:word)?|aladdin:open ?sesame)")
"""Placeholders after base64 decoding, including the example logins from HTTP documentation."""
_BARE_NAME = lazy.regex(rb"\$([A-Za-z_][A-Za-z0-9_.: -]{15,})")
_NAME_RATIO = 2.2
"""Bytes per token below which a name counts as random. One of 271 variable names is below it. So is random text of 32
characters after a prefix, except for one in 500 (one in ten if it is hexadecimal).
"""
_KEY_ID = lazy.regex(rb"A(?:KIA|SIA|BIA|CCA)[A-Z]{16}")
"""AWS key ids without a digit. Few real ids lack one, and many names begin like `ASIAPACIFIC`."""
_KEY_CHARS_MIN = 6
"""Distinct characters after the prefix. Only one random id in fifty million has fewer."""
_DATA = lazy.regex(rb'\{\s*\\?"[^"\\]+\\?"\s*:|\[\s*[0-9]+\s*,')
"""The start of a key that is written as a JSON object or as a list of its bytes."""
_UUID = lazy.regex(rb"[0-9a-fA-F]{8}-(?:[0-9a-fA-F]{4}-){3}[0-9a-fA-F]{12}")


@cache
def _compiled(patterns: tuple[str, ...], *, whole: bool) -> Pattern:
    joined = "|".join(f"(?:{pattern})" for pattern in patterns)
    return Pattern((rf"\A(?:{joined})\z" if whole else joined).encode("ascii"))


def documented(match: bytes) -> bool:
    """Tier one: whether the whole match, including the text around the secret, is documentation or noise."""
    return _compiled(_MATCH, whole=False).holds(match)


def placeholder(secret: bytes) -> bool:
    """Tier two: whether the entire secret is a placeholder, literally or in base64."""
    if _compiled(_SECRET, whole=True).holds(secret):
        return not (_random_name(secret) or _DATA.match(secret))
    if _KEY_ID.fullmatch(secret) and (len(set(secret[4:])) < _KEY_CHARS_MIN or token_ratio(secret[4:]) >= WORDS_RATIO):
        return True
    text = base64(secret)
    return bool(text and text.isascii() and (_compiled(_ENCODED, whole=True).holds(text) or documented(text)))


def _random_name(secret: bytes) -> bool:
    """Whether an apparent `$variable` is random text rather than words. Some providers' keys begin with a dollar."""
    name = _BARE_NAME.fullmatch(secret)
    return name is not None and token_ratio(name[1]) < _NAME_RATIO


def is_uuid(secret: bytes) -> bool:
    """Tier three: whether the secret is 8-4-4-4-12 hex digits, of any version and case."""
    return _UUID.fullmatch(secret) is not None
