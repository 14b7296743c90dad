"""The source line of a secret, with every secret on it masked. It is shown to people, and never stored."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from gossip.schemas.live import SecretPlace


class Excerpt(NamedTuple):
    """A line in three parts. `before` and `after` are untrusted text."""

    before: str
    mask: str
    """Stands in the place of the secret."""
    after: str


SourceLines = Callable[[SecretPlace], Excerpt | None]
"""Returns the line of an occurrence, or None if it cannot be read again. Ask for those of one document in a row."""
