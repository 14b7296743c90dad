"""The inputs of an evaluation: the labels of a corpus, and the places that a scanner reported."""

from __future__ import annotations

from typing import Literal, NamedTuple

Truth = Literal["T", "F", "X"]
"""A credential (T), not a credential (F), or a placeholder or test value (X), which does not count as one."""

View = Literal["core", "all"]

SET_ASIDE = frozenset(
    {
        "AWS Multi",
        "AWS S3 Bucket",
        "Firebase Domain",
        "Google Multi",
        "Nonce",
        "Salt",
        "Tencent WeChat API App ID",
        "UUID",
    }
)
"""Categories that the core view leaves out: values that are public or not secret, and rows that group other rows."""

LEVELS = {"low": 2, "medium": 5, "high": 8}
"""The confidence assumed for a scanner that reports only levels: the middle of each of our levels."""


class Label(NamedTuple):
    """One row of a corpus. Lines are 1-based and inclusive."""

    path: str
    first: int
    last: int
    truth: Truth
    category: str


class Hit(NamedTuple):
    """One finding of any scanner, by location and without its text. Lines are 1-based and inclusive."""

    path: str
    first: int
    last: int
    rule: str
    confidence: float
    """0 to 10, whatever the scanner's own scale."""


def repository_of(path: str) -> str:
    """The stratum of a path: its first component, or the one below a leading `data`."""
    parts = path.split("/")
    return parts[1] if parts[0] == "data" and len(parts) > 2 else parts[0]
