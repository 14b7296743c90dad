"""ASCII-armoured private keys: PEM of every kind, the OpenSSH format, and base64 of either."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from gossip.engine.validators.base import INDETERMINATE, INVALID, Facts, Verdict
from gossip.engine.validators.codec import base64, json_object
from gossip.schemas import lazy

if TYPE_CHECKING:
    from collections.abc import Iterator

_BEGIN: Final = lazy.regex(rb"-----BEGIN ([A-Z0-9][A-Z0-9 -]{0,40})-----")
_ENCODED: Final = lazy.regex(rb"[A-Za-z0-9+/]+={0,2}")
_SUMMED: Final = lazy.regex(rb"([A-Za-z0-9+/]+={0,2})(=[A-Za-z0-9+/]{4})?")
"""The body of an armoured key, and the checksum that OpenPGP has below it."""
_HEADER: Final = lazy.regex(rb"[A-Za-z][A-Za-z0-9-]*:.*")
_CONTINUED: Final = lazy.regex(rb"""["'][ \t]*+\+?[ \t]*+(?=[\r\n]|\Z)|(?:(?<=[\r\n])|\A)[ \t]*+\+?[ \t]*+["']""")
"""The quotes and plus sign with which a string literal continues on the next line."""
_ESCAPED_LINE: Final = lazy.regex(rb"\\+[nr]")
_CIPHER: Final = lazy.regex(rb"DEK-Info:[ \t]*([A-Z0-9]{3,12}-[A-Z0-9-]{3,12}),[0-9A-Fa-f]{16,32}")

_LINE_CHARS: Final = {b"OPENSSH PRIVATE KEY": 70}
"""The line length of a key's body, if it is not the 64 of RFC 7468."""

_LOCKED: Final = Verdict("valid", (("encrypted", "yes"),), locked=True)

_DER_LABELS: Final = frozenset(
    {b"PRIVATE KEY", b"RSA PRIVATE KEY", b"EC PRIVATE KEY", b"DSA PRIVATE KEY", b"ENCRYPTED PRIVATE KEY"}
)
_SIGSTORE_LABELS: Final = frozenset({b"ENCRYPTED COSIGN PRIVATE KEY", b"ENCRYPTED SIGSTORE PRIVATE KEY"})
_OPENSSH_MAGIC: Final = b"openssh-key-v1\0"
_PBES2_OID: Final = bytes.fromhex("06092a864886f70d01050d")
_PKCS5_OID: Final = bytes.fromhex("06092a864886f70d0105")
_PKCS12_OID: Final = bytes.fromhex("060a2a864886f70d010c01")


def armoured(secret: bytes) -> Verdict:
    """Check a private key between its BEGIN and END lines. It is parsed, but never decrypted.

    Handles indentation, escaped line ends and concatenated string literals. A truncated, commented or unknown kind of
    key is indeterminate. A body that is valid base64 of something that cannot be a key is invalid.
    """
    begin = _BEGIN.search(secret)
    end = secret.find(b"-----END " + begin[1] + b"-----", begin.end()) if begin else -1
    if begin is None or end < 0:
        return INDETERMINATE
    label = begin[1]
    headers, body = _contents(secret[begin.end() : end])
    raw = base64(body) if _ENCODED.fullmatch(body) else None
    if raw is None:
        return INDETERMINATE
    if b"Proc-Type:" in headers:
        return _legacy_encrypted(headers, raw)
    if label == b"OPENSSH PRIVATE KEY":
        return _openssh(raw)
    if label in _SIGSTORE_LABELS:
        return _sigstore(raw)
    if label in _DER_LABELS:
        return _der(raw, encrypted=label.startswith(b"ENCRYPTED"))
    return INDETERMINATE


def as_saved(secret: bytes) -> bytes:
    """Return an armoured key as its own program would save it, undoing any later indenting, quoting or rewrapping.

    Any other secret is returned with Unix line ends and is otherwise unchanged.
    """
    begin = _BEGIN.match(secret)
    end = b"-----END " + begin[1] + b"-----" if begin else b""
    if begin and secret.endswith(end):
        headers, body = _contents(secret[begin.end() : -len(end)])
        if found := _SUMMED.fullmatch(body):
            width = _LINE_CHARS.get(begin[1], 64)
            lines = [found[1][at : at + width] for at in range(0, len(found[1]), width)]
            above, below = [headers] if headers else [], [found[2]] if found[2] else []
            return b"\n".join([begin[0], *above, *([b""] if above or below else []), *lines, *below, end])
    return secret.replace(b"\r\n", b"\n")


def encoded(secret: bytes) -> Verdict:
    """Check the base64 of an armoured private key, as in Kubernetes files. Other base64 is indeterminate."""
    raw = base64(b"".join(secret.split()))
    return INDETERMINATE if raw is None else armoured(raw)


def _contents(body: bytes) -> tuple[bytes, bytes]:
    """Return the header lines of an armoured key, and its base64 without separators."""
    text = _ESCAPED_LINE.sub(b"\n", body) if b"\\" in body else body
    if b'"' in text or b"'" in text:
        text = _CONTINUED.sub(b"", text)
    headers: list[bytes] = []
    lines: list[bytes] = []
    for line in text.splitlines():
        kept = line.strip(b" \t,;\\\"'")
        if kept:
            (headers if not lines and _HEADER.fullmatch(kept) else lines).append(kept)
    return b"\n".join(headers), b"".join(b"".join(lines).split())


def _legacy_encrypted(headers: bytes, raw: bytes) -> Verdict:
    """Check a key encrypted as in RFC 1421. Only the cipher's name and the block alignment can be checked."""
    found = _CIPHER.search(headers)
    if found is None or b"ENCRYPTED" not in headers or len(raw) < 32 or len(raw) % 8:
        return INDETERMINATE
    return Verdict("valid", (("encrypted", "yes"), ("cipher", found[1].decode())), locked=True)


def _der(raw: bytes, *, encrypted: bool) -> Verdict:
    """Check a DER key: a SEQUENCE that begins with a version or, if it is encrypted, with an algorithm.

    `cryptography` parses the rest, but a key that it refuses is only indeterminate: curves and sizes lose support while
    their keys are still in use, and a truncated key is still a partial leak.
    """
    inner = _sequence(raw)
    if inner is None:
        return INVALID
    if inner[:1] != b"\x30" and inner[:2] != b"\x02\x01":
        return INVALID
    if encrypted:
        known = _PBES2_OID in inner[:40] or _PKCS5_OID in inner[:40] or _PKCS12_OID in inner[:40]
        return _LOCKED if known and inner[:1] == b"\x30" else INDETERMINATE
    facts = _parsed(raw)
    return INDETERMINATE if facts is None else Verdict("valid", (*facts, ("encrypted", "no")))


def _sequence(raw: bytes) -> bytes | None:
    """The contents of the DER SEQUENCE that `raw` begins with, as far as they go; None for anything else."""
    if len(raw) < 2 or raw[0] != 0x30:
        return None
    size = raw[1]
    if size == 0x80 or size > 0x84:
        return None
    return raw[2 + max(size - 0x80, 0) :]


def _parsed(raw: bytes) -> Facts | None:
    """Return the type and size of an unencrypted key, or None if `cryptography` cannot read it."""
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.asymmetric import ec, rsa
    from cryptography.hazmat.primitives.serialization import load_der_private_key

    try:
        # Testing the primes of a large RSA key takes seconds, and is not needed to check its structure.
        key = load_der_private_key(raw, None, unsafe_skip_rsa_key_validation=True)
    except (ValueError, TypeError, UnsupportedAlgorithm):
        return None
    if isinstance(key, rsa.RSAPrivateKey):
        return (("type", "RSA"), ("bits", str(key.key_size)))
    if isinstance(key, ec.EllipticCurvePrivateKey):
        return (("type", "EC"), ("curve", key.curve.name))
    # Compare by name, because `cryptography` warns on any access to its DSA key class.
    kind = type(key).__name__.removesuffix("PrivateKey").lstrip("_")
    return (("type", kind), ("bits", str(key.key_size))) if kind == "DSA" else (("type", kind),)  # type: ignore[union-attr]


def _strings(raw: bytes) -> Iterator[bytes]:
    """Yield strings in SSH wire format (a four-byte length, then the bytes), stopping at a truncated one."""
    at = 0
    while at + 4 <= len(raw):
        end = at + 4 + int.from_bytes(raw[at : at + 4], "big")
        if end > len(raw):
            return
        yield raw[at + 4 : end]
        at = end


def _openssh(raw: bytes) -> Verdict:
    """Check an OpenSSH key (PROTOCOL.key). Unencrypted, its private part begins with two equal check numbers."""
    if not raw.startswith(_OPENSSH_MAGIC):
        return INVALID
    at = len(_OPENSSH_MAGIC)
    names = list(_strings(raw[at:]))[:3]
    if len(names) < 3:
        return INVALID
    cipher = names[0]
    at += sum(4 + len(name) for name in names)
    rest = list(_strings(raw[at + 4 :]))
    if int.from_bytes(raw[at : at + 4], "big") != 1 or len(rest) < 2:
        # Several keys, or a truncated one. OpenSSH writes neither, but neither proves a fake.
        return INDETERMINATE
    public, private = rest[0], rest[1]
    facts = _ssh_facts(public)
    if cipher != b"none":
        shown = cipher.decode("ascii", "replace") if re.fullmatch(rb"[a-z0-9@.-]{1,60}", cipher) else "unknown"
        return Verdict("valid", (*facts, ("encrypted", "yes"), ("cipher", shown)), locked=True)
    if len(private) < 8 or private[:4] != private[4:8]:
        return INVALID
    return Verdict("valid", (*facts, ("encrypted", "no")))


def _ssh_facts(public: bytes) -> Facts:
    """Return the type and, for RSA, the size of an SSH key, read from its public part."""
    parts = list(_strings(public))
    if not parts or re.fullmatch(rb"[a-z0-9@.-]{1,60}", parts[0]) is None:
        return ()
    kind = parts[0].decode()
    if kind == "ssh-rsa" and len(parts) == 3:
        return (("type", kind), ("bits", str(int.from_bytes(parts[2], "big").bit_length())))
    return (("type", kind),)


def _sigstore(raw: bytes) -> Verdict:
    """Check a Cosign key: JSON that names its key derivation function and cipher."""
    found = json_object(raw)
    if found is None:
        return INVALID
    if not {"kdf", "cipher", "ciphertext"} <= found.keys():
        return INDETERMINATE
    return _LOCKED
