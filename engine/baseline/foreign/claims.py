"""Claims: secrets that another scanner was configured to ignore, identified in that scanner's own way."""

from __future__ import annotations

import hashlib
import hmac
import posixpath
import re
from dataclasses import dataclass, field

DIGEST_BYTES = {"sha1": 20, "sha256": 32}
_REDACTED = "REDACTED"
_UP = re.compile(r"(?:\.\./)+")
_WHOLE = re.compile(r"([0-9]{1,9})(?:\.0+)?")
"""A whole number, also in the form `12.0` that programs with only floats write."""


class UnreadError(ValueError):
    """A file is malformed. The message never quotes its content."""


@dataclass(frozen=True)
class Claim:
    """One ignored secret. A digest or the secret itself identifies it anywhere; a place, only at that place."""

    shown: str
    """The place or digest for display, never the secret."""
    reason: str = ""
    digests: tuple[tuple[str, str], ...] = ()
    """(`sha1`, `sha256`, `hmac-sha256` or `detect-secrets`, hex in lower case)."""
    mark: str = ""
    """A fixed part of the secret, such as a GitHub token's prefix, if the other scanner recorded only that."""
    secrets: tuple[bytes, ...] = field(default=(), repr=False)
    """The secret itself, if the other scanner recorded it. Used only for the comparison."""
    path: str = ""
    line: int = 0
    """1-based; 0 if unknown."""
    commit: str = ""
    rule: str = ""
    """The other scanner's rule id."""
    problem: str = ""
    """The reason why the claim is unusable; empty if it is usable."""

    @property
    def by_content(self) -> bool:
        """Whether the claim identifies the secret by a digest or by its value."""
        return bool(self.digests or self.secrets)

    @property
    def by_place(self) -> bool:
        """Whether the place may be used. If the content is known too, only a place in a commit is reliable enough."""
        return bool(self.path and self.line) and (bool(self.commit) or not self.by_content)


def plain_path(path: str) -> str:
    """A path in the form that findings use: forward slashes, normalised, and without `../`.

    >>> plain_path("./a\\\\b//c"), plain_path("../app/c")
    ('a/b/c', 'app/c')
    """
    return _UP.sub("", posixpath.normpath(path.replace("\\", "/"))) if path else ""


def place_of(path: str, line: int, commit: str = "") -> str:
    """A place formatted as `commit:path:line`, without the parts that are unknown."""
    return f"{commit[:12] + ':' if commit else ''}{path}{f':{line}' if line else ''}"


def digest(kind: str, secret: bytes, key: bytes) -> str:
    """The digest of a secret as other scanners make it. Raises ValueError for a kind that is not known."""
    if kind == "hmac-sha256":
        return hmac.new(key, secret, "sha256").hexdigest()
    if kind not in DIGEST_BYTES:
        raise ValueError(f"digest {kind!r} is not known")
    return hashlib.new(kind, secret, usedforsecurity=False).hexdigest()


def text_of(value: object) -> str:
    """A value of foreign JSON or YAML if it is a string, else the empty string."""
    return value if isinstance(value, str) else ""


def number_of(value: object) -> int:
    """A value of foreign JSON, YAML or CSV as a line number; 0 if it is not one."""
    if isinstance(value, str | float):
        found = _WHOLE.fullmatch(str(value).strip())
        value = int(found[1]) if found else 0
    return value if isinstance(value, int) and not isinstance(value, bool) and value > 0 else 0


def secrets_of(*values: object) -> tuple[bytes, ...]:
    """The distinct clear-text secrets among `values`. Redacted ones, ending in `...` or `REDACTED`, are dropped."""
    texts = [text for text in map(text_of, values) if text and not text.endswith((_REDACTED, "..."))]
    return tuple(dict.fromkeys(text.encode("utf-8", "surrogateescape") for text in texts))


def mapping_of(value: object) -> dict[str, object]:
    """A value of foreign JSON or YAML if it is an object, else an empty dict."""
    return {str(key): part for key, part in value.items()} if isinstance(value, dict) else {}
