"""Facts about a password in a URL or a connection string: its kind of host, and its likeness to the account."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.schemas import lazy

if TYPE_CHECKING:
    from gossip.engine.structure.entry import Entry

_HOST = rb"(\[[0-9a-f:]+\]|[\w.$%{(-]+)"
_URL_REST = lazy.regex(rb"@(?://)?" + _HOST + rb"[^\s/\"']*(?:/([\w-]+))?")
_URL_USER = lazy.regex(rb"([\w.-]+)[:/]\Z")
_NAMED_HOST = lazy.regex(
    rb"(?:\b(?:host(?:name|addr)?|server|data source|addr(?:ess)?) ?= ?(?:tcp:)?|://|\A(?=[\w.-]+:\d{4}:))" + _HOST
)
_NAMED_ACCOUNT = lazy.regex(rb"\b(?:user(?: ?id|name)?|uid|database(?:name)?|dbname|initial catalog) ?= ?([\w-]+)")
_LOCAL = lazy.regex(rb"(?:.*\.)?localhost|\(local.*|127\..*|0\.0\.0\.0|\[::1?\]|\.|host\.docker\.internal|[\w-]+")
"""This machine, or a name without a domain, which is usually a container beside the program."""
_EXAMPLE = lazy.regex(rb"(?:.*\.)?(?:(?:example|(?:your|my)?(?:domain|host|server)|foo|bar|test)(?:\.\w+)?|invalid)")
_STEM_BYTES = 4


def is_login(entry: Entry) -> bool:
    """Whether an entry may be the password of a URL or of a connection string."""
    return entry.glue == b"://" or (b"=" in entry.before and entry.name.lower() in {b"password", b"pwd"})


def login_facts(entry: Entry, make: str) -> set[str]:
    """Return the facts of an entry for which `is_login` holds. `make` is that of the value's outline."""
    before, after, value = entry.before.lower(), entry.after.lower(), entry.value.lower()
    accounts = _URL_USER.findall(before) + _NAMED_ACCOUNT.findall(before + b" " + after)
    if rest := _URL_REST.match(after):
        host = rest[1]
        accounts += filter(None, rest.groups())
    elif named := _NAMED_HOST.search(before) or _NAMED_HOST.search(after):
        host = named[1]
    else:
        host = b""
    kind = _host_kind(host)
    facts = {f"host:{kind}", f"host:{kind}:{make}"}
    if value in accounts:
        facts |= {"account", f"account:same:{kind}"}
    elif any(len(account) >= _STEM_BYTES and account[:_STEM_BYTES] in value for account in accounts):
        facts |= {"account", f"account:similar:{kind}"}
    return facts


def _host_kind(host: bytes) -> str:
    if _LOCAL.fullmatch(host):
        return "local"
    if not host or host[0] in b"$%{(":
        return "unknown"
    return "example" if _EXAMPLE.fullmatch(host) else "remote"
