"""Reader for passwords on command lines. The options come from each program's manual page."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise

from gossip.engine.structure.entry import OutOfReachError, Placed, Span, placed
from gossip.engine.structure.literals import QUOTES, closing, past
from gossip.schemas import lazy

_WORDS_MAX = 128
_OPTIONS = {
    program.encode(): option
    for option, programs in {
        b"-p": "sshpass login mongo mongosh mongodump mongorestore mongoexport mongoimport cqlsh cypher-shell twine "
        "rabbitmqadmin psexec",
        b"-P": "sqlcmd osql bcp ipmitool mosquitto_pub mosquitto_sub zip unzip",
        b"-a": "redis-cli valkey-cli",
        b"-w": "ldapsearch ldapadd ldapmodify ldapdelete ldappasswd ldapwhoami",
        b"-k": "openssl nuget",
        b"-N": "ssh-keygen",
        b"-pw": "plink pscp",
        b"/p": "signtool",
        b"-String": "convertto-securestring",
    }.items()
    for program in programs.split()
}
"""The password option of each program. `login` stands for `docker login`, `az login` and similar commands."""
_JOINED = {
    program.encode(): pattern
    for pattern, programs in {
        lazy.regex(rb"-p(.+)"): "mysql mysqldump mysqladmin mariadb mariadb-dump 7z 7za rar unrar",
        lazy.regex(rb"\w+/([^@/]+)(?:@.*)?"): "sqlplus expdp impdp",
        lazy.regex(rb"[^%]+%(.+)"): "smbclient rpcclient",
        lazy.regex(rb"([^\\/].{5,})"): "use",
        lazy.regex(rb"[\w.@-]+,(.+)"): "lftp",
    }.items()
    for program in programs.split()
}
"""For programs that combine the password with other text in one word, the pattern of that word."""
_LAST = frozenset((b"htpasswd", b"mosquitto_passwd", b"add_user", b"change_password", b"wpa_passphrase"))
_HALF = lazy.regex(rb":(.+)|([^:]+):(?:[xX]|x-oauth-basic|api_token)?")
"""The argument of curl's `-u`, if it is a password without a user, or a key in place of the user."""
_LOGIN, _LOGIN_BYTES_MAX = lazy.regex(rb"""\w:([^\s"'`/]+)\Z"""), 128
"""The password before the protocol in https://github.com/go-sql-driver/mysql#dsn-data-source-name"""
_GAP = lazy.regex(rb"""(?:["']?,|[ \t]|[\\`^]\r?\n)+""")
"""The separator between words, including words written as the items of a list."""
_REST = lazy.regex(rb"(?:[^\n;|&\\]++|\\\r?\n?)*")
_WORD = lazy.regex(rb"""(?:[^\s"'`;|&<>()\[\]\\]|\\\\\w+\\\w|\\(?![rn])\w)*""")


def command(text: bytes, _full: Span, value: Span) -> Iterator[Placed]:
    """Yield the password passed to the program whose name the regex captured."""
    program = text[value[0] : value[1]].lower()
    if program == b"@tcp" and (login := _LOGIN.search(text, max(0, value[0] - _LOGIN_BYTES_MAX), value[0])):
        yield placed(b"password", text, login.span(1))
    words = list(_words(text, value[1] + 4 * text.startswith(b".exe", value[1])))
    if not words:
        return
    if program in {b"-u", b"--user"}:
        if half := _HALF.fullmatch(text, *words[0]):
            yield placed(b"password" if half[1] else b"api key", text, half.span(half.lastindex or 0))
    elif program in {b"echo", b"printf"}:
        start, end = words[-1]
        if b"chpasswd" in text[end : end + 32]:
            start = text.find(b":", start, end) + 1 or start
        yield placed(b"password", text, (start, end))
    elif program == b"user":
        yield from (placed(b"password", text, word) for word in words[1:2] if text[word[0]] != ord("/"))
    elif program == b"secret":
        given = (word for option, word in pairwise(words) if text[option[0] : option[1]] in {b"-b", b"--body"})
        yield from (placed(b"secret", text, word) for word in given)
    elif span := _password(program, text, words):
        yield placed(b"password", text, _unquoted(text, span))
    elif len(words) == _WORDS_MAX:
        rest = text[words[-1][1] : past(_REST, text, words[-1][1])]
        if b" " + _OPTIONS.get(program, b"-p") in rest:
            raise OutOfReachError


def _password(program: bytes, text: bytes, words: list[Span]) -> Span | None:
    if program in _LAST:
        return words[-1]
    if program in _JOINED:
        return next((found.span(1) for word in words if (found := _JOINED[program].fullmatch(text, *word))), None)
    option = _OPTIONS.get(program)
    for (start, end), following in zip(words, [*words[1:], None], strict=True):
        if option and text.startswith(option, start, end):
            return following if end - start == len(option) else (start + len(option), end)
    return None


def _words(text: bytes, at: int) -> Iterator[Span]:
    """Yield the remaining words of a command, without the quotes around whole words."""
    for _ in range(_WORDS_MAX):
        start = past(_GAP, text, at)
        end = past(_WORD, text, start)
        if end < len(text) and text[end] in b"\"'" and end - start <= len(b"-p"):
            end = min(closing(text, end + 1) + 1, len(text))
        if start in {at, end} or text.startswith(b"#", start):
            return
        yield _unquoted(text, (start, end))
        at = end


def _unquoted(text: bytes, span: Span) -> Span:
    start, end = span
    return (start + 1, end - 1) if end - start > 1 and text[start] in QUOTES and text[start] == text[end - 1] else span
