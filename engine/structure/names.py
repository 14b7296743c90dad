"""Classifies names by what they indicate about their values."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Literal, NamedTuple

from gossip.schemas import lazy

Kind = Literal["password", "secret", "token", "key", "any token", "any key", "auth", ""]
"""The `any` kinds lack a qualifier such as `api`, and so may be a parser's token, a coin or a dictionary key."""

WORD = lazy.regex(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|[0-9]+")
_LETTERS = lazy.regex(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+")
NAME_BYTES = bytes(c for c in range(256) if c > 127 or re.match(r"[\w.$/-]", chr(c)))
_SYNONYM = lazy.regex("securestring", re.IGNORECASE)
_KINDS: tuple[tuple[Kind, re.Pattern[str]], ...] = (
    (
        "password",
        lazy.regex(
            r"(?:pass(?:wor[dt]s?|wr?d|w|phrase|code|e|in|out)|(?<!by)(?<!com)(?<!sur)(?<!low)(?<!high)(?<!mini)pass"
            r"|pwd?|kennwort|wachtwoord|senha|clave|psk|identified|masterauth)\Z"
        ),
    ),
    ("secret", lazy.regex(r"(?:secrets?|credentials?|creds)\Z")),
    ("any token", lazy.regex(r"(?:tokens?|ticket)\Z")),
    ("any key", lazy.regex(r"(?<!mon)(?<!hot)(?<!tur)(?<!hoc)keys?\Z")),
    ("auth", lazy.regex(r"(?:auth(?:ori[sz]ation|entication|enticator|code)?|\A[th]?otp)\Z")),
)
_SALT = lazy.regex(
    r"\b(?:(?:md|sha|sign\w*|hash(?: ?ids?)?|hmac|auth|secret|secur\w+|app|api|token|\w*crypt\w*|jwt|session|cookie"
    r"|nonce|logged in) salt|pepper)\Z"
)
"""A salt that a whole application signs with is a secret. The salt beside the hash of one password is not."""
_STEM = lazy.regex(
    rb"pass|pw|psk|sec[ru]|cred|token|ticket|key|auth|otp|identified|kennwort|wachtwoord|senha|clave|salt|pepper"
)
"""Every match of `_KINDS`, `_SALT` and `_SYNONYM` contains one of these."""
_INSIDE = lazy.regex(r"password|secret(?!ar)|apikey|token(?!i[sz])")
"""Words that count even if other letters follow them directly."""
_OPENING = lazy.regex(
    r"api|access|secret|priv|auth|sign|crypt|cipher|master|licen[sc]e|account|app|admin|root|shared|session|jwt|hmac"
    r"|aes|client|consumer|subscription|service|server|deploy|bot|refresh|bearer|live|webhook|security|personal|vault"
)
"""Qualifiers before `key` or `token` that show it is a credential."""
_PUBLIC = lazy.regex(
    r"\b(?:(?:en)?crypted|sealed|fingerprint|thumbprint|hashed|pbkdf|bcrypt|checksum|password (?:double )?sha"
    r"|(?:pub|public|publishable|anon) ?(?:\w+ )?key|public key token|site ?key|recv keys?)\b"
)
_ABOUT = frozenset(
    """addr address addresses alg algorithm alias arn at attribute audience author checksum cipher class column commit
    contract count description digest dir endpoint err error exchange expiry field file filename format guid hash help
    hint host icon id ident identifier ids image info label length location logo mechanism message method mint mode
    model msg name names namespace nonce owner path pattern placeholder policy prefix prompt property provider recipient
    ref regex rev revision scheme selector sha size source strategy suffix symbol table timeout title topic ttl tx type
    uid uri url user username uuid version""".split()
)
"""The last words of names whose values only describe a secret, as in `secretName`."""
_OWNERS = frozenset({"host", "user"})
"""Words that say whose secret it is if they follow it in another language, as in `mot de passe user`."""
_DESCRIBING = frozenset({"hash", "name", "path"})
"""The meanings in the vocabulary that make a name describe a secret, wherever they stand."""
_FILE = lazy.regex(r"\.(?:css|go|html|java|jsx?|md|mjs|php|png|py|rb|rs|svg|tsx?)\Z")
_NO_SECRET = lazy.regex(
    r"\b(?:(?:continuation|cursor|idempotency|page|pagination|paging|next|resume|sync|client request|cancellation"
    r"|from|to|buy|sell|quote|reward|collateral|debug|request verification|csrfmiddleware|xsec) ?token"
    r"|(?:idempoten\w+|dedup\w*|cache|partition|sort|row|foreign|object|socket|websocket"
    r"|item|list|cit\w+|alert|incident|group|order|translation|restore|resource|reblog|lock|path) ?keys?"
    r"|(?:existing|pull) secrets?)\Z|\A(?:application|image|audio|video) (?:x|vnd) "
)
"""Tokens and keys that identify a page, a request, a form, a coin or a stored item; and media types."""
_MISNAMED = lazy.regex(r"(?:\Asecret_|(?:vault|role).?secret.?)id\Z|auth.user.info\Z", re.IGNORECASE)
"""Names of passwords that look like identifiers: Vault's AppRole secret id
(https://developer.hashicorp.com/vault/docs/auth/approle), and the login of Kafka's schema registry.
"""
_SAME = frozenset(
    """aes b base bytes confirm confirmation data default des dev hex inline live new old plain prod production raw
    repeat staging str string text val value""".split()
)
"""Words that can follow the word for a secret without changing its meaning."""


class Name(NamedTuple):
    """An analysed name."""

    words: tuple[str, ...]
    kind: Kind
    """The kind of secret, taken from the last word that names one."""
    last: bool
    """Whether that word is followed only by words that do not change its meaning."""
    against: Literal["public", "about", ""]
    """Set if the name says that its value is public or encrypted (`public`), or only describes a secret (`about`)."""

    @property
    def telling(self) -> bool:
        """Whether the name clearly indicates a secret."""
        return bool(self.kind) and self.last and not self.against and self.kind != "any key"


@lru_cache(maxsize=8192)
def read_name(name: bytes) -> Name:
    """Analyse a name in any style: `DB_PASSWORD`, `dbPassword`, `db password`, `PGPASSWORD`."""
    text = _SYNONYM.sub(" password ", name.decode("utf-8", "replace"))
    words = tuple(map(str.lower, _LETTERS.findall(text)))
    kind, at = _kind(words)
    plain = name.isascii() and b"\\u" not in name
    if not (plain and kind and b" " not in name) and (english := _in_english(name, words if plain else None)):
        words = english
        kind, at = _kind(words)
    spelled = " ".join(words)
    if text.endswith(("d", "D", "o", "O")) and _MISNAMED.search(text):
        return Name(words, kind, last=True, against="")
    about = words and (words[-1] in _ABOUT or _NO_SECRET.search(spelled) or _FILE.search(text))
    against: Literal["public", "about", ""] = "public" if _PUBLIC.search(spelled) else "about" if about else ""
    return Name(words, kind, _SAME.issuperset(words[at + 1 :]), against)


def may_name_secret(name: bytes) -> bool:
    """Return False if `read_name` would find no kind of secret in a name. This is many times faster."""
    if not name.isascii() or b"\\u" in name or _STEM.search(name.lower()):
        return True
    from gossip.engine.structure import languages

    return languages.may_be_translated(tuple(map(str.lower, WORD.findall(name.decode()))))


def _in_english(name: bytes, ascii_words: tuple[str, ...] | None) -> tuple[str, ...]:
    """Return the words of a name in another language as English would order them, or none for any other name."""
    from gossip.engine.structure import languages  # most names in source code are told without it

    if ascii_words is not None and not languages.may_be_translated(ascii_words):
        return ()
    found = languages.translate(languages.decode(name, languages.encoding_of(name)))
    if found is None:
        return ()
    before, noun, after = found
    others = [word for word in (*before, *after) if word.isascii()]
    # Many languages put after the noun what English puts before it. Those of East Asia never do.
    if after and after[-1] in _ABOUT - _OWNERS:
        last = [others.pop()]
    elif described := _DESCRIBING.intersection(others):
        last = sorted(described)
    else:
        last = ["other"] if after and languages.is_unspaced(after[0]) else []
    others.sort(key=lambda word: (word == "public", bool(_OPENING.search(word))))
    return tuple(" ".join((*others, noun.replace("password code", "password other"), *last)).split())


def _kind(words: tuple[str, ...]) -> tuple[Kind, int]:
    """Return the kind of secret, and the index of the word that names it."""
    if words[-1:] in {("salt",), ("pepper",)} and _SALT.search(" ".join(words[-3:])):
        return "secret", len(words) - 1
    for at in reversed(range(len(words))):
        if kind := _word_kind(words[at]):
            if kind.startswith("any") and _OPENING.search(" ".join(words[max(0, at - 2) : at + 1])):
                return "key" if kind == "any key" else "token", at
            return kind, at
    inside = _INSIDE.search(" ".join(words))
    return (_kind((inside[0],))[0] if inside else ""), -1


@lru_cache(maxsize=4096)
def _word_kind(word: str) -> Kind:
    return next((kind for kind, pattern in _KINDS if pattern.search(word)), "")
