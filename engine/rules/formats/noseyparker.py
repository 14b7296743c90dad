"""Rules of Nosey Parker."""

from __future__ import annotations

from typing import Any

from gossip.engine.rules.formats.translate import translated
from gossip.engine.rules.formats.yaml import common, entry_reader
from gossip.engine.rules.loading import Loading

_KEYS = frozenset(
    {"categories", "description", "examples", "id", "name", "negative_examples", "pattern", "references", "visible"}
)
FUZZY = "fuzzy"
"""A category of rules that find more than secrets."""


def tables(entries: list[dict[str, Any]], path: str, loading: Loading) -> list[dict[str, Any]]:
    """Convert Nosey Parker's rules to tables of Gossip's format."""
    return loading.each(_table, ((entry, index, path, loading) for index, entry in enumerate(entries)))


def _table(entry: dict[str, Any], index: int, path: str, loading: Loading) -> dict[str, Any]:
    reader = entry_reader(entry, index, path, _KEYS, loading)
    made = common(reader)
    # In Nosey Parker all groups are parts of a finding; here the first non-empty one is the secret.
    made["regex"], _ = translated(reader.text("pattern"), reader)
    made["confidence"] = 3 if FUZZY in made["tags"] or "generic" in made["tags"] else 6
    return made
