"""Polls and fetches targets, on threads beside the dataflow.

A remote repository is polled by listing its refs. If they have changed, it is fetched into its mirror, which is then
scanned like any local repository. Logins are held only here: targets have none, so none can reach the lake or an
output.
"""

from __future__ import annotations

import os
import shutil
from dataclasses import astuple, replace
from typing import TYPE_CHECKING, Any, cast

from gossip.connectors.git.refs.selection import RefSelection
from gossip.connectors.git.remote.mirror import Mirror
from gossip.connectors.git.remote.mirror_folder import mark_watched
from gossip.connectors.git.remote.pushed import PushedCommits
from gossip.connectors.git.remote.urls import Login, Remote
from gossip.connectors.git.remote.wikis import RENAMED_SINCE_LISTED, leads_to_code
from gossip.flows.targets.copies import has_copy, with_copy
from gossip.flows.targets.forks import KeptLenders
from gossip.flows.targets.ids import item_if_readable
from gossip.flows.targets.mirrors import MIRRORS_FOLDER, as_mirrored, borrowing_of
from gossip.flows.targets.sources import opened
from gossip.flows.targets.urls import is_elsewhere
from gossip.operators.rounds import Polled, Rounds
from gossip.operators.selection import selected, selection_of
from gossip.operators.server_pool import SERVER_LIMIT
from gossip.operators.shared import SharedLog
from gossip.operators.target_list import TargetList, target_from
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from gossip.schemas.config import ScanConfig
    from gossip.schemas.protocols import IncrementalSource
    from gossip.schemas.summary import Loss
    from gossip.schemas.units import Target


class Poller:
    """Polls the targets of a watch or a shared scan, and knows where each is on this machine. Create it before forking.

    `remotes` holds the remote targets by index, with their logins. Their mirrors are in the folder `state`, which later
    runs use too if `keep` is set. `spare` is the number of targets that `change` can add.
    """

    def __init__(
        self, config: ScanConfig, remotes: Mapping[int, Remote], state: str, *, keep: bool = True, spare: int = 0
    ) -> None:
        self.named = config
        """The first settings, with targets as the user named them."""
        self.server_limit = SERVER_LIMIT
        self.folder = os.path.join(state, MIRRORS_FOLDER)
        self._keep, self._changes = keep, spare > 0
        self._given = {target.index: (target, remotes.get(target.index)) for target in config.targets}
        self._log = SharedLog(self._apply)
        self.config = replace(config, targets=tuple(map(self._localized, config.targets)))
        """The first settings with mirrors in the place of remote targets, whether or not the mirrors exist yet."""
        self.targets = TargetList(self.config.targets, spare)
        self._lenders = KeptLenders(() if keep else config.targets)

    def schedule(self) -> Polled:
        """A schedule that polls all targets."""
        return Polled(Rounds(self.targets.capacity), self, mirrors=self)

    def change(self, targets: Sequence[Target], remotes: Mapping[int, Remote]) -> bool:
        """Replace the targets and their logins in all processes. Returns False if a new poller is needed for that.

        A target that is the same apart from its index keeps its old index, and so its schedule and its work.
        """
        left = {_without_index(self.as_named(target.index)): target.index for target in self.targets.current()}
        given, added = [], list["Target"]()
        for target in targets:
            index, remote = left.pop(_without_index(target), None), remotes.get(target.index)
            if index is None:
                added.append(replace(target, index=len(self.targets) + len(added)))
                given.append((added[-1], remote))
            elif remote != self.remote(index):
                given.append((self.as_named(index), remote))
        if given and not self._log.append([(astuple(target), remote and astuple(remote)) for target, remote in given]):
            return False
        return not (added or left) or self.targets.change(list(map(self._localized, added)), left.values())

    def _apply(self, record: list[Any]) -> None:
        for target_fields, remote_fields in record:
            target, remote = target_from(target_fields), remote_fields and Remote(*remote_fields)
            if remote is not None and remote.login is not None:
                remote = replace(remote, login=Login(*remote.login))
            self._given[target.index] = target, remote

    def as_named(self, index: int) -> Target:
        """A target as the user named it."""
        self._log.catch_up()
        return self._given[index][0]

    def remote(self, index: int) -> Remote | None:
        """The remote of a target, with its login; None if the target is not fetched."""
        self._log.catch_up()
        return self._given[index][1]

    def item(self, index: int) -> bytes:
        """The id of a target, which needs no mirror; empty for a local one that cannot be opened."""
        return item_if_readable(self.as_named(index))

    def server(self, target: Target) -> str:
        """The name under which the requests for a target are limited; empty for a local one."""
        if (remote := self.remote(target.index)) is not None:
            return remote.host
        return "/".join(target.name.split("/")[:3]) if is_elsewhere(target) else ""

    def __call__(self, target: Target) -> bytes:
        """The target's fingerprint. Raises GossipError and OSError."""
        if self.is_mirrored(target):
            return self._mirror(target).poll()
        if self._changes and has_copy(target):
            mark_watched(target.location)
        with opened(target) as source:
            return cast("IncrementalSource", selected(source, selection_of(self.config))).fingerprint()

    def fetch(self, target: Target) -> tuple[bytes, tuple[Loss, ...]]:
        """Update a mirror. Returns its fingerprint, and the pushed commits that it lacks. Raises as a poll does."""
        mirror = self._mirror(target)
        if self._changes:
            mark_watched(mirror.path)
        if leads_to_code(mirror.remote):
            if self._changes and mirror.exists:
                return b"renamed", ()  # the next listing replaces this target
            raise PermanentError(f"{target.name}: {RENAMED_SINCE_LISTED}")
        mirror.refresh(borrowing_of(target))
        return mirror.fingerprint, tuple(mirror.losses)

    def want(self, target: Target, commits: Iterable[tuple[str, str]]) -> None:
        """Have the next fetch get pushed commits, given with the full names of their refs. Raises OSError."""
        if self.is_mirrored(target):
            mirror = self._mirror(target)
            PushedCommits(mirror.path).add(commit for commit, ref in commits if mirror.follows(ref))

    def is_mirrored(self, target: Target) -> bool:
        """Whether a target is scanned in a mirror."""
        return self.remote(target.index) is not None

    def has_mirror(self, target: Target) -> bool:
        """Whether a remote target was fetched here before."""
        return self.is_mirrored(target) and self._mirror(target).exists

    def discard(self, target: Target) -> None:
        """Delete the temporary mirror of a target that this run will not poll again, unless its forks need it."""
        if not self._keep and self.is_mirrored(target):
            for index in self._lenders.unneeded_after(target.index):
                shutil.rmtree(self._mirror(self.as_named(index)).path, ignore_errors=True)
        if not self._keep and has_copy(target):
            shutil.rmtree(self._localized(target).location, ignore_errors=True)

    def _localized(self, target: Target) -> Target:
        if has_copy(target):
            return with_copy(target, self.folder, fetched=True)
        return as_mirrored(target, self._mirror(target).path) if self.is_mirrored(target) else target

    def _mirror(self, target: Target) -> Mirror:
        remote = self.remote(target.index)
        assert remote is not None
        return Mirror(
            remote.of(target),
            self.folder,
            RefSelection.of(target),
            cancelled=lambda: not self.targets.has(target.location),
        )


def _without_index(target: Target) -> tuple[object, ...]:
    return target.kind, target.location, target.name, target.options
