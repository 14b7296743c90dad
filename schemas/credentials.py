"""Removes logins from URLs before they are shown or stored: user names, passwords, signatures and tokens."""

from __future__ import annotations

import re
from typing import NamedTuple

from gossip.schemas import lazy

_WORD = lazy.regex(r"\S+")
_SCHEME = lazy.regex(r"(?<![a-z0-9+.-])([a-z0-9+.-]*)://", re.IGNORECASE)
_NEXT_URL = lazy.regex(r"""(?:(?<=::)|(?<=["',(<\[|]))(?=[a-z][a-z0-9+.-]{0,30}://)""", re.IGNORECASE)
"""The start of another URL in the same word: in a chain of fsspec, a list or a JSON text."""
_SPACED_LOGIN = lazy.regex(r"(?<=[:/]/)[^\s/:]{1,99}:[^\s/]{0,99}(?<!:)(?: [^\s/]{0,99}){1,8}@(?=[\w\[])")
_MISTYPED_SCHEME = lazy.regex(r"(?<![\w.@-])([a-z+]{2,12})(?::[/\\]+|;?//)", re.IGNORECASE)
_USER = lazy.regex(r"""(?<![^/\\:"'=(\[<])[^/\\:"'=(\[<]+:(?![/\\]{2})|(?<![\w.-])[\w-]{20,}(?=@)""")
"""The start of a login without a scheme before it: a user name and its colon, or a token."""
_CLOSING = "\"'`)]>,;:.’”"  # noqa: RUF001 - the quotes of word processors
_QUERY = lazy.regex(r"[?#]")
_NAMED_QUERY = lazy.regex(r"[?#](?=[\w.$\[\]%-]{1,40}=)")
_LOOSE_QUERY = lazy.regex(r"[?#&](?=[\w.$\[\]%-]{1,40}=|[\w-]{20})")
_AUTHORITY = lazy.regex(r"[^/?#]*")
_ADDRESS = r"localhost|\d{1,3}(?:\.\d{1,3}){3}|\[[0-9a-z:.%]+\]"
_HOST = rf"(?:{_ADDRESS}|[\w.-]+)(?::\d{{1,5}})?"
_HOSTS = lazy.regex(rf"(?:{_HOST}(?:,{_HOST})*)?", re.IGNORECASE)
_NO_PORT = lazy.regex(r"\A([\w.-]+):(?!PORT\b)\d*[^\d/?#][^/?#]*")
_MACHINE = lazy.regex(rf"(?:{_ADDRESS})(?::\d+)?", re.IGNORECASE)
_BEFORE_HOST = lazy.regex(rf"@(?={_HOST}(?:[/?#:]|\Z))", re.IGNORECASE)
_BEFORE_MACHINE = lazy.regex(rf"@(?=(?:{_ADDRESS}|[\w.-]+(?=:\d))(?::\d+)?(?:/|\Z))", re.IGNORECASE)
_BEFORE_DOMAIN = lazy.regex(r"@(?=[\w.-]+\.[a-z]{2,}/)", re.IGNORECASE)
_TOKEN = lazy.regex(r"(?=.*[0-9A-Z])(?:[\w-]{20,}|[A-Za-z0-9+/=]{32,})")
_GITHUB_TOKEN = lazy.regex(r"gh[opsu]_\w{20}|github_pat_")
_BEFORE_DIGEST = lazy.regex(r"@(?=sha(?:256|512):[0-9a-f]{6})")
"""The `@` in the name of a container image. It ends no login, because a port has at most five digits."""
_IMAGE_OPTIONS = lazy.regex(r"(?:[?&](?:tags|platform|with)=[\w.,:/*?!%\[\]-]*+)+")
_IMAGES = frozenset({"oci", "oci+http", "oci+https"})
_WEB = frozenset({"http", "https"})
_BUCKETS = frozenset({"abfs", "abfss", "adl", "az", "gcs", "gs", "s3", "s3a", "s3n"})
_NAMED = frozenset("abfs abfss adl az git+ssh hdfs oci sftp ssh wasb wasbs webhdfs".split())
"""Schemes in which a name before the `@` is not secret: it is an account on the server, or a container."""
_ORGANISATION = lazy.regex(
    r"org(?:\+https?)?://[^@?#&]*+(?:[?&](?:kind|root|with|since|(?:not-)?(?:name|topic)|language|visibility|forks"
    r"|archived|max-size|pushed)=[\w.,/*?!%+~\[\]-]*+)+"
)
"""An `org://` name with only its own options. A stored one must stay whole, as it is parsed to read secrets again."""


class Url(NamedTuple):
    """The parts of a URL after its `://`."""

    login: str | None
    """The text before the `@`, as it was written; None without one."""
    place: str
    """Host, port and path."""
    query: str
    """The query and the fragment, with the character that begins them."""

    @property
    def lacks_at(self) -> bool:
        """Whether text stands in the place of the port, as a password does if the `@` after it was forgotten."""
        return _NO_PORT.match(self.place) is not None

    @property
    def is_ambiguous(self) -> bool:
        """Whether the login holds a character that ends a host, so that libraries would connect to a part of it."""
        return self.login is not None and _AUTHORITY.fullmatch(self.login) is None


