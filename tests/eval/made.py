"""Files to learn from that a program makes: the shared forms, with other words than theirs and more kinds of values."""

from __future__ import annotations

import re
import string
from pathlib import Path
from random import Random
from typing import Any

from tests.eval.lexicon import english, rare_english, translations
from tests.eval.logins import write_logins

SEEDS = range(101, 107)
"""Not those that figures are given for."""
_RARE_EVERY = 6
"""People also choose words that no list has: about one in six of those drawn here."""
_MARKS = "!#$%*?@_-."
_TRADE = "admin guest backup office open root prod owner server secret mail shop login master super DB API IT".split()
_SUBJECTS = ("this is", "you cant", "we are", "i do not", "there is no", "what a", "it was", "never", "do not", "is it")
_JOINS = "the a to of in for and is our not another".split()
_TERMS = "Base64 Sha256 Utf8 OAuth2 Ed25519 Aes256 X509 Pbkdf2 Argon2 Md5 HS256".split()
_SAMPLES = "test my fake dummy wrong invalid sample example mock your new old some valid demo".split()
_STOCK = "password pass pwd secret token key".split()
_NAMES = (
    "password",
    "pass",
    "secret",
    "user password",
    "proxy password",
    "db owner password",
    "bot secret",
    "app secret",
    "shared secret",
)
_KEYS = ("token", "market token", "upload key", "sign key", "cookie key", "app key")
_BASE58 = "".join(sorted(set(string.ascii_letters + string.digits) - set("0OIl")))
_COINS = ("token", "input token", "output token", "base token", "token out", "token account", "pool key", "usdc token")


def chosen(rng: Random, words: list[str], name: str) -> str:
    """A password that somebody thought of, to meet a policy. Some say what they are for."""
    drawn = [rng.choice(_TRADE if rng.random() < 0.35 else words) for _ in range(rng.choice((1, 2, 2, 3, 3)))]
    parts = [word if word.isupper() and len(drawn) > 1 else word.title() for word in drawn]
    if rng.random() < 0.2:
        parts[-1] = parts[-1].lower() if rng.random() < 0.5 else parts[-1].replace("o", "0").replace("e", "3")
    elif rng.random() < 0.15:
        parts = [parts[0].upper(), *map(str.lower, parts[1:])]
    marks = rng.choices(_MARKS, k=rng.choice((1, 2) if len(parts) == 1 else (0, 1, 1, 2)))
    for extra in (str(rng.choice((rng.randint(2, 9), rng.randint(10, 99), rng.randint(1960, 2030)))), *marks):
        parts.insert(rng.choice((len(parts), rng.randint(1, len(parts)))), extra)
    ends = (rng.choice("-_") + rng.choice(name.split()), "".join(rng.choices(string.ascii_lowercase, k=2)), *[""] * 8)
    return "".join(parts).rstrip(".") + rng.choice(ends)


def numbered(rng: Random, words: list[str]) -> str:
    """A word in lower case with a number or a year."""
    number = rng.randint(*rng.choice(((3, 9), (10, 99), (10, 99), (10, 99), (100, 9999), (1960, 2030))))
    return rng.choice(words) + rng.choice(("", "", "", "", "@", "#")) + str(number) + rng.choice(("", "", "", "!"))


def blocks(rng: Random, _name: str) -> str:
    """A password as managers suggest them, to be typed."""
    alphabet, size = rng.choice((_BASE58, string.ascii_lowercase + string.digits)), rng.randint(4, 6)
    return "-".join("".join(rng.choices(alphabet, k=size)) for _ in range(rng.randint(3, 5)))


def sentence(rng: Random, words: list[str]) -> str:
    """A sentence, written as one word."""
    nouns = [rng.choice(_TRADE if rng.random() < 0.2 else words).lower() for _ in range(3)]
    parts = f"{rng.choice(_SUBJECTS)} {nouns[0]} {rng.choice(_JOINS)} {' '.join(nouns[1 : rng.randint(2, 3)])}".split()
    titled = "".join(map(str.title, parts))
    return rng.choice((titled, titled, parts[0] + titled[len(parts[0]) :], "".join(parts))) + rng.choice(
        ("", "", "!", "?")
    )


def phrase(rng: Random, words: list[str]) -> str:
    """A pass phrase, as generators draw them."""
    parts = [
        word.title() if titled else word
        for titled in [rng.random() < 0.4]
        for word in rng.sample(words, rng.randint(4, 7))
    ]
    parts[rng.randrange(len(parts))] += rng.choice(("", "", str(rng.randint(2, 99))))
    return rng.choice("  ---_").join(parts)


def description(rng: Random, words: list[str], name: str) -> str:
    """What a manual says in the place of the value."""
    text = f"{rng.choice(('the ', 'a ', ''))}{rng.choice((name, rng.choice(words)))} {rng.choice(_JOINS)} "
    text += " ".join(rng.sample(words, rng.randint(1, 3)))
    return rng.choice((text, text.capitalize()))


