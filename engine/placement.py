"""The second stage of judging a match: its confidence in a file of a given role and language."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.engine.roles import role_of
from gossip.schemas.finding import LEVEL_MEDIUM_MIN
from gossip.schemas.roles import SAMPLE_ROLES

if TYPE_CHECKING:
    from gossip.engine.rules.model import Rule

_QUOTING = frozenset(
    "c cc cjs cpp cs cxx dart go h hpp java js jsx kt kts lua m mjs mm php py rb rs scala swift ts tsx".split()
)
"""The file extensions of languages in which every string literal has quotes."""
_LOW_MAX = LEVEL_MEDIUM_MIN - 1


def lowering(rule: Rule, path: str, members: tuple[str, ...], *, expression: bool) -> str:
    """Return the reason why a match is `low` in this file, or an empty string. See `Match.expression`."""
    if not rule.depends_on_role:
        return ""
    if (role := role_of(path, members)) in SAMPLE_ROLES:
        return f"the value has no provider's format, and the file's role is {role}"
    # It is not dropped, because the line may be part of a string that spans several lines.
    if expression and (path, *members)[-1].rpartition(".")[2].lower() in _QUOTING:
        return "a value without quotes is not a literal in the file's language"
    return ""


def lowered(confidence: int) -> int:
    """Return the `low` confidence that corresponds to one of the scorer. The order of values is kept.

    >>> [lowered(confidence) for confidence in (4, 5, 6, 7)]
    [1, 1, 2, 3]
    """
    return min(max(confidence - LEVEL_MEDIUM_MIN, 1), _LOW_MAX, confidence)
