"""Translates the words of the vocabulary in a name, and lists the ways in which those words are written as bytes."""

from __future__ import annotations

import unicodedata
from collections.abc import Iterator
from functools import cache, lru_cache
from html.entities import codepoint2name
from itertools import groupby

from gossip.engine.structure.vocabulary import LANGUAGES, NOUNS, Language
from gossip.schemas import lazy

ESCAPED = "escaped"
r"""Stands in for the name of an encoding: ASCII with `\uXXXX`, as in JSON and Java's properties."""
_ESCAPE = lazy.regex(rb"(?s)\\{1,2}u([0-9a-fA-F]{4})|\\?( )|.")
_ACCENTS = lazy.regex("[\u0300-\u036f]")
_STROKES = str.maketrans("łŁøØđĐðÐ\u0131", "lLoOdDdDi")
"""Letters that Unicode does not decompose, and what people type for them."""
_UNSPACED = "\u0e00"
"""From Thai on, scripts have no spaces between words or, as Korean, attach particles to them."""
_CHANCE_BYTES_MAX = 6
"""So short a word in a legacy encoding can be valid UTF-8 by chance."""
_SEARCHED_BYTES_MIN = 4
"""A shorter ASCII word occurs in most base64, so the rules for English names list it with what must follow it."""
_COMPOUND_CHARS_MIN = 5
"""A shorter word is neither looked for without its accents nor at the end of a compound: `cle` ends `article`."""


def entries(language: Language) -> Iterator[tuple[str, str]]:
    """Yield each word of a language with its English meaning."""
    for entry in language.words.split(";"):
        meaning, _, words = entry.partition(":")
        yield from ((word.strip(), meaning.strip()) for word in words.split(","))


def _unaccented(text: str) -> str:
    return _ACCENTS.sub("", unicodedata.normalize("NFKD", text)).translate(_STROKES)


def _padded(word: str, *gaps: str) -> list[str]:
    """Return a word of two Chinese characters with gaps between them, as forms have it to align their labels."""
    return [gap.join(word) for gap in gaps] if len(word) == 2 and "\u4e00" <= word < "\ua000" else []


def _script(char: str) -> int:
    """Return 0 for a separator, 1 for a letter of a script with spaces, and 2 for any other letter."""
    return (1 + (char >= _UNSPACED)) * (unicodedata.category(char)[0] in "LM")


def _spaced(plain: str) -> str:
    """Return the words of a text in lower case, with a space on both sides of each."""
    parted = "".join(
        f"{a} " if a.islower() and b.isupper() else a for a, b in zip(plain, f"{plain[1:]} ", strict=False)
    )
    return f" {' '.join(''.join(run) for script, run in groupby(parted, _script) if script).casefold()} "


@cache
def _dictionary() -> dict[str, str]:
    """Return the meanings by what is searched in the result of `_spaced`, longest first."""
    meanings = {}
    for language in LANGUAGES.values():
        for word, meaning in entries(language):
            plain = (word if word.isascii() else _unaccented(word)).casefold()
            unspaced = plain[-1] >= _UNSPACED
            start = "" if unspaced or (meaning in NOUNS and len(plain) >= _COMPOUND_CHARS_MIN) else " "
            for form in (plain, plain.replace(" ", ""), *_padded(plain, " ")):
                meanings[start + form.replace("'", " ") + " " * (not unspaced)] = meaning
    return dict(sorted(meanings.items(), key=lambda item: -len(item[0])))


@cache
def _endings(*, only_ascii: bool) -> tuple[str, ...]:
    """Return the last word of each noun."""
    nouns = (word for word, meaning in _dictionary().items() if meaning in NOUNS)
    return tuple({word.split()[-1] for word in nouns if word.isascii() or not only_ascii})


def may_be_translated(words: tuple[str, ...]) -> bool:
    """Whether a name of these ASCII words may have a translation. This is much faster than `translate`."""
    endings = _endings(only_ascii=True)
    return any(word.endswith(endings) for word in words)


