"""Polling targets, on threads beside the dataflow, to learn whether they have changed.

A remote repository is polled by fetching into its mirror, which is then scanned like any local repository. Logins are
held only here: targets have none, so none can reach the lake or an output.
"""

from __future__ import annotations

import os
import shutil
from dataclasses import replace
from typing import TYPE_CHECKING, cast

from gossip.connectors.git.refs.selection import RefSelection
from gossip.connectors.git.remote.mirror import Mirror
from gossip.connectors.git.remote.pushed import PushedCommits
from gossip.flows.targets.mirrors import MIRRORS_FOLDER, REMOTE
from gossip.flows.targets.sources import open_source
from gossip.operators.rounds import Polled, Rounds
from gossip.operators.selection import selected, selection_of
from gossip.operators.target_list import TargetList
from gossip.schemas.errors import GossipError

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gossip.connectors.git.remote.urls import Remote
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.protocols import IncrementalSource
    from gossip.schemas.units import Target


class Poller:
    """Polls the targets of a watch or a shared scan, and knows where each is on this machine.

    `remotes` holds the remote targets by index, with their logins. Their mirrors are in the folder `state`, which later
    runs use too if `keep` is set.
    """

    def __init__(self, config: ScanConfig, remotes: Mapping[int, Remote], state: str, *, keep: bool = True) -> None:
        self.named = config
        self.remotes = dict(remotes)
        self._keep = keep
        self._folder = os.path.join(state, MIRRORS_FOLDER)
        self.config = replace(config, targets=tuple(map(self._localized, config.targets)))
        """The settings with mirrors in the place of remote targets, whether or not the mirrors exist yet."""
        self.targets = TargetList(self.config.targets)

    def remote(self, index: int) -> Remote | None:
        """The remote of a target, with its login; None if the target is not fetched."""
        return self.remotes.get(index)

    def want(self, target: Target, commits: Mapping[str, str]) -> None:
        """Have the next poll fetch pushed commits, given with the full names of their refs. Raises OSError."""
        if self.remote(target.index) is not None:
            PushedCommits(target.location).add(c for c, ref in commits.items() if RefSelection.of(target).mirrors(ref))

    def __call__(self, target: Target) -> bytes:
        """The target's fingerprint, after fetching it if it is remote. Raises GossipError and OSError."""
        if target.index in self.remotes:
            self._mirror(target).refresh()
        return cast("IncrementalSource", selected(open_source(target), selection_of(self.config))).fingerprint()

    def schedule(self) -> Polled:
        """A schedule that polls all targets. Its rounds know which targets are clones of one repository."""
        known: dict[bytes, list[int]] = {}
        for target in self.config.targets:
            try:
                remote = self.remotes.get(target.index)
                instance = open_source(target).instance if remote is None else os.fsencode(remote.identity)
            except (GossipError, OSError):
                continue  # its poll will report the error
            known.setdefault(instance, []).append(target.index)
        clones = frozenset(index for group in known.values() if len(group) > 1 for index in group)
        return Polled(Rounds(len(self.config.targets), clones), self)

    def has_mirror(self, target: Target) -> bool:
        """Whether a remote target was fetched here before."""
        return target.index in self.remotes and self._mirror(target).exists

    def discard(self, target: Target) -> None:
        """Delete the temporary mirror of a target that this run will not poll again."""
        if not self._keep and target.index in self.remotes:
            shutil.rmtree(self._mirror(target).path, ignore_errors=True)

    def _localized(self, target: Target) -> Target:
        if target.index not in self.remotes:
            return target
        options = tuple(pair for pair in target.options if pair[0] != REMOTE)
        return replace(target, location=self._mirror(target).path, options=options)

    def _mirror(self, target: Target) -> Mirror:
        return Mirror(self.remotes[target.index], self._folder, RefSelection.of(target))
