"""The changes that users and listings make to targets: labels, new names, retirement and deletion."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from gossip.schemas.columns import Column

LABELLED, RENAMED, RETIRED, RESUMED, MERGED, MOVED = "labelled", "renamed", "retired", "resumed", "merged", "moved"
GONE, RETURNED = "gone", "returned"
GONE_NOTE = "repository-gone"
"""The label of a target whose repository is gone, and the note in the summary of its organisation's scans."""
MIRROR = "mirror:"
"""Begins the last alias of a rename that a listing has shown. The identity that names the target's mirror follows."""

TARGET_CHANGES_COLUMNS = (
    Column("tenant", "string", "Name of the tenant.", True),
    Column("target_id", "string", "Stable id of the target.", True),
    Column("seq", "int64", "Number of the commit, from 1. The latest change of a kind applies.", True),
    Column(
        "kind", "string", "`labelled`, `renamed`, `retired`, `resumed`, `merged`, `moved`, `gone` or `returned`.", True
    ),
    Column("target", "string", "Name of the target after the change.", True),
    Column("labels", "strings", "For `labelled`: all labels of the target, each `name=value`, sorted."),
    Column("changed_at", "timestamp", "Time of the change, by the clock of the machine that made it.", True),
    Column("listed_in", "string", "For `labelled`: the list's name, without its folder. For `gone`: organisations."),
    Column(
        "aliases", "strings", "For `renamed`: the new name's own id; if any, its `host/path` and `mirror:IDENTITY`."
    ),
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

    @property
    def mirror(self) -> str:
        """The identity that names the target's mirror, if this is a rename that a listing has shown."""
        last = self.aliases[-1] if self.aliases else ""
        return last.removeprefix(MIRROR) if last.startswith(MIRROR) else ""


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
        last = {one.target_id: one for one in self.changes if one.kind in {GONE, RETURNED}}
        self.gone = {target_id: one for target_id, one in last.items() if one.kind == GONE}
        self.mirrors = {one.target_id: one.mirror for one in self.changes if one.mirror}

    def target_id(self, aliases: Sequence[str]) -> str:
        """Return the id of the target that a name stands for. Its first alias is the id that it has without renames."""
        latest = max(self._aliases.get(alias, -1) for alias in aliases)
        found = aliases[0] if latest < 0 else self.changes[latest].target_id
        return self.merged.get(found, found)

    def labels(self, target_id: str) -> dict[str, str]:
        """Return the labels of a target."""
        texts = self.labelled[target_id].labels if target_id in self.labelled else None
        return dict(text.partition("=")[::2] for text in texts or ())

    def is_former_name(self, aliases: Sequence[str]) -> bool:
        """Whether a name stands for a target that has been given another one."""
        last = self.renamed.get(self.target_id(aliases))
        return last is not None and set(aliases).isdisjoint(last.aliases or ())

    def renamed_by_user(self, target_id: str) -> bool:
        """Whether a target has its current name from `gossip targets rename`."""
        return target_id in self.renamed and not self.renamed[target_id].mirror

    def merging(self, renamed: TargetChange, others: Sequence[str]) -> list[TargetChange]:
        """Return a rename, followed by the changes that merge the targets which already have the new name."""
        target_id, name = renamed.target_id, renamed.target
        changes = [renamed, *(TargetChange(MERGED, other, name, merged_into=target_id) for other in others)]
        changes += (TargetChange(RENAMED, other, name) for other in others)
        everyone = [*others, target_id]
        if labelled := next((self.labelled[one] for one in everyone if self.labels(one)), None):
            changes += (labelled._replace(target_id=one, target=name) for one in everyone)
        # A user may have retired one of the two only to hide its duplicates.
        if not all(one in self.retired for one in everyone):
            changes += (TargetChange(RESUMED, one, name) for one in everyone if one in self.retired)
        return changes
