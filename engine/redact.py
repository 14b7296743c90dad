"""The redacted preview of a secret."""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING

from gossip.engine.limits import PREVIEW_CHARS_MAX

if TYPE_CHECKING:
    from gossip.engine.rules.model import Rule

_SHOWN_PART = 5
"""At most one character in this many is shown, so that a short secret stays secret."""
_PASSWORD_WORDS = ("basic", "connection", "credential", "generic", "pass", "pwd")


def preview(secret: bytes, rule: Rule | None = None) -> str:
    """The first few printable characters, then how many bytes there are: `ghp_...(40)`.

    A token begins with its provider's prefix. No character is shown if `rule` may find a password, which has none.
    """
    hidden = rule is not None and (rule.scorer or finds_passwords(rule.id, rule.description, *rule.tags))
    shown = b"" if hidden else secret[: min(PREVIEW_CHARS_MAX, len(secret) // _SHOWN_PART)]
    text = "".join(chr(byte) if 0x21 <= byte < 0x7F else "." for byte in shown)
    return f"{text}...({len(secret)})"


@cache
def finds_passwords(*texts: str) -> bool:
    """Whether a rule with this id, description and tags may find passwords."""
    return any(word in text.lower() for text in texts for word in _PASSWORD_WORDS)
