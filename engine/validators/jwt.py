"""JSON Web Tokens and other tokens that carry JSON."""

from __future__ import annotations

import hmac
from typing import Final
from urllib.parse import urlsplit

from gossip.engine.validators.base import INDETERMINATE, INVALID, Facts, Options, Validator, Verdict, known_only, text
from gossip.engine.validators.codec import base64, json_object, utc
from gossip.schemas import lazy

_NAME: Final = lazy.regex(r"[A-Za-z0-9._:/@+-]{1,100}")
_FORM: Final = lazy.regex(rb"[A-Za-z0-9_-]+\.[A-Za-z0-9_-]*\.[A-Za-z0-9_-]*")
_SEALED_FORM: Final = lazy.regex(rb"[A-Za-z0-9_-]+\.[A-Za-z0-9_-]*(?:\.[A-Za-z0-9_-]+){3}")

_SIGNATURE_BYTES: Final = {
    "HS256": (32,),
    "HS384": (48,),
    "HS512": (64,),
    "ES256": (64,),
    "ES256K": (64,),
    "ES384": (96,),
    "ES512": (132,),
    "EdDSA": (64, 114),
    "Ed25519": (64,),
    "Ed448": (114,),
}
"""Signature lengths, if the algorithm fixes them (RFC 7518, 8037, 8812, 9864). EdDSA can use either of two curves."""

_PLAYGROUND_KEYS: Final = (
    b"your-256-bit-secret",
    b"a-string-secret-at-least-256-bits-long",
    b"qwertyuiopasdfghjklzxcvbnm123456",
)
"""The default signing keys of jwt.io and the Online JWT Builder, where people create tokens for tests."""
_SAMPLE_CLAIMS: Final[tuple[dict[str, object], ...]] = (
    {"iss": None, "sub": "1234567890"},
    {"iss": None, "name": "John Doe"},
    {"iss": None, "name": "Jane Doe"},
    {"iss": "joe", "exp": 1300819380},
    {"iss": "Online JWT Builder"},
    {"iss": "supabase-demo"},
)
"""Sample claims from those two sites, RFC 7515 and 7519, and local Supabase. None means that the claim is absent."""


def token(secret: bytes) -> Verdict:
    """Check a signed (three parts) or encrypted (five parts) token: a JSON header with `alg`, and JSON claims.

    It is invalid if its header is not a JSON object, its signature has the wrong length for its `alg`, or it has the
    claims or key of a published sample. Expiry is only reported as a fact, because validators have no clock.
    """
    if _SEALED_FORM.fullmatch(secret):
        return _sealed(secret)
    if _FORM.fullmatch(secret) is None:
        return INDETERMINATE
    head, body, signature = secret.split(b".")
    header = _part(head)
    if header is None:
        return INVALID
    alg = header.get("alg")
    if not isinstance(alg, str):
        # RFC 7515 requires `alg`, but some issuers omit it.
        return INDETERMINATE
    claims = _part(body)
    if claims is None:
        # A signed payload may be any bytes, such as compressed data. It is then not a token with claims.
        return INDETERMINATE
    raw = base64(signature, url=True)
    wanted = _SIGNATURE_BYTES.get(alg)
    if raw is None or (wanted is not None and len(raw) not in wanted):
        return INVALID
    if _sample(claims, head + b"." + body, raw):
        return INVALID
    # A Supabase project has two keys, and the one with the role `anon` is sent to every browser.
    role = claims.get("role") if claims.get("iss") == "supabase" else None
    facts = (*_name("alg", alg), *_name("type", header.get("typ")), *_claims(claims), *_name("role", role))
    return Verdict("valid", facts, locked=role == "anon")


def _sample(claims: dict[str, object], signed: bytes, signature: bytes) -> bool:
    """Whether a token has the claims of a published sample, or is signed with a playground's default key."""
    if any(all(claims.get(name) == value for name, value in sample.items()) for sample in _SAMPLE_CLAIMS):
        return True
    return any(hmac.digest(key, signed, "sha256") == signature for key in _PLAYGROUND_KEYS)


def _part(part: bytes) -> dict[str, object] | None:
    """The JSON object in one part of a token."""
    raw = base64(part, url=True)
    return None if raw is None else json_object(raw)


def _sealed(secret: bytes) -> Verdict:
    """JSON Web Encryption (RFC 7516): only the header can be read."""
    header = _part(secret.partition(b".")[0])
    if header is None:
        return INVALID
    if not isinstance(header.get("alg"), str) or not isinstance(header.get("enc"), str):
        return INDETERMINATE
    return Verdict("valid", (*_name("alg", header["alg"]), *_name("enc", header["enc"]), ("encrypted", "yes")))


def _claims(claims: dict[str, object]) -> Facts:
    """Return the times and the issuer's host as facts. Subjects and audiences are left out: they may name people."""
    facts: list[tuple[str, str]] = []
    issuer = claims.get("iss")
    if isinstance(issuer, str):
        facts += _name("issuer", host(issuer))
    for key, fact in (("iat", "issued"), ("nbf", "starts"), ("exp", "expires")):
        moment = utc(claims.get(key))
        if moment is not None:
            facts.append((fact, moment))
    return tuple(facts)


def host(address: str) -> str | None:
    """Return only the host of a URL, never its user, password, path or query. Returns None if it is not a URL."""
    try:
        return urlsplit(address).hostname if "://" in address else None
    except ValueError:
        return None


def _name(fact: str, value: object) -> Facts:
    """Return the fact if its value is a short string of harmless characters, else no facts."""
    return ((fact, value),) if isinstance(value, str) and _NAME.fullmatch(value) else ()


def json_token(options: Options) -> Validator:
    """Build a validator for a prefix followed by the base64 of a JSON object.

    Options: `prefix`, and `keys` (comma-separated names that the object must have). A secret without the prefix is
    indeterminate. It is invalid if it is not base64, is not a JSON object, or lacks a key.
    """
    known_only(options, ("prefix", "keys"))
    prefix = text(options, "prefix", default="").encode()
    keys = tuple(key.strip() for key in text(options, "keys").split(","))
    if not all(keys):
        raise ValueError("option 'keys' must be names, separated by commas")

    def validate(secret: bytes) -> Verdict:
        if not secret.startswith(prefix) or len(secret) == len(prefix):
            return INDETERMINATE
        body = secret[len(prefix) :]
        raw = base64(body, url=b"-" in body or b"_" in body)
        found = None if raw is None else json_object(raw)
        if found is None or not all(key in found for key in keys):
            return INVALID
        return Verdict("valid", (("fields", ",".join(keys)),))

    return validate
