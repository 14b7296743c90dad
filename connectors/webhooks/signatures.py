"""Checks that the sender of a webhook knows a secret. Every comparison takes constant time."""

from __future__ import annotations

import base64
import hashlib
import hmac
import os
from collections.abc import Iterable, Mapping, Sequence
from urllib.parse import unquote_to_bytes

from gossip.schemas.errors import MisuseError

VARIABLE = "GOSSIP_WEBHOOK_SECRET"
AGE_SECONDS_MAX = 300
_DIGESTS = ("x-hub-signature-256", "x-hub-signature", "x-gitea-signature", "x-forgejo-signature")
"""Headers with the HMAC-SHA256 of the body in hex. GitHub's X-Hub-Signature has SHA-1, and so never matches."""
_FORM, _FORM_BYTES_MAX = b"payload=", 1 << 20
"""Decoding a form takes many times its size in memory, so only a small one is decoded before it is trusted."""


def webhook_secrets(environment: Mapping[str, str]) -> tuple[bytes, ...]:
    """Return the secrets, one for each line of the variable. Raises MisuseError if there is none."""
    lines = os.fsencode(environment.get(VARIABLE, "").removeprefix("\ufeff")).splitlines()
    if secrets := tuple(filter(None, map(bytes.strip, lines))):
        return secrets
    raise MisuseError(f"listen: set {VARIABLE} to the secret of the webhooks; `openssl rand -hex 32` makes one")


def has_proof(headers: Mapping[str, str]) -> bool:
    """Whether a request has a signature or a password at all. The names of the headers are in lower case."""
    return any(map(headers.get, (*_DIGESTS, "webhook-signature", "x-gitlab-token", "authorization")))


def trusted_body(headers: Mapping[str, str], body: bytes, secrets: Sequence[bytes], now: float) -> bytes | None:
    """Return the content that a holder of one of the secrets has sent, or None. `now` is the Unix time."""
    sent = {name: value.encode("latin-1") for name, value in headers.items()}
    if _any_equal(_passwords(sent), secrets) or _has_digest(sent, body, secrets):
        return body
    if _has_standard_signature(sent, body, secrets, now):
        return body
    if body.startswith(_FORM) and len(body) <= _FORM_BYTES_MAX:  # Gitea signs the JSON, and not the form around it
        payload = unquote_to_bytes(body.removeprefix(_FORM).replace(b"+", b" "))
        if _has_digest(sent, payload, secrets):
            return payload
    return None


def _passwords(sent: Mapping[str, bytes]) -> tuple[bytes, bytes]:
    """GitLab's secret token, and the password of the basic authentication that Azure DevOps uses."""
    scheme, _, login = sent.get("authorization", b"").partition(b" ")
    return sent.get("x-gitlab-token", b""), _decoded(login).partition(b":")[2] if scheme.lower() == b"basic" else b""


def _has_digest(sent: Mapping[str, bytes], body: bytes, secrets: Sequence[bytes]) -> bool:
    given = [sent[name].lower().removeprefix(b"sha256=") for name in _DIGESTS if name in sent]
    return _any_equal(given, (hmac.digest(secret, body, "sha256").hex().encode() for secret in secrets))


def _has_standard_signature(sent: Mapping[str, bytes], body: bytes, secrets: Sequence[bytes], now: float) -> bool:
    """GitLab's signing token follows the Standard Webhooks specification."""
    time = sent.get("webhook-timestamp", b"")
    if not time.isdigit() or abs(float(time) - now) > AGE_SECONDS_MAX:
        return False
    signed = b".".join((sent.get("webhook-id", b""), time, body))
    keys = [_decoded(secret[6:]) if secret.startswith(b"whsec_") else secret for secret in secrets]
    expected = (b"v1," + base64.b64encode(hmac.digest(key, signed, "sha256")) for key in keys if key)
    return _any_equal(sent.get("webhook-signature", b"").split(), expected)


def _any_equal(given: Iterable[bytes], expected: Iterable[bytes]) -> bool:
    """Hashes are compared, so that the time does not show the length of a secret either."""
    ours, theirs = ([hashlib.sha256(value).digest() for value in values] for values in (expected, given))
    return any(hmac.compare_digest(one, other) for one in ours for other in theirs)


def _decoded(text: bytes) -> bytes:
    try:
        return base64.b64decode(text.strip(), validate=True)
    except ValueError:
        return b""