def translate(text: str) -> tuple[list[str], str, list[str]] | None:
    """Return the words before the last noun of the vocabulary, its meaning, and the words after it; None without one.

    Words of the vocabulary are replaced by their meanings. Other words stay, in lower case and without accents.
    """
    plain = _unaccented(text)
    if not any(map(plain.casefold().__contains__, _endings(only_ascii=False))):
        return None
    spaced = _spaced(plain)
    for word, meaning in _dictionary().items():
        if word in spaced:
            # Upper case keeps a meaning from being translated again.
            spaced = spaced.replace(word, f" {meaning.upper().replace(' ', '+')} ")
    words = [word.replace("+", " ") for word in spaced.split()]
    at = max((at for at, word in enumerate(words) if word.isupper() and word.lower() in NOUNS), default=None)
    if at is None:
        return None
    words = [word.lower() for word in words]
    return words[:at], words[at], words[at + 1 :]


def is_unspaced(word: str) -> bool:
    """Whether a word is in a script that has no spaces between words."""
    return word >= _UNSPACED


@lru_cache(1024)
def encoding_of(raw: bytes) -> str:
    """Return the encoding in which a name has a word of the vocabulary. Without such a word, return `utf-8`."""
    if b"\\" in raw and raw.isascii():
        return ESCAPED
    if raw.isascii() or (len(raw) > _CHANCE_BYTES_MAX and "\ufffd" not in raw.decode("utf-8", "replace")):
        return "utf-8"
    legacy = dict.fromkeys(name for language in LANGUAGES.values() for name in language.encodings.split())
    return next((name for name in ("utf-8", *legacy) if translate(decode(raw, name))), "utf-8")


def decode(raw: bytes, encoding: str) -> str:
    """Decode text. A byte that is not of the encoding becomes a surrogate."""
    if encoding != ESCAPED:
        return raw.decode(encoding, "surrogateescape")
    return "".join(chr(int(one[1], 16) if one[1] else one[0][-1]) for one in _ESCAPE.finditer(raw))


def byte_offset(raw: bytes, encoding: str, chars: int) -> int:
    """Return the number of bytes that the first `chars` characters of `decode(raw, encoding)` take."""
    if encoding != ESCAPED:
        return len(decode(raw, encoding)[:chars].encode(encoding, "surrogateescape"))
    return [0, *(one.end() for one in _ESCAPE.finditer(raw))][chars]


@cache
def spellings() -> tuple[bytes, ...]:
    """Return every way in which a noun of the vocabulary is written, sorted."""
    found: set[bytes] = set()
    for language in LANGUAGES.values():
        for word, meaning in entries(language):
            for text in _variants(word, turkish="cp1254" in language.encodings) if meaning in NOUNS else ():
                found.update(_encoded(text, language.encodings.split()))
    return tuple(sorted(word for word in found if len(word) >= _SEARCHED_BYTES_MIN or not word.isascii()))


def _variants(word: str, *, turkish: bool) -> set[str]:
    """Return a word in each case and with each joint, with and without its accents."""
    forms = {word, word.replace("'", "\u2019")}
    if len(word) >= _COMPOUND_CHARS_MIN and not is_unspaced(word[-1]):
        forms.add(unicodedata.normalize("NFC", _unaccented(word)))
    joined: set[str] = set()
    for form in forms:
        cases = [(form, " _-"), (form.capitalize(), " _-"), (form.title(), " "), (form.upper(), " _")]
        if turkish:
            cases.append((form.replace("i", "İ").upper(), " _"))
        joined.update(text.replace(" ", joint) for text, joints in cases for joint in joints)
        camel = form.title().replace(" ", "")
        joined |= {form.replace(" ", ""), camel, camel[0].lower() + camel[1:]}
    joined.update(_padded(word, " ", "  ", "\u3000"))
    return joined | {text.replace("Api", "API").replace("api", "API") for text in joined}


def _encoded(text: str, encodings: list[str]) -> Iterator[bytes]:
    yield text.encode()
    yield unicodedata.normalize("NFD", text).encode()
    for digits in ("04x", "04X"):
        yield "".join(char if char.isascii() else f"\\u{ord(char):{digits}}" for char in text).encode()
    if all(char.isascii() or "\xc0" <= char <= "\xff" for char in text):
        yield "".join(char if char.isascii() else f"&{codepoint2name[ord(char)]};" for char in text).encode()
    for encoding in encodings:
        if (raw := text.encode(encoding, "ignore")).decode(encoding) == text:
            yield raw
