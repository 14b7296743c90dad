"""Ways in which terminals, loggers, browsers, word processors and diffs decorate a text.

`DECORATIONS` take a text and a secret in it, and return the text decorated. So do `STORED_DECORATIONS`, which are
undone before the detector sees the text. `LINE_DECORATIONS` put something around each line of a text.

A scan must find the same secrets with and without any of them.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable

Decorate = Callable[[bytes, bytes], bytes]
DecorateLines = Callable[[bytes], bytes]

_WORDS = re.compile(rb"\w+|[^\w\s\x80-\xff]")
_ENTITIES = {b"&": b"&amp;", b"<": b"&lt;", b">": b"&gt;", b'"': b"&quot;", b"'": b"&#39;"}


def _around(before: str, after: str) -> Decorate:
    return lambda text, secret: text.replace(secret, before.encode() + secret + after.encode())


def _inside(before: str, after: str = "", at: int | None = None) -> Decorate:
    """Decorate three characters of the secret: those from `at` on, or those in the middle."""

    def decorate(text: bytes, secret: bytes) -> bytes:
        start = len(secret) // 2 if at is None else at
        marked = before.encode() + secret[start : start + 3] + after.encode()
        return text.replace(secret, secret[:start] + marked + secret[start + 3 :])

    return decorate


def _whole(before: str, after: str) -> Decorate:
    return lambda text, _secret: before.encode() + text.rstrip(b"\n") + after.encode()


def _label(before: str, after: str) -> Decorate:
    """Decorate the name and the separator that stand before the secret."""

    def decorate(text: bytes, secret: bytes) -> bytes:
        label = rb"(?<![^\s])(\w[\w.-]* ?[:=])(?= ?[\"']?" + re.escape(secret) + b")"
        return re.sub(label, lambda found: before.encode() + found[1] + after.encode(), text)

    return decorate


def _separator(old: str, new: str) -> Decorate:
    """Replace a character in the few bytes between the name and the secret."""

    def decorate(text: bytes, secret: bytes) -> bytes:
        glue = rb"(?<=\w)[\"']? ?[:=] ?[\"']?(?=" + re.escape(secret) + b")"
        return re.sub(glue, lambda found: found[0].replace(old.encode(), new.encode()), text)

    return decorate


def _quoted(opening: str, closing: str, encoding: str = "utf-8") -> Decorate:
    def decorate(text: bytes, secret: bytes) -> bytes:
        return text.replace(b'"' + secret + b'"', opening.encode(encoding) + secret + closing.encode(encoding))

    return decorate


def _highlighted(text: bytes, secret: bytes) -> bytes:
    """Put each word, each sign and the secret or its URL into a span, as a syntax highlighter does."""
    if url := re.search(rb"\w+://\S*" + re.escape(secret) + rb"@[\w.]+", text):
        secret = url[0]

    def spans(part: bytes) -> bytes:
        return _WORDS.sub(lambda word: b'<span class="n">%s</span>' % _ENTITIES.get(word[0], word[0]), part)

    whole = re.sub(rb"[&<>\"']", lambda sign: _ENTITIES[sign[0]], secret)
    return (b'<span class="s2">%s</span>' % whole).join(map(spans, text.split(secret)))


def _coloured_words(text: bytes, _secret: bytes) -> bytes:
    return _WORDS.sub(lambda word: b"\x1b[38;5;81m%s\x1b[39m" % word[0], text)


DECORATIONS: dict[str, Decorate] = {
    "colour": _around("\x1b[32m", "\x1b[0m"),
    "true colour": _around("\x1b[1;38;2;255;100;0m", "\x1b(B\x1b[m"),
    "coloured line": _whole("\x1b[36;1m", "\x1b[0m\n"),
    "coloured label": _label("\x1b[36m", "\x1b[0m"),
    "coloured words": _coloured_words,
    "erased line": _whole("\x1b[2K\x1b[1G", "\x1b[K\n"),
    "grep at the start": _inside("\x1b[01;31m\x1b[K", "\x1b[m\x1b[K", 0),
    "grep in the middle": _inside("\x1b[01;31m\x1b[K", "\x1b[m\x1b[K"),
    "terminal link": _around("\x1b]8;;https://acme.io/keys\x1b\\", "\x1b]8;;\x1b\\"),
    "colour in JSON": _around("\\u001b[32m", "\\u001b[0m"),
    "colour in JSON twice": _around("\\\\u001B[32m", "\\\\u001B[0m"),
    "colour in Python": _around("\\x1b[32m", "\\x1b[0m"),
    "colour in a shell": _around("\\033[1;32m", "\\e[0m"),
    "colour after cat -v": _around("^[[32m", "^[[0m"),
    "colour in syslog": _around("#033[32m", "#033[0m"),
    "colour in XML": _around("&#27;[32m", "&#x1B;[0m"),
    "colour without its escape": _around("[32m", "[0m"),
    "escaped line breaks": _whole("found 1 entry\\n", "\\ndone"),
    "escaped Windows line breaks": _whole("found 1 entry\\r\\n", "\\r\\ndone"),
    "escaped tabs": _whole("entry\\t", "\\tdone"),
    "line breaks escaped twice": _whole("found 1 entry\\\\n", "\\\\ndone"),
    "line breaks in a URL": _whole("entry%0A", "%0D%0Adone"),
    "line breaks in XML": _whole("entry&#10;", "&#xA;done"),
    "escaped tab after the name": _separator(" ", "\\t"),
    "bold label": _label("<b>", "</b>"),
    "bold value": _around("<strong>", "</strong>"),
    "code in a paragraph": _whole("<p><code>", "</code></p>\n"),
    "highlighted": _highlighted,
    "marked by a search": _inside("<mark>", "</mark>", 0),
    "word break": _inside("<wbr>"),
    "no-break entity": _separator(" ", "&nbsp;"),
    "quote entities": _quoted("&ldquo;", "&rdquo;"),
    "Markdown label": _label("**", "**"),
    "Markdown line": _whole("**", "**\n"),
    "curly quotes": _quoted("\u201c", "\u201d"),
    "German quotes": _quoted("\u201e", "\u201c"),
    "French quotes": _quoted("\u00ab\u00a0", "\u00a0\u00bb"),
    "Japanese quotes": _quoted("\u300c", "\u300d"),
    "curly quotes in Windows-1252": _quoted("\u201c", "\u201d", "cp1252"),
    "no-break space": _separator(" ", "\u00a0"),
    "narrow space": _separator(" ", "\u202f"),
    "zero-width spaces": _around("\u200b", "\u200b"),
    "zero-width space inside": _inside("\u200b"),
    "soft hyphen": _inside("\u00ad"),
    "full-width colon": _separator(":", "\uff1a"),
    "full-width equals sign": _separator("=", "\uff1d"),
    "ideographic full stop": _whole("", "\u3002\u8bf7\u4fdd\u5b58"),
}


def _mixed(*parts: tuple[str, str]) -> Decorate:
    """Join texts, each in its encoding. The example stands in for `{}`."""
    return lambda text, _secret: b"".join(part.format(text.decode()).encode(encoding) for part, encoding in parts)


_LOG = "the service has started\nit listens on port 8080\n"
STORED_DECORATIONS: dict[str, Decorate] = {
    "a NUL in an earlier line": _whole("started\0 again\n" + _LOG, "\n"),
    "a NUL before the line": _whole(_LOG + "\0", "\n"),
    "a NUL after the secret": _whole(_LOG, "\0\n" + _LOG),
    "a truncated log": _whole("\0" * 9000, "\n" + _LOG),
    "UTF-16 after UTF-8": _mixed((_LOG, "utf-8"), ("{}\n", "utf-16le")),
    "UTF-16 with a mark after UTF-8": _mixed((_LOG, "utf-8"), ("\ufeff{}\n", "utf-16le")),
    "UTF-8 before UTF-16": _mixed(("{}\n", "utf-8"), (_LOG, "utf-16le")),
    "UTF-8 after UTF-16": _mixed(("\ufeff" + _LOG, "utf-16le"), ("{}\n", "utf-8")),
}


def _lines(decorate: Callable[[int, str], str]) -> DecorateLines:
    def decorated(text: bytes) -> bytes:
        return "".join(decorate(number, line) + "\n" for number, line in enumerate(text.decode().splitlines())).encode()

    return decorated


def _prefixed(prefix: str, suffix: str = "") -> DecorateLines:
    return _lines(lambda _number, line: prefix + line + suffix)


def _time(number: int) -> str:
    return f"2026-03-02T10:{number // 60:02}:{number % 60:02}.{number**3 * 7919 % 100_000}Z"


def _docker(number: int, line: str) -> str:
    return json.dumps({"log": line + "\n", "stream": "stdout", "time": _time(number)}, separators=(",", ":"))


LINE_DECORATIONS: dict[str, DecorateLines] = {
    "added in a diff": _prefixed("+"),
    "removed in a diff": _prefixed("-"),
    "indented in a diff": _prefixed("+    "),
    "coloured diff": _prefixed("\x1b[32m+\x1b[m\x1b[32m", "\x1b[m"),
    "diff in JSON": lambda text: json.dumps({"patch": "@@ -0,0 +1 @@\n" + _prefixed("+")(text).decode()}).encode(),
    "slashes": _prefixed("//"),
    "slashes and a space": _prefixed("\t// "),
    "hash": _prefixed("# "),
    "comment in a diff": _prefixed("-# "),
    "block comment": _prefixed(" * "),
    "comment on each line": _prefixed("/* ", " */"),
    "SQL comment": _prefixed("-- "),
    "batch comment": _prefixed("REM ", "\r"),
    "quoted mail": _lines(lambda _number, line: f"> > {line}".rstrip()),
    "Maven": _prefixed("[INFO] "),
    "coloured Maven": _prefixed("[\x1b[1;34mINFO\x1b[m] "),
    "Jenkins": _lines(lambda number, line: f"[{_time(number)}] {line}"),
    "GitHub Actions": _lines(lambda number, line: f"{_time(number)} {line}"),
    "Python's logging": _lines(lambda number, line: f"{_time(number)} - app - INFO - {line}"),
    "syslog": _lines(lambda number, line: f"Mar {9 + number // 3:2} 10:00:01 web-1 cloud-init[{998 + number}]: {line}"),
    "one message of syslog": lambda text: b"Mar  2 10:00:01 web app: " + text.replace(b"\n", b"#012") + b"\n",
    "Compose": _prefixed("web_1  | "),
    "Compose with another service": _lines(lambda _number, line: f"web_1  | {line}\ndb_1   | accepted a connection"),
    "CRI": _lines(lambda number, line: f"{_time(number)} stdout F {line}"),
    "Docker's JSON": _lines(_docker),
    "JSON of .NET": _lines(lambda n, line: json.dumps({"t": _time(n), "msg": line}).replace("+", "\\u002B")),
    "logfmt": _lines(lambda number, line: f'time={_time(number)} level=info msg="{line}" pid={number}'),
    "cat -n": _lines(lambda number, line: f"{number + 8:6}\t{line}"),
    "grep -n": _lines(
        lambda number, line: f"conf/tls.pem{'-' if number else ':'}{number + 8}{'-' if number else ':'}{line}"
    ),
    "git blame": _lines(
        lambda number, line: f"^3f2a1bc (Ada Lovelace 2026-03-02 10:00:01 +0100 {number + 8:2}) {line}"
    ),
    "Terraform's plan": _prefixed("          + "),
    "Java": _lines(lambda number, line: f'{"    + " if number else "String key = "}"{line}\\n"'),
    "JavaScript": _prefixed("  '", "\\n' +"),
    "C": _prefixed('    "', '\\r\\n" \\'),
    "a builder": _prefixed('    key.append("', '\\n");'),
    "a list": _prefixed('    "', '",'),
    "Visual Basic": _prefixed('    key = key & "', '" & vbCrLf'),
    "echo": _prefixed('echo "', '" >> key.pem'),
    "HTML line breaks": _prefixed("", "<br>"),
    "HTML paragraphs": _prefixed("<p>", "</p>"),
    "cat -A": _prefixed("", "^M$"),
}
