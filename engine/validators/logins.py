"""Secrets that combine a user name and a password: HTTP Basic credentials and connection URLs."""

from __future__ import annotations

from typing import Final
from urllib.parse import unquote_to_bytes, urlsplit

from gossip.engine.validators.base import INDETERMINATE, INVALID, VALID, Verdict
from gossip.engine.validators.codec import base64
from gossip.schemas import lazy

_CONTROL: Final = lazy.regex(rb"[\x00-\x1f\x7f]")
_TEMPLATE: Final = lazy.regex(
    rb"\$\{[^}]*\}|\$\([^)]*\)|\$[A-Z_]+|\{\{.*\}\}|\{[A-Za-z_.]*\}|<[^>]*>|%[A-Z_]+%|%\([a-z_]+\)s|%s|\*{3,}|\.{3}|\[[A-Z_]+\]"
)
"""A password that is a placeholder for a program or a reader to fill in, or that was redacted."""
_HOST: Final = lazy.regex(r"[A-Za-z0-9._:-]{1,253}")
_SCHEME: Final = lazy.regex(r"[a-z][a-z0-9+.-]{0,40}")


def basic_auth(secret: bytes) -> Verdict:
    """Base64 of a user, a colon and a password, without control characters (RFC 7617)."""
    if len(secret) < 4:
        return INDETERMINATE
    raw = base64(secret)
    if raw is None or b":" not in raw or _CONTROL.search(raw):
        return INVALID
    try:
        raw.decode()
    except UnicodeDecodeError:
        # Older clients send Latin-1.
        return INDETERMINATE
    return VALID


def connection_url(secret: bytes) -> Verdict:
    """Report the scheme and host of a URL with a password. It is invalid if the password is a template."""
    try:
        url = urlsplit(secret.decode())
        host, password = url.hostname, url.password
    except ValueError:
        return INDETERMINATE
    if not password or not host or not _SCHEME.fullmatch(url.scheme) or not _HOST.fullmatch(host):
        return INDETERMINATE
    raw = password.encode()
    if _TEMPLATE.fullmatch(raw) or _TEMPLATE.fullmatch(unquote_to_bytes(raw)):
        return INVALID
    return Verdict("indeterminate", (("scheme", url.scheme), ("host", host)))