def grouped(rng: Random, _name: str) -> str:
    """A token of several groups, perhaps with a prefix."""
    alphabets = (string.digits, string.digits + "abcdef", string.digits + string.ascii_lowercase, _BASE58)
    groups = [
        "".join(rng.choices(rng.choice(alphabets), k=rng.choice((8, 12, 13, 24, 32, 50))))
        for _ in range(rng.randint(2, 3))
    ]
    prefix = "".join(rng.choices(rng.choice((string.ascii_lowercase, string.ascii_uppercase)), k=rng.randint(2, 6)))
    return rng.choice("--_.:").join([*rng.choice(((), (prefix,), (prefix, "1"))), *groups])


def technical(rng: Random, words: list[str]) -> str:
    """The name of a type or an algorithm."""
    parts = [rng.choice(_TERMS), *(word.title() for word in rng.sample(words, rng.randint(1, 2)))]
    return "".join(rng.sample(parts, len(parts)))


def sample(rng: Random, _name: str) -> str:
    """What people type where any value will do."""
    parts = [rng.choice(_SAMPLES), *rng.sample(_TRADE, rng.randint(0, 1)), rng.choice(_STOCK)]
    joined = rng.choice(("-".join(parts), "_".join(parts), "".join(map(str.title, parts)), "".join(parts)))
    return joined + rng.choice(("", "", "1", "2", "123", "123!", "456"))


def disguised(rng: Random, _name: str) -> str:
    """The word itself, with digits for letters."""
    spellings = ("passw0rd", "p4ssword", "s3cret", "secr3t", "pa55word", "p4ssw0rd", "p@ssw0rd", "P@ssw0rd", "p@ss")
    return rng.choice(spellings) + rng.choice(("", "", "1", "2", "!"))


def make(forms: Any, root: Path) -> None:
    """Write a folder for each seed with the module `forms.py`."""
    words = [word for word in english() if len(word) < 10 and word not in forms.WORDS and not re.search("pass", word)]
    words += rare_english()[::_RARE_EVERY]
    forms.WORDS, forms.LOOKALIKES_EACH = words, 48
    labels = [text for text in translations() if re.fullmatch(r"\w+(?: \w+){0,4}[!?]?", text) and len(text) > 4]
    accented = [text.lower() for text in labels if re.fullmatch("[A-Za-zÀ-ž]{5,9}", text) and not text.isascii()]
    kind, every = forms.Kind, forms.PASSWORDS + forms.TOKENS
    alphabets = (string.ascii_lowercase + string.digits, string.ascii_uppercase + string.digits, forms.ALNUM + "-_")
    symbols = forms.ALNUM + "!#%&()*+,-.:;=?@[]^_{|}~"
    secrets = [
        kind("chosen", "p", forms.PASSWORDS[:4] + _NAMES, lambda rng, name: chosen(rng, words + accented, name)),
        kind("short", "p", forms.PASSWORDS, lambda rng, _: forms.chars(rng, rng.randint(9, 15), forms.ALNUM + "!%+_@")),
        kind("alphabets", "ptr", every, lambda rng, _: forms.chars(rng, rng.randint(16, 48), rng.choice(alphabets))),
        kind("numbered", "p", forms.PASSWORDS + _NAMES[:2], lambda rng, _: numbered(rng, words)),
        kind("symbols", "t", forms.TOKENS + _KEYS, lambda rng, _: forms.chars(rng, rng.randint(14, 40), symbols)),
        kind("blocks", "p", forms.PASSWORDS + _NAMES, blocks),
        kind("sentence", "p", _NAMES, lambda rng, _: sentence(rng, words)),
        kind("phrase", "p", (*forms.PASSWORDS, "passphrase", "key passphrase"), lambda rng, _: phrase(rng, words)),
        kind("grouped", "t", (*forms.TOKENS, "token", "secret"), grouped),
        kind("technical", "", every, lambda rng, _: technical(rng, words)),
        kind("description", "", every + _NAMES, lambda rng, name: description(rng, words, name)),
        kind("translation", "", (*_NAMES, "new password", "api key"), lambda rng, _: rng.choice(labels)),
        kind("address", "", _COINS, lambda rng, _: forms.chars(rng, rng.choice((43, 44)), _BASE58)),
        kind("sample", "", every + _NAMES, sample),
        kind("disguised", "", ("password", "db password", "secret", "pass"), disguised),
        kind("word", "", every, lambda rng, _: rng.choice(words)),
        kind("encoded word", "", every, lambda rng, _: forms.encoded("".join(rng.sample(words, rng.randint(1, 2))))),
    ]
    # A key store opens with the password that it was made with, so a weak one is no stand-in.
    stores = kind("of a store", "p", ("key store password", "trust store password", "keystore pass"), disguised)
    flag = forms.Form("default of a flag", "r", ('main.go\nvar t = flag.String("token", "§", "usage")\n',))
    for seed in SEEDS:
        forms.make(
            root / str(seed), seed, [*forms.FORMS, flag], forms.SECRETS + secrets + forms.LOOKALIKES, forms.PLAIN
        )
    forms.make(root / "stores", 0, forms.PLAIN[:14], [stores], ())
    write_logins(root / "logins", words, lambda rng: rng.choice((numbered(rng, words), chosen(rng, words, "db"))))
