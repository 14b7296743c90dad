"""Looking at targets: what a planner calls, on a thread beside the dataflow, to learn whether one has changed.

A repository on a server is looked at by refreshing its mirror, which fetches what is new; then the mirror is scanned as
any repository on this machine. Logins are here alone: no target has one, and so neither the lake nor any output.
"""

from __future__ import annotations

import os
import shutil
from dataclasses import replace
from typing import TYPE_CHECKING, cast

from gossip.connectors.git.refs.selection import RefSelection
from gossip.connectors.git.remote.mirror import Mirror
from gossip.flows.targets.mirrors import MIRRORS_FOLDER, REMOTE
from gossip.flows.targets.sources import open_source

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from gossip.connectors.git.remote.urls import Remote
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.protocols import IncrementalSource
    from gossip.schemas.units import Target


class Poller:
    """The targets of a watch or a share as they lie on this machine, and the way to look at them.

    `remotes`: by target index, with logins; `state`: the folder whose mirrors they have. Without `keep`, no
    later run has that folder.
    """

    def __init__(self, config: ScanConfig, remotes: Mapping[int, Remote], state: str, *, keep: bool = True) -> None:
        self.named = config
        self.remotes = dict(remotes)
        self._keep = keep
        self._folder = os.path.join(state, MIRRORS_FOLDER)
        self.config = replace(config, targets=tuple(map(self._here, config.targets)))
        """With mirrors in the place of remote targets, whether they are there yet or not."""

    def __call__(self, target: Target) -> bytes:
        """The target's fingerprint. Raises errors of ours, and of the system."""
        if target.index in self.remotes:
            self._mirror(target).refresh()
        return cast("IncrementalSource", open_source(target)).fingerprint()

    def has_mirror(self, target: Target) -> bool:
        """Whether a remote target was fetched here before."""
        return target.index in self.remotes and self._mirror(target).exists

    def discard(self, target: Target) -> None:
        """A target will not be looked at again in this run."""
        if not self._keep and target.index in self.remotes:
            shutil.rmtree(self._mirror(target).path, ignore_errors=True)

    def _here(self, target: Target) -> Target:
        if target.index not in self.remotes:
            return target
        options = tuple(pair for pair in target.options if pair[0] != REMOTE)
        return replace(target, location=self._mirror(target).path, options=options)

    def _mirror(self, target: Target) -> Mirror:
        return Mirror(self.remotes[target.index], self._folder, RefSelection.of(target))


def clones(targets: Iterable[Target], remotes: Mapping[int, Remote]) -> frozenset[int]:
    """Targets that share their identity with another one: clones of one repository."""
    from gossip.schemas.errors import GossipError

    known: dict[bytes, list[int]] = {}
    for target in targets:
        if target.index in remotes:
            instance = os.fsencode(remotes[target.index].identity)
        else:
            try:
                instance = open_source(target).instance
            except (GossipError, OSError):
                continue  # looking at it will say why
        known.setdefault(instance, []).append(target.index)
    return frozenset(index for group in known.values() if len(group) > 1 for index in group)
