"""Places the local copies of issues and other content among the mirrors, and updates them in place of a fetch."""

from __future__ import annotations

from collections.abc import Iterable

from gossip.schemas.errors import GossipError
from gossip.schemas.units import HOST_CONTENT, Target


def has_copy(target: Target) -> bool:
    """Whether a target is read from a local copy of what the API of a Git host gives."""
    return target.kind == HOST_CONTENT


def with_copy(target: Target, folder: str, *, fetched: bool = False) -> Target:
    """Return a target with its copy in a folder of mirrors, if it has one. Unless `fetched`, its plan updates it."""
    if not has_copy(target):
        return target
    from gossip.connectors.content.target import as_copied

    return as_copied(target, folder, fetched=fetched)


def copies_of(targets: Iterable[Target], folder: str) -> dict[int, Target]:
    """Return by index the targets that have copies, for a caller that will update them."""
    return {one.index: with_copy(one, folder, fetched=True) for one in targets if has_copy(one)}


def update_copy(target: Target) -> str:
    """Update the copy of a target. Returns the reason if it cannot be used, and otherwise an empty string."""
    from gossip.connectors.content.source import ContentSource

    try:
        ContentSource(target).fingerprint()
    except GossipError as err:
        return str(err)
    return ""
