"""The features of the model, called facts: strings that are either present or absent for an entry.

Facts do not depend on files or repositories. They come in two stages: first the outline of the value and name, which is
cheap and decides most entries, then the details of the value and its line. A change here must also be made in
`native/values.c` or `native/facts.c`.
"""

from __future__ import annotations

import binascii
from itertools import pairwise
from operator import sub
from typing import NamedTuple

from gossip.engine.entropy import shannon_bits
from gossip.engine.scorer.logins import is_login, login_facts
from gossip.engine.scorer.words import UNSEEN, Lexicon
from gossip.engine.structure.entry import Entry
from gossip.engine.structure.names import WORD, read_name
from gossip.schemas import lazy

_VALUE_CHARS_MAX = 80
"""Only this many leading characters of a value are judged."""
_GRAMS_CHARS_MAX = 24
_LETTERS = lazy.regex(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+")
_DIGITS = lazy.regex(r"[0-9]+")
_PLAIN = lazy.regex(r"[a-zA-Z0-9]+")
_BLANKS = lazy.regex(r"\s+")
_HEX = lazy.regex(r"(?:0x)?[0-9a-fA-F]{8,}")
_UUID = lazy.regex(r"[0-9a-fA-F]{8}-(?:[0-9a-fA-F]{4}-){3}[0-9a-fA-F]{12}")
_BASE58 = lazy.regex(r"[1-9A-HJ-NP-Za-km-z]{43,44}|[13T][1-9A-HJ-NP-Za-km-z]{33}")
_BASE64 = lazy.regex(rb"[A-Za-z0-9+/]{6,}={0,2}")
_PRINTABLE = lazy.regex(rb"(?:[\w.@-]*:(?=.))?([ -~\s]*[!-~])\s*")
"""Printable text decoded from base64. For `user:password`, the group is the password."""
_PREFIXED = lazy.regex(r"((?:[a-z]{2,16}[_.-]){1,4}|(?:[A-Z]{2,16}[_-]){1,4})([A-Za-z0-9+/=]{16}.*|[0-9a-f-]{36})")
_KINDS = bytes(
    97 if 97 <= c <= 122 else 65 if 65 <= c <= 90 else 48 if 48 <= c <= 57 else min(128, c) for c in range(256)
)
_REPEATED = lazy.regex(r"(.)(?=\1)")
_LEET = str.maketrans("013457@$", "oieastas")
SAMPLE_WORDS = frozenset(
    """bad bar baz blah change changed changeme demo dummy empty enter example expired fake fixture
    foo foobar goes here incorrect insecure insert invalid mock mocked my new old other placeholder
    random replace sample some stub test testing tests unused valid value wrong xxx your""".split()
)
"""Words that mark a value as made up."""
SENTENCE_WORDS = frozenset(
    """a all an and another are be but can cant did do dont ever for from have he how i if in is it never no not of on
    or our she that the there they this to was we what when who why will with you""".split()
)
"""Function words that mark a sentence. With spaces it is a description; without, it is a chosen passphrase."""
_CAPITALISED = lazy.regex(r"[A-Z][a-z]+(?: [a-z]+)+")
_TERM = lazy.regex(r"base(?:32|64)|sha-?(?:1|2|384|512)|utf-?8|oauth2|25519|aes-?[12]|x509|pbkdf2|argon2|md5|[hre]s256")
_STOCK = lazy.regex(r"pass|pwd|secret|token|credential|qwert|asdf|letmein|hunter2|key\b|apikey")
_COUNTING = lazy.regex(r"123|234|456|789|321|000|111")
_GLUES = ((b"://", "url"), (b"==", "=="), (b"=", "="), (b":", "="), (b">", "="), (b"(", "("), (b",", ","))
"""Separators between name and value, each with the kind of assignment it indicates. The first one present counts."""
_COMMENT = lazy.regex(r"\s*(?:#|//|\*|--|<!--|;|%)")
_SCHEMES = frozenset((b"basic", b"bearer", b"ntlm"))


class Outline(NamedTuple):
    """The coarse properties of a value, which are weighed in combination with its name."""

    make: str
    """`random`, `mixed` or `words`, by the share of its letters that form words; or a format, such as `hex`."""
    charset: str
    size: int
    wording: str
    """For a value with words: the number of words and of unusual words."""
    style: str
    """For a value with words: its letter case, digits and punctuation."""
    stock: str
    """`s` for a sample word, `t` for a technical term, `p` for a word like `password`, `l` for that in leetspeak."""


class Value(NamedTuple):
    """An analysed value."""

    text: str
    """The text that is judged: decoded, without its prefix, and truncated."""
    pieces: list[str]
    words: list[str]
    outline: Outline
    facts: list[str]


def facts_of(entry: Entry, lexicon: Lexicon) -> tuple[list[str], list[str]]:
    """Return the distinct facts of an entry, as one sorted list per stage."""
    value = read_value(entry.value, lexicon)
    login = login_facts(entry, value.outline.make) if is_login(entry) else set()
    return (
        sorted({*value.facts, *name_facts(entry.name, entry.glue, value.outline)}),
        sorted(detail_facts(value, lexicon) | line_facts(entry, value) | login),
    )


def read_value(raw: bytes, lexicon: Lexicon) -> Value:
    """Analyse a value. Base64 is judged by its decoded text, and a prefixed token by the part after its prefix."""
    plain = _decoded(raw)
    text = (plain or raw)[:_VALUE_CHARS_MAX].decode("latin-1")
    facts = []
    prefixed = _PREFIXED.fullmatch(text)
    if prefixed and _spelled(prefixed[2], lexicon)[2] < 0.6:
        text = prefixed[2]
        facts.append("prefix" if SAMPLE_WORDS.isdisjoint(_LETTERS.findall(prefixed[1].lower())) else "prefix:sample")
    pieces, words, share = _spelled(text, lexicon)
    there = set(text.encode("latin-1").translate(_KINDS).decode("latin-1"))
    charset = "".join(kind for kind in "aA0" if kind in there) + _marks(there)
    length = len(text)
    size = length if length < 9 else 9 if length < 12 else 12 if length < 16 else 16 if length < 24 else 24
    make = _make(text, share) if pieces else "digits"
    lowered = text.lower()
    stock = "p" if _STOCK.search(lowered) else "l" if _STOCK.search(lowered.translate(_LEET)) else ""
    if make == "random" and length > _GRAMS_CHARS_MAX:
        stock = ""  # a long random value contains such words by chance
    wording = style = ""
    if make in {"words", "mixed"}:
        wording, style = f"{min(len(words), 5)}/{min(lexicon.unusual(words), 3)}", charset + _digits(text)
        joining = len(SENTENCE_WORDS.intersection(words))
        if " " in text and (joining or _CAPITALISED.fullmatch(text)):
            wording = "prose"
        elif joining > 1 and len(words) > 3 and SAMPLE_WORDS.isdisjoint(words):
            wording = "sentence"
        stock = "s" if not SAMPLE_WORDS.isdisjoint(words) else "t" if _TERM.search(lowered) else stock
        facts += [f"v:{word}" for word in set(words)]
    if plain:
        facts.append(f"encoded:{make}")
    facts.append(f"share:{int(share * 10)}:{min(size, 9)}")
    return Value(text, pieces, words, Outline(make, charset, size, wording, style, stock), facts)


def _decoded(raw: bytes) -> bytes:
    if len(raw) % 4 or not _BASE64.fullmatch(raw):
        return b""
    text = _PRINTABLE.fullmatch(binascii.a2b_base64(raw))
    return text[1] if text else b""


def _spelled(text: str, lexicon: Lexicon) -> tuple[list[str], list[str], float]:
    """Return the letter runs of a text, the words in them, and the share of letters that belong to words."""
    pieces = [piece.lower() for piece in _LETTERS.findall(text)]
    words = [word for piece in pieces for word in lexicon.words(piece)]
    return pieces, words, sum(map(len, words)) / (sum(map(len, pieces)) or 1)


def _marks(kinds: set[str]) -> str:
    marks = kinds - set("aA0")
    if not marks:
        return ""
    if "\x80" in marks:
        return "é"
    if " " in marks:
        return " " if len(marks) == 1 else " !"
    if marks <= set("-_."):
        return max(marks)
    return "+" if marks <= set("+/=-_.:") else "!"


def _make(text: str, share: float) -> str:
    for make, form in (("hex", _HEX), ("uuid", _UUID)):
        if form.fullmatch(text):
            return make
    return "words" if share > 0.85 else "mixed" if share > 0.45 else "base58" if _BASE58.fullmatch(text) else "random"


def _digits(text: str) -> str:
    longest = max(_DIGITS.findall(text), key=len, default="")
    return "c" if _COUNTING.search(longest) else str(min(len(longest), 2))


def detail_facts(value: Value, lexicon: Lexicon) -> set[str]:
    """Return the second-stage facts of a value, which are slower to compute."""
    text, (make, charset, size, *_) = value.text, value.outline
    raw = text.encode("latin-1")
    kinds = raw.translate(_KINDS).decode("latin-1")
    surprises = lexicon.surprises(value.pieces)
    reads = min(sum(surprises) // len(surprises) // 8, 16) if surprises else -1
    steps = list(map(sub, raw[1:40], raw))
    strides = list(map(sub, raw[2:40], raw))
    shape = _REPEATED.sub("", kinds)
    bits = shannon_bits(raw)
    found = {
        *(f"r:{least}" for least in range(3, min(reads, 12) + 1)),
        f"mr:{make}:{reads}",
        f"cr:{charset}:{reads // 2}",
        f"ru:{min(surprises.count(UNSEEN), 4)}:{size}",
        f"up:{min(10 * max(steps.count(1), strides.count(1)) // (len(steps) + 4), 5)}",
        f"eq:{min(10 * steps.count(0) // (len(steps) + 4), 4)}",
        f"t:{make}:{min(len(shape), 10)}",
        f"e:{make}:{size}:{int(bits * 2)}",
        f"^{kinds[0]}",
        f"${kinds[-1]}",
        *(f"m:{make}:{mark}" for mark in set(kinds) - set("aA0")),
    }
    if make == "digits":
        found.add(f"digits:{_digits(text)}:{text.endswith('00'):d}")
    if make == "hex":
        found.add(f"hex:{len(text) if len(text) % 8 == 0 else 0}")
    if len(shape) < 9:
        # The character 4-grams of a long random value would only add noise.
        framed = f"^{text[:_GRAMS_CHARS_MAX].lower()}$"
        found.add(f"sh:{shape}")
        found.update(f"~{framed[at : at + 4]}" for at in range(len(framed) - 3) if make != "words")
    return found


def name_facts(name: bytes, glue: bytes, outline: Outline) -> set[str]:
    """Return the facts about a name, the separator after it, and the outline of its value."""
    make, charset, size, wording, style, stock = outline
    words, told, last, _ = read_name(name)
    given = next((kind for mark, kind in _GLUES if mark in glue), " " if glue else "=")
    kind = f"{told}{'' if last else '+'}"
    if given == "url":
        words = ()
    elif name.lower() in _SCHEMES or glue.strip(b":=\"'`\\ \t\n>(,+").lower() in _SCHEMES:
        kind, words, given = "token", (), "scheme"
    given += "q" if not glue or glue.endswith((b'"', b"'", b"`")) else ""
    found = {
        f"k:{kind}",
        f"make:{make}",
        f"c:{make}:{charset}",
        f"s:{make}:{size}",
        f"cs:{make}:{charset}:{size}",
        f"km:{kind}:{make}",
        f"ks:{kind}:{make}:{size}",
        f"kc:{kind}:{make}:{charset}",
        f"gk:{given}",
        f"gm:{given}:{make}:{size >= 16:d}",
        *(f"w:{word}" for word in words),
        *(f"w:{left} {right}" for left, right in pairwise(words)),
        *(f"wm:{word}:{make}" for word in words[-1:]),
    }
    if wording:
        found |= {f"words:{wording}", f"kw:{kind}:{wording}", f"ky:{kind}:{style}", f"wy:{wording}:{style}"}
    if stock:
        found |= {f"stock:{stock}", f"sy:{stock}:{style}", *(f"sw:{stock}:{word[-5:]}" for word in words[-2:-1])}
    if glue:
        found.add(f"g:{_PLAIN.sub('w', _BLANKS.sub(' ', glue.decode('latin-1')))[:14]}")
    return found


def line_facts(entry: Entry, value: Value) -> set[str]:
    """The facts about the rest of the line, and about value and name together."""
    before, after = entry.before.decode("latin-1"), entry.after.decode("latin-1")
    found = {f"a:{_PLAIN.sub('w', after[:3])}", f"b:{before.rstrip()[-1:]}"}
    if value.outline.wording and not set(read_name(entry.name).words).isdisjoint(value.words):
        found.add("named")
    if value.text in before or value.text in after:
        found.add("again")
    if _COMMENT.match(before):
        found.add("comment")
    line = [word.lower() for word in WORD.findall(before)[-6:]]
    found.update(f"l:{word}" for word in line)
    found.update(f"p:{word}" for word in line[-1:])
    found.update(f"f:{word.lower()}" for word in WORD.findall(after)[:4])
    return found
