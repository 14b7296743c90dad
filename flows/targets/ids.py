"""Computes the ids of targets as the user named them, without fetching anything."""

from __future__ import annotations

from dataclasses import replace

from gossip.connectors.git.remote.hosts import repository_key
from gossip.connectors.git.repository import origin_of
from gossip.engine.findings import item_of
from gossip.flows.targets.mirrors import is_waiting
from gossip.flows.targets.sources import opened
from gossip.schemas.errors import GossipError
from gossip.schemas.units import Target


def item_named(target: Target) -> bytes:
    """Return the id of a target, or a substitute if it cannot be opened."""
    # The round of a target without an id will report the error, which any shard can do.
    return item_if_readable(target) or item_of(target.kind, target.name.encode("utf-8", "surrogateescape"))


def item_if_readable(target: Target) -> bytes:
    """Return the id of a target; empty if it cannot be opened."""
    try:
        with opened(replace(target, kind="lost") if is_waiting(target) else target) as source:
            return target.kept_item(item_of(source.connector, source.instance))
    except (GossipError, OSError):
        return b""


def aliases_of(target: Target) -> list[str]:
    """Return what a rename recognizes a target by: its id, and a key that all spellings of its URL share, if any."""
    url = target.location if is_waiting(target) else origin_of(target.location) if target.kind == "git" else ""
    return [item_named(target).hex(), *filter(None, [url and repository_key(url)])]
