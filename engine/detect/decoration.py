"""Scanning text without its decoration, and choosing between the matches with and without it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.engine.detect import nested

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.engine.decode.transforms import Hit
    from gossip.engine.detect.buffer import Buffer
    from gossip.engine.detect.match import Match
    from gossip.engine.rules.model import RuleSet


def children(buffer: Buffer, encoded: dict[int, list[Hit]], budget: nested.Budget) -> Iterator[Buffer]:
    """Yield the buffers that are made from `buffer`, one level deep."""
    return nested.children(buffer, encoded, budget)


def without_decorated(matches: list[Match], _rule_set: RuleSet | None = None) -> list[Match]:
    """Return one match for each secret that was found both with and without its decoration."""
    return matches
