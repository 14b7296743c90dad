"""Look-alikes: values whose form or surroundings show that they are not secrets, whatever their name."""

from __future__ import annotations

from itertools import count, groupby
from operator import sub

from gossip.engine.matching import Pattern
from gossip.engine.structure.entry import Entry
from gossip.engine.structure.names import read_name
from gossip.schemas import lazy

_TRANSLATED = (
    "passwort|kennwort|senha|wachtwoord|heslo|adgangskode|salasana|passord|paroo?l[aei]?|lozinka|geslo|pasahitza"
    "|contraseña|contrasenya|contrasinal|cyfrinair|wagwoord|nenosiri|pasvorto|zaporka|palavra.passe|hasło|lösenord"
    "|jelszó|kata sandi|mot de passe"
)
"""The word `password` in other languages, as it appears in the labels of forms."""
_LABELS = "".join(char if char.isascii() else f"(?-i:{char})" for char in _TRANSLATED)
"""The same for a pattern that ignores case, which would take the bytes of UTF-8 for letters of Latin-1."""
_BEYOND_ASCII = "(?:[1-9A-Fa-f][0-9A-Fa-f]{2}|0[1-9A-Fa-f][0-9A-Fa-f]|00[89A-Fa-f])[0-9A-Fa-f]"
_LETTER = r"[a-z\x80-\xff\\'-]"
_FORMS = {
    "reference": (
        r"\$\{|\$\(|\$[A-Za-z_]\w{0,14}\z|\$[A-Za-z_.:]+\d{0,2}\z|[#%]?\{[\w .:|$'\"\[\]()-]*\}",
        r"\{[{%]|<[%?]|%\(|%\w+%\z|__[A-Z_]+__\z|\$\$?[A-Z]+(?:_[A-Z0-9]+)+\z",
        r".*(?:<[A-Za-z\[][\w :.\[\]-]{2,40}[>{]|[$#]\{[\w.]+[}(]|\{\{ ?[\w.]+ ?\}\}|\{[a-z_]{3,}\})|<.*>\z",
    ),
    "code": (
        r"[\"'`]? ?[+.,] |[\"'`]?\+[\w.]+\+[\"'`]?\z|0x[0-9a-fA-F]{1,8}\z|0x[0-9a-fA-F]{1,16}[uUlL]{1,3}\z",
        r"[!&*@$]?(?:(?:[A-Z]?[a-z_]{2,}|[a-z])(?:[A-Z][a-z]+)*(?:\.|::|->))+[A-Za-z_]+(?:[(\[,;?=]|\z)",
        r"[&*]?[a-z]\w*\.[A-Z]\w*(?:\{\}?|\(\)?)\z|\[\]\w+[({]",
        r"[A-Z]?[a-z_]{3,}(?:[A-Z][a-z]+)*(?:[(\[]|<[A-Za-z_]+>)(?:[\w.,]*[)\](]|\d*\z)",
        r"[A-Za-z_][\w.]*\[\w+(?:[+-]\d)?\]\z|(?:[a-z0-9]{2,8}-){0,3}[A-Z]{2,}(?:_[A-Z]{2,})+\z",
        # A type with a width, a negative number, a macro, and an expression in brackets
        r"[*&_]*(?i:u?int|u?char|varchar|float|bytes|string|[uif])(?:8|16|32|64|128|25[56])(?:_t)?\z|-0x[0-9a-f]+\z",
        r"_[A-Z]{2,}\([A-Z_]+\z|\(+[a-z_]{3,}(?:\[\w*\]\z|\.[a-z_]{3})",
        # A slice, and an expression of Razor
        r"[a-z_]{3,}(?:[A-Z][a-z]+)*\[[\w+*-]*:[\w+*-]*\]\z",
        r"@[A-Z][a-z]{3,}(?:[A-Z][a-z]+)*(?:\[\"|\.[A-Z][a-z]{2})",
        # A call that is cut at its first comma, and a number with separators
        r"[a-z_]{4,}(?:[A-Z][a-z]+)*\([&*]?[A-Za-z_.]+\z|0x[0-9a-fA-F]{1,4}(?:_[0-9a-fA-F]{4}){1,3}\z",
        # Validation rules such as `required|max:64`, and options such as `id=a,env=b`
        r"[a-z_]{3,}(?:\|[a-z_]{3,}(?::[\w,]+)?)+\z|[a-z]{2,}=[\w./-]+,[a-z]{2,}=",
    ),
    "pattern": (r".*\[[^\]]*(?:[aA]-[zZfF]|0-9)|\(\?[:<=!iPms]|\(?\[\^|.*(?:\\[sSdw]|\[\^[^\]]+\])[*+{]",),
    "escaped": (rf".*\\(?:u{_BEYOND_ASCII}|U000[0-9A-Fa-f]{{4}}|x1b\[)",),
    "binary": (r".*[\x00-\x08\x0e-\x1f\x7f]",),
    "cut": (r".*(?:\.\.\.|\xe2\x80\xa6|\*{4})|eyJ[\w-]+\.eyJ[\w-]{1,400}\.[a-z_-]{0,19}\z",),
    "repeated": (r".*(?:00000000-|0102030405|11223344|2233445566|(?i:a1b2c3d4|1a2b3c4d|abcd.?efgh))",),
    # Example UUIDs from encyclopedias and Swagger, the example client of RFC 6749, the passphrase of xkcd 936
    "sample": (
        r"123e4567-e89b|550e8400-e29b|3fa85f64-5717|12345678-|czZCaGRSa3F0Mz|(?i:correct.?horse.?battery)",
        # Plain words that include `secret` or `password`
        r"(?:[a-z]+[ -])*(?:secret|password)(?:[ -][a-z]+)*!?\z",
    ),
    "label": (rf"(?i:(?:.*[ -])?(?:{_LABELS}))(?:[:?!.]?\z|[a-z]{{0,2}} |-\D+\z)",),
    # A sentence; a long one without its full stop; the quoted text of an Android resource; a placeholder of Crowdin
    "message": (r"[^ ]+ .*[.?:]\z", rf"[A-Z]{_LETTER}*(?:,? {_LETTER}+){{7,}}\z", r'"[A-Z][^\d"]+"\z', r"crwdns\d+:"),
    # The generated name of an index or a constraint
    "symbol": (r"(?i:fk|idx|ix|uniq|uq)_\w+\z",),
    "address": (
        r"\[?0x[0-9a-fA-F]{40}\z|[a-z]{2,10}1(?:[02-9ac-hj-np-z]{20})?[02-9ac-hj-np-z]{38}\z",
        # An image or a link of Markdown, a mapping of ports, and a port before a query
        r"!?\[[\w .-]+\]\(|\d{2,5}(?::\d{2,5}|[#?])\z",
        r"addr1\w{50}|[GC][A-D][A-Z2-7]{54}\z|eip155:|did:[a-z]+:",
        r"[\w./:-]+@sha256:|[\w.+-]+@[a-z0-9.-]+\.(?:com|org|net|io|dev|edu)\z",
        r"[a-z][a-z0-9+.-]*://|//[a-z0-9.-]+\.[a-z]{2,6}/|[au]rn:|projects/[\w-]+/|/subscriptions/|alias/|@Microsoft\.KeyVault",
        r"(?:~|\.{1,2})?/[a-z._-]{2,}/[a-z]{2}|(?:~|\.{1,2})/[a-z.]{3}|[A-Z]:\\\\?[A-Za-z ]+\\",
        r"[\w./-]+\.(?:pem|crt|key|p12|pfx|jks|json|ya?ml|txt|png|jpe?g|svg|pdf|csv|html|js|gz|zip|com|org|net|io)\z",
    ),
    "version": (r"(?:npm:|workspace:)?[\^~>=<v ]*\d{1,4}\.\d{1,4}\.[\dx]{1,5}(?:[^0-9A-Za-z]|\z)",),
    "time": (
        r"\d{4}-\d\d-\d\d|(?:\d{1,4}h)?\d{1,2}m\d{1,2}s\z|P\d{1,3}DT\d{1,2}H|(?i:yyyy.?mm|(?:dd.?mm|mm.?dd).?yy)",
    ),
    "hash": (
        r"\\?\$+(?:[0-9][a-z]?|[yPHS]|apr1|argon2i?d?|scrypt|pbkdf2[\w-]*)\\?\$|pbkdf2|scrypt:|SCRAM-SHA",
        r"[*][0-9A-F]{40}\z",
        r"(?i:sha-?(?:1|256|384|512)|md5|h1)[-:$=/]|md5[0-9a-f]{32}\z|(?:[0-9A-Fa-f]{2}:){5}",
    ),
    "encrypted": (
        # Jasypt, SOPS and eyaml; dotenvx; Vault's transit; Ansible; OpenSSL's `Salted__`; ejson; Jenkins and Maven
        r"ENC[(\[]|(?i:encrypted|enc):|vault:v\d|\$ANSIBLE_VAULT|!vault|U2FsdGVkX1|EJ\[\d:|\{[A-Za-z0-9+/=]{20,}\}",
        # AWS KMS; Google's; sealed secrets; Windows' DPAPI; age; Pulumi
        r"AQ[IE]CAH|AQIDAH|CiQA.{70}|Ag[A-D][A-Za-z0-9+/]{600}|AQAAANCMnd8B|01000000d08c9ddf|YWdlLWVuY3J5cHRpb2",
        r"v1:[A-Za-z0-9+/]{16}:|AAABA.{40}",
        # A session key that Windows' CryptoAPI has wrapped, as in the settings of IIS
        r"AQIAA[AB].[mo]AAAApAAA",
    ),
    "public": (
        # Keys and certificates in DER, of SSH and of age
        r"MFkwEwYHKoZI|MFwwDQYJKoZI|MIGfMA0GCSqGSIb3|MII[BC]IjANBgkqhkiG9w0BAQEF|MII[BC]CgKC|MCowBQYDK2V|MII...CC",
        # The strong name of a .NET assembly
        r"0024000004800000",
        r"ssh-(?:rsa|dss|ed25519)|ecdsa-|AAAA[BC]3NzaC1|AAAAE2VjZHNh|age1[a-z0-9]{58}|-----BEGIN",
        # Publishable keys for web pages: Stripe and Clerk, Supabase, PostHog, Mapbox, Datadog
        r"pk_(?:live|test)_|sb_publishable_|phc_|pk\.eyJ|pub[0-9a-f]{32}\z",
    ),
    # The content of an embedded document is judged separately.
    "document": (r"data:\w+/|iVBORw0KGgo|ewo[gJ]|ew0K|LS0tLS1CRUdJTi|[{\[][\s\v]*\\*[\"'{]",),
}
"""The patterns of each kind, in RE2's syntax: compiling them with `re` would take a thirtieth of a hook's time."""
_FORM = Pattern("|".join(f"({'|'.join(forms)})" for forms in _FORMS.values()).encode())
_REPEATED = lazy.regex(rb".?(.{1,8})\1{3,}.{0,3}\Z|.*([^A])\2\2{10}")
_UNLEET = bytes.maketrans(b"0134567@$l", b"oieasgtasi")
_INSTRUCTION = Pattern(
    rb"change(?:me|this|it\z|inprod|before)|(?:please|must|tobe)(?:change|replace)|replace(?:me|this|with)|goeshere"
    rb"|random(?:string|secret|value)|not(?:an?|so|very)?(?:real|safe|secure)[a-z]|notforprod|donotuse"
    rb"|(?:dev|development|test|testing|local|demo)only|fortesting".replace(b"l", b"i")
)
"""Phrases of placeholders, without punctuation. A `1` may stand for `l` or `i`, so both letters are read as `i`."""
_SEQUENCE_BYTES_MIN, _SEQUENCE_SHARE_MIN = 12, 0.75
_FOREIGN_BYTES_MAX = 4
"""Most bytes that may be invalid UTF-8. A Latin-1 password has a few; a decoded image has many."""
_CONTROL = lazy.regex(rb"[\x00-\x08\x0e-\x1a]")
_GOES_ON = lazy.regex(rb"<[A-Za-z][\w :.-]{0,40}[>{](?<!<br>)|\$?\{|\$\(|\.\.\.|[\"'] ?% ?[\w(]")
"""A template placeholder directly after a value: `sk-${NAME}`, `"sk-%s" % name`."""
_NAMES = lazy.regex(rb"\s*(?:(?:const|let|local|var)\s+)?(?:[\w.]+\s*,\s*)+\Z")
"""The other names of a line such as `user, password = "jane", "..."`."""
_MORE_VALUES = lazy.regex(rb"""["'`]\s*,\s*\S""")
_CALLED = lazy.regex(rb" \(\w+(?:, |\);)")
"""The arguments after a function name, in code styles that put a space before the bracket."""
_KEY = lazy.regex(rb"""\\*["']\s*(?::|=>)""")
"""The text after a string that is itself a key."""
_NAME_BYTES_MIN = 3
_DIGITS = b"0123456789"
_KIND = lazy.regex(rb"""["'](?:[A-Z]\w*::)+\Z|\barn:\S*\Z""")
"""The text before the last part of a resource name, such as `"AWS::IAM::AccessKey"`."""
_PASSWORD_BYTES_MAX, _MARKS_MAX = 160, 4
"""A longer value with more kinds of punctuation, besides that of tokens, is text, code or a table."""
_TOKEN_BYTES = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=-_."
_NO_TOKEN = lazy.regex(rb"[0-9]{1,10}|[A-Za-z]{1,6}[0-9]?|[^\d ]+ [^\d]+")
"""Values that could be passwords, but under a token's name are a one-time code, a coin or a description."""
_KEY_ID = lazy.regex(rb"(?:0x)?(?:[0-9A-F]{8}|[0-9A-F]{16}|[0-9A-F]{40})")
_SIGNING = lazy.regex(rb"(?i)(?:gpg|pgp|rsa|apt|repo|sign|local|default)\w*[ .-]?keys?\Z")
"""Names whose values are OpenPGP key ids (RFC 9580, 5.5.4)."""
_EXPIRY = lazy.regex(rb"(?i)(?:\A|[?&;~]|\\u0026)(?:e|exp|expires?|deadline)=\d{10}")
_SCHEMA_CALL = lazy.regex(rb"""(?i)(?:index|table|column|constraint|foreign_?key)\w*\( ?["']\Z""")
_ROW_NUMBER = lazy.regex(rb"""\( *\d+, *['"]\Z""")
_RESULT = lazy.regex(rb" +[^\s#]")
_WORDS = lazy.regex(rb"(?: [A-Za-z]+){3}")
_KEYWORD_BYTES_MAX = 15