def without_credentials(text: str, *, message: bool = False) -> str:
    """Return the text without the login of any URL in it. Applying it again changes nothing.

    A `message` may repeat what was typed, so it is searched for mistyped URLs too. It keeps names before an `@` that
    are no secret, such as the user of SSH.

    >>> without_credentials("cannot read https://ada@example.com:p@ss@host/a.txt?raw=1&private_token=abc: denied")
    'cannot read https://host/a.txt?raw=1: denied'
    >>> without_credentials("https:/ada:word@host/a or sftp://ada:word@host/a", message=True)
    'https:/host/a or sftp://ada@host/a'
    """
    if not _may_hold_login(text) or not (message or "://" in text):
        return text

    def cleaned(word: re.Match[str]) -> str:
        if not _may_hold_login(word[0]):
            return word[0]
        return "".join(_cleaned(part, message=message) for part in _NEXT_URL.split(word[0]))

    return _WORD.sub(cleaned, _SPACED_LOGIN.sub(lambda login: login[0].replace(" ", "+"), text))


def split_url(scheme: str, rest: str) -> Url:
    """Split what follows the `://` of a URL. Outside the web, `?` and `#` may be part of a name or a pattern.

    >>> split_url("https", "ada:p/w@host/a?b"), split_url("s3", "bucket/ada@example.com/a?")
    (Url(login='ada:p/w', place='host/a', query='?b'), Url(login=None, place='bucket/ada@example.com/a?', query=''))
    """
    scheme = scheme.lower()
    at = _login_end(scheme, rest)
    after = rest[at + 1 :]
    query = (_QUERY if scheme.removeprefix("git+") in _WEB else _NAMED_QUERY).search(after)
    cut = len(after) if query is None else query.start()
    return Url(None if at < 0 else rest[:at], after[:cut], after[cut:])


def public_part(scheme: str, login: str) -> str:
    """Return what is no secret in the text before an `@`: a user of SSH, a container, a repository; else nothing."""
    scheme = scheme.lower()
    if scheme == "github":  # github://org:repo@ref
        return "" if "@" in login or login.count(":") != 1 or _GITHUB_TOKEN.search(login) else login
    user, colon, _ = login.partition(":")
    if scheme in _BUCKETS:
        return user if scheme in _NAMED and not colon else ""
    return user if scheme in _NAMED and not is_token(user) else ""


def is_token(user: str) -> bool:
    """Whether a user name looks like a token."""
    return _TOKEN.fullmatch(user) is not None


def _may_hold_login(text: str) -> bool:
    return "@" in text or "?" in text or "#" in text or "&" in text or ":" in text.partition("://")[2]


def _login_end(scheme: str, rest: str) -> int:
    """Return the index of the `@` that ends the login, or -1.

    By RFC 3986 it is the last one before the first `/`, `?` or `#`. But people paste passwords that hold these, and
    paths hold `@` too. A later `@` ends the login if what follows it is more like a host than what came first.
    """
    rest = _BEFORE_DIGEST.sub("/", rest)
    authority = _AUTHORITY.findall(rest)[0]
    at: int = authority.rfind("@")
    host = authority[at + 1 :]
    if "@" not in rest[len(authority) :] or scheme == "github" or authority.startswith("arn:"):
        return at
    if not _HOSTS.fullmatch(host) or (scheme in _BUCKETS and ":" in authority):
        return _last(_BEFORE_HOST, rest, rest.rfind("@"))
    query = _NAMED_QUERY.search(rest)
    path = rest[: query.start()] if query else rest
    token = scheme not in _BUCKETS and is_token(path.partition("@")[0])
    if _MACHINE.fullmatch(host) or not (":" in authority or token):
        return at
    return max(_last(_BEFORE_MACHINE, path, at), at if "." in host else _last(_BEFORE_DOMAIN, path, at))


def _last(pattern: re.Pattern[str], text: str, otherwise: int) -> int:
    return max((found.start() for found in pattern.finditer(text)), default=otherwise)


def _cleaned(word: str, *, message: bool) -> str:
    """Return a word that holds at most one URL without its login."""
    body = word.rstrip(_CLOSING)
    if body.startswith("org") and _ORGANISATION.fullmatch(body):
        return word
    closing = word[len(body) :]
    scheme = _SCHEME.search(body)
    if scheme is None:
        return _mistyped(body) + closing if message else word
    before, url = body[: scheme.end()], split_url(scheme[1], body[scheme.end() :])
    if _may_hold_login(before) and message:  # this URL is the value of a parameter of a mistyped one
        return _mistyped(body.replace("://", "%3A%2F%2F")) + closing
    user = public_part(scheme[1], url.login) if message and url.login else ""
    harmless = scheme[1].lower() in _IMAGES and _IMAGE_OPTIONS.fullmatch(url.query)
    place = url.place + (url.query if harmless else _shown(url.query))
    if scheme[1].lower() in _WEB:
        place = _NO_PORT.sub(r"\1:...", place)
    if message and url.login is None and body.startswith(("/", "\\"), scheme.end()) and scheme[1] != "file":
        place = _mistyped(place)  # too many slashes
    return f"{before}{user}{'@' if user else ''}{place}{closing}"


def _mistyped(word: str) -> str:
    """Return a word without `://` without what would be a login if it were a URL."""
    at = _last(_BEFORE_HOST, _BEFORE_DIGEST.sub("/", word), -1)
    scheme = _MISTYPED_SCHEME.search(word, 0, max(at, 0))
    if scheme is not None and ":" not in word[: scheme.start()]:
        login = split_url("https", word[scheme.end() :]).login
        word = word if login is None else word[: scheme.end()] + word[scheme.end() + len(login) + 1 :]
    elif user := _USER.search(word, 0, at + 1):
        word = word[: user.start()] + word[at + 1 :]
    query = _LOOSE_QUERY.search(word)
    return word if query is None else word[: query.start()] + _shown(word[query.start() :])


def _shown(query: str) -> str:
    if not query:
        return ""
    from gossip.schemas.queries import Query

    return Query(query, exact=True).shown()
