"""Finds the targets of a lake by the names that a user types."""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from contextlib import suppress

from gossip.connectors.files.source import FileSource
from gossip.connectors.git.remote.hosts import repository_key
from gossip.connectors.git.remote.lost import LostSource
from gossip.connectors.git.remote.urls import is_remote
from gossip.engine.findings import item_of
from gossip.flows.targets.ids import aliases_of
from gossip.flows.targets.naming import targets_of
from gossip.flows.targets.urls import is_url
from gossip.schemas.errors import MisuseError
from gossip.schemas.rows import encodable
from gossip.schemas.target_changes import Catalog

_ID = re.compile(r"[0-9a-f]{8,64}")


class TargetNames:
    """The targets of a lake, without the merged ones. `scanned` has their last known names by id."""

    def __init__(self, scanned: Mapping[str, str], catalog: Catalog) -> None:
        self.names: dict[str, str] = {}
        """The current names by id."""
        self._catalog = catalog
        self._ids: defaultdict[str, set[str]] = defaultdict(set)
        """By current name, and by each alias of that name."""
        for target_id in scanned.keys() - catalog.merged.keys():
            last = catalog.renamed.get(target_id)
            name = self.names[target_id] = last.target if last else scanned[target_id]
            aliases = (last.aliases or ()) if last else (target_id, repository_key(name) if is_remote(name) else "")
            for alias in filter(None, (name, *aliases)):
                self._ids[alias].add(target_id)

    def having(self, aliases: Iterable[str]) -> set[str]:
        """Return the ids of the targets whose current name is, or has, one of some aliases."""
        return {target_id for alias in aliases for target_id in self._ids.get(alias, ())}

    def find(self, text: str) -> str:
        """Return the id of the one target with this name, former name or id. Raises MisuseError."""
        if not text:
            raise MisuseError("a target's name cannot be empty (is a variable unset?)")
        if text in self.names:  # it may also be the alias of a repository that has taken this one's name
            return text
        found = self.having([encodable(text)]) or self.having([encodable(os.path.abspath(text))])
        if not found and _ID.fullmatch(text):
            found = {target_id for target_id in self.names if target_id.startswith(text)}
        if not found:
            aliases = _possible_aliases(text)
            found = self.having(aliases) or {self._catalog.target_id([alias]) for alias in aliases} & self.names.keys()
        if not found:
            raise MisuseError(f"{text}: the lake has no such target; `gossip targets` lists its targets")
        if len(found) > 1:
            ids = ", ".join(sorted(target_id[:12] for target_id in found))
            raise MisuseError(f"{text}: names several targets; give one of the ids {ids} (`gossip targets -f csv`)")
        return found.pop()


def folder_id(path: str) -> str:
    """Return the id that a path has when it is scanned without Git. It need not exist."""
    return item_of(FileSource.connector, os.fsencode(os.path.realpath(path))).hex()


def _possible_aliases(text: str) -> list[str]:
    """Return the aliases of a name. A path that is gone may have been a folder, a bare repository or a worktree."""
    found = []
    with suppress(MisuseError):
        found += aliases_of(targets_of([text], "history", {})[0])
    if not (is_remote(text) or is_url(text)):
        real = os.fsencode(os.path.realpath(text))
        found += [folder_id(text), *(item_of(LostSource.connector, path).hex() for path in (real, real + b"/.git"))]
    return found
