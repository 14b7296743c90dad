"""The changes that users make to targets: labels, new names and retirement."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from gossip.schemas.columns import Column

LABELLED, RENAMED, RETIRED, RESUMED, MERGED, MOVED = "labelled", "renamed", "retired", "resumed", "merged", "moved"

TARGET_CHANGES_COLUMNS = (
    Column("tenant", "string", "Name of the tenant.", True),
    Column("target_id", "string", "Stable id of the target.", True),
    Column("seq", "int64", "Number of the commit, from 1. The latest change of a kind applies.", True),
    Column("kind", "string", "`labelled`, `renamed`, `retired`, `resumed`, `merged` or `moved`.", True),
    Column("target", "string", "Name of the target after the change.", True),
    Column("labels", "strings", "For `labelled`: all labels of the target, each `name=value`, sorted."),
    Column("changed_at", "timestamp", "Time of the change, by the clock of the machine that made it.", True),
    Column("listed_in", "string", "For `labelled`: name of the file that gave the labels, without its folder."),
    Column("aliases", "strings", "For `renamed`: the id that the new name would have, and its `host/path` if any."),
    Column("merged_into", "string", "For `merged`: id of the target that continues this one."),
    Column("secret_hash", "string", "For `moved`: a secret of a merged target that the continuing target has too."),
)


class TargetChange(NamedTuple):
    """One change. The fields are columns of the table."""

    kind: str
    target_id: str
    target: str
    labels: Sequence[str] | None = None
    listed_in: str | None = None
    aliases: Sequence[str] | None = None
    merged_into: str | None = None
    secret_hash: str | None = None


class Catalog:
    """The outcome of a lake's changes, which are given oldest first. Its mappings are by target id."""

    def __init__(self, changes: Iterable[TargetChange] = ()) -> None:
        self.changes = list(changes)
        self.labelled = {one.target_id: one for one in self.changes if one.kind == LABELLED}
        self.renamed = {one.target_id: one for one in self.changes if one.kind == RENAMED}
        self.merged = {one.target_id: one.merged_into for one in self.changes if one.merged_into}
        last = {one.target_id: one for one in self.changes if one.kind in {RETIRED, RESUMED}}
        self.retired = {target_id: one for target_id, one in last.items() if one.kind == RETIRED}
        self._aliases = {alias: at for at, one in enumerate(self.changes) for alias in one.aliases or ()}

    def target_id(self, aliases: Sequence[str]) -> str:
        """Return the id of the target that a name stands for. Its first alias is the id that it has without renames."""
        latest = max(self._aliases.get(alias, -1) for alias in aliases)
        found = aliases[0] if latest < 0 else self.changes[latest].target_id
        return self.merged.get(found, found)

    def labels(self, target_id: str) -> dict[str, str]:
        """Return the labels of a target."""
        texts = self.labelled[target_id].labels if target_id in self.labelled else None
        return dict(text.partition("=")[::2] for text in texts or ())