def by_form(value: bytes) -> str:
    """Return the kind of look-alike that a value is by its form, or an empty string."""
    if not value.isascii() and value.decode("utf-8", "replace").count("\ufffd") > _FOREIGN_BYTES_MAX:
        return "binary"
    if found := _FORM.match(value, 0, len(value)):
        return next(kind for kind, (start, _) in zip(_FORMS, found.spans[1:], strict=True) if start >= 0)
    if _INSTRUCTION.holds(value.lower().translate(_UNLEET, b" ._-")):
        return "instruction"
    return "repeated" if _REPEATED.match(value) or _is_sequence(value[:_PASSWORD_BYTES_MAX].lower()) else ""


def _is_sequence(value: bytes) -> bool:
    """Whether a value consists mostly of runs of at least three consecutive characters, as `abc123def456` does."""
    runs = (len(list(run)) for _, run in groupby(map(sub, value, count())))
    return sum(size for size in runs if size > 2) >= max(_SEQUENCE_BYTES_MIN, _SEQUENCE_SHARE_MIN * len(value))


def by_place(entry: Entry) -> str:
    """Return the kind of look-alike that an entry is by its name or line, or an empty string."""
    if entry.before.endswith((b"=<", b": <")) and b"\n" in entry.glue:  # the line after `PASSWORD=<password>`
        return "reference"
    if _GOES_ON.match(entry.after) or (entry.name.startswith(b"$") and entry.glue.isspace()):
        return "reference"
    if (_MORE_VALUES.match(entry.after) and _NAMES.match(entry.before) and b"=" in entry.glue) or (
        _KEY.match(entry.after) and b"==" not in entry.glue
    ):
        return "name"
    if len(entry.value) > _PASSWORD_BYTES_MAX and len(set(entry.value.translate(None, _TOKEN_BYTES))) > _MARKS_MAX:
        return "document"
    if _NO_TOKEN.fullmatch(entry.value) and read_name(entry.name).kind in {"token", "any token", "any key", "auth"}:
        return "symbol"
    if entry.value.startswith(b"pk_") and entry.before.endswith((b"?", b"&")):
        return "public"
    renumbered = entry.name[-1:].isdigit() and entry.name.rstrip(_DIGITS) == entry.value.rstrip(_DIGITS)
    if renumbered or (len(entry.value) > _NAME_BYTES_MIN and entry.name.endswith(entry.value)):
        return "name"
    if not entry.value.isascii() and _CONTROL.search(entry.before + entry.after):
        return "binary"
    if _is_code(entry):
        return "code"
    if entry.name.strip(b"_").lower() == b"token" and any(
        map(_EXPIRY.search, (entry.before, entry.value, entry.after))
    ):
        return "signature"
    if _KIND.search(entry.before):
        return "address"
    return "fingerprint" if _KEY_ID.fullmatch(entry.value) and _SIGNING.search(entry.name) else ""


def _is_code(entry: Entry) -> bool:
    """Whether a value is a function, a shell command, a keyword of a parser, a name in a schema, or what passes."""
    name, value, glue, before, after = entry
    if b"," in glue:
        compared = before.endswith(b"cmp(") and len(value) <= _KEYWORD_BYTES_MAX
        listed = value.isalpha() and value.isupper() and name.isalpha() and after.startswith((b'",', b"',"))
        listed = listed or (name == b"PASS" and bool(_ROW_NUMBER.search(before)))  # a status in a row of values
        return listed or (compared and read_name(name).kind.startswith("any")) or bool(_SCHEMA_CALL.search(before))
    if name == b"PASS" and glue.rstrip() == b":":  # the name of a test that has passed goes on after its first word
        return bool(_RESULT.match(after))
    if name == b"pass" and glue == b" " and _WORDS.match(after):
        return b" " in value or bool(_RESULT.match(after))
    if name.lower().endswith((b"startswith", b"endswith")):
        return len(value) <= _KEYWORD_BYTES_MAX
    return (glue == b"=`" and b" " in value) or (glue.endswith(b"= ") and bool(_CALLED.match(after)))
