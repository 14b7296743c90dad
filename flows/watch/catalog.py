"""Keeps a running watch informed of the renames, labels and retirements that any machine records in its lake."""

from __future__ import annotations

import math
import time
from functools import partial
from typing import TYPE_CHECKING

from gossip.connectors.git.repository import origin_of
from gossip.connectors.state.catalog import catalog_version, copied_catalog, copy_catalog
from gossip.flows.run.catalog import Catalogued, catalogued
from gossip.flows.run.identities import with_identities
from gossip.flows.service.background import Background
from gossip.flows.targets.mirrors import is_waiting
from gossip.schemas.rows import encodable

if TYPE_CHECKING:
    from gossip.connectors.state.folder import State
    from gossip.flows.targets.labels import Listed
    from gossip.flows.watch.settings import WatchSettings

CHECK_SECONDS = 60.0
"""The time between two reads of a lake in a store. A change in a folder is noticed at the next tick."""


class CatalogFollower:
    """Lives as long as the watch."""

    current: Catalogued

    def __init__(self, state: State) -> None:
        self._state, self._task = state, Background()
        self._recorded: tuple[Listed, ...] = ()
        self._origins: list[str] = []
        self._version: str | None = None
        self._due, self._commits = math.inf, -1
        self._reading = self._behind = False

    def look_up(self, settings: WatchSettings) -> Catalogued:
        """Look up the targets of some settings, and make them the `current` ones. Raises GossipError."""
        self._behind, self._version = True, catalog_version(self._state)
        config = with_identities(settings.config, self._state, shared=settings.share is not None)
        # Labels are recorded once, or two watches whose files disagree would keep overwriting each other's.
        found = catalogued(config, self._state, () if settings.listed == self._recorded else settings.listed)
        names = {one.target for one in found.catalog.retired.values()}
        absent = {name for name in settings.absent if encodable(name) in names}
        self.current, self._recorded = found._replace(retired=found.retired | absent), settings.listed
        self._origins = _origins(settings) if found.catalog.renamed else []
        self._behind, self._due = False, min(self._due, time.monotonic() + CHECK_SECONDS)
        return self.current

    def has_other_ids(self, settings: WatchSettings) -> bool:
        """Return whether a clone has been given another origin, which may be the new name of a target."""
        return bool(self._origins) and _origins(settings) != self._origins

    def tick(self, now: float, commits: int) -> bool:
        """Return whether the targets must be looked up again. `commits` counts those of the running cluster."""
        if self._task.running:
            return False
        version, catalog = catalog_version(self._state), self.current.catalog
        if self._reading:
            self._reading, copy = False, copied_catalog(self._state, self.current.config.tenant, version)
            return copy is not None and copy.changes != catalog.changes
        if now >= self._due:
            move = bool(catalog.merged) and commits != self._commits
            self._due, self._commits = now + CHECK_SECONDS, commits
            if move or version is None or self._behind:
                self._reading = self._task.start("read the changes of targets", partial(self._read, move=move))
        return version != self._version

    def _read(self, *, move: bool) -> None:
        from gossip.connectors.lake.merged_targets import move_secrets

        if move:
            move_secrets(self._state.lake, self.current.config.tenant)
        copy_catalog(self._state, self.current.config.tenant)

    def end(self) -> None:
        """Stop the task in progress."""
        self._task.wait(0)


def _origins(settings: WatchSettings) -> list[str]:
    return [origin_of(one.location) for one in settings.config.targets if one.kind == "git" and not is_waiting(one)]
