"""The current listings of the followed organisations, and what they say about the polls of their members."""

from __future__ import annotations

import math
import time
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from gossip.connectors.state.last_listings import read_listing, write_listing
from gossip.flows.following.members import Members, Organisation, members_beside
from gossip.flows.following.pace import PAUSE_SECONDS_MAX, paces_of
from gossip.flows.following.relisting import Update, lasting_facts
from gossip.flows.targets.organisations import losses_of
from gossip.schemas.health import OVERDUE_INTERVALS
from gossip.schemas.repositories import Listing
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from gossip.operators.rounds import Rounds
    from gossip.operators.target_list import TargetList
    from gossip.schemas.units import Target

LATE_SECONDS = 5.0
"""A listing saves polls for three of the pauses between listings, and this many seconds."""
OVERDUE_SECONDS = 2 * PAUSE_SECONDS_MAX
OVERDUE = "no listing has ended for over half an hour; the server is slow, or its rate limit is used up"


class Listings:
    """Holds the last listing of each organisation, and keeps it in the state `folder`, if there is one."""

    def __init__(self, folder: str | None) -> None:
        self.organisations: Sequence[Organisation] = ()
        self.current: dict[str, Listing] = {}
        self.changed: set[str] = set()
        """The names whose listings have changed since `save`."""
        self.members = Members((), {}, (), {}, [])
        self._folder = folder
        self._followed_at: dict[str, float] = {}
        self._listed_at: dict[str, float] = {}
        self._pushed: dict[str, float | None] = {}
        self._paces = paces_of((), {})
        self._advised: object = None
        self._expanded: object = None
        self._version = 0

    def follow(self, organisations: Sequence[Organisation], now: float) -> None:
        """Set the organisations. A new one begins with the listing that the state has of it."""
        self.organisations, self.current = organisations, self._of(organisations)
        self._followed_at = {one.name.shown: self._followed_at.get(one.name.shown, now) for one in organisations}
        self.changed &= self.current.keys()

    def _of(self, organisations: Sequence[Organisation]) -> dict[str, Listing]:
        names = (one.name.shown for one in organisations)
        found = (self.current.get(name) or (self._folder and read_listing(self._folder, name)) for name in names)
        return {one.name: one for one in found if isinstance(one, Listing)}

    def take(self, update: Update, now: float) -> None:
        """Replace a listing. It has not `changed` if only times and sizes differ."""
        name = update.listing.name
        if name not in self.current or lasting_facts(self.current[name]) != lasting_facts(update.listing):
            self.changed.add(name)
            self._version += 1
        if update.recent:
            self._listed_at[name] = now
        self.current[name], self._advised = update.listing, None

    def save(self) -> None:
        """Store the changed listings. Raises MisuseError."""
        for name in self.changed:
            if self._folder is not None:
                write_listing(self._folder, self.current[name])
        self.changed = set()

    def beside(self, named: Sequence[Target], organisations: Sequence[Organisation]) -> Members:
        """Return the `named` targets with the members of some organisations, which need not be followed yet."""
        if (key := (named, organisations, self._version)) != self._expanded:
            self.members, self._expanded = members_beside(named, organisations, self._of(organisations)), key
        return self.members

    def losses(self, now: float) -> list[Loss]:
        """Return what the listings lack, and the members that cannot be fetched."""
        found = [*(loss for one in self.current.values() for loss in losses_of(one)), *self.members.losses]
        for one in self.organisations:
            last = max(self._followed_at[one.name.shown], self._listed_at.get(one.name.shown, -math.inf))
            if now - last > OVERDUE_INTERVALS * one.interval + OVERDUE_SECONDS:
                found.append(Loss("unreadable", one.name.shown, OVERDUE))
        return list(dict.fromkeys(found))

    def advise(self, targets: TargetList, rounds: Rounds, now: float) -> None:
        """Tell the planners which members were pushed to, and which need fewer polls."""
        by_name = {one.name.shown: one for one in reversed(self.organisations) if one.name.shown in self.current}
        self._paces = paces_of((one.name for one in by_name.values()), self.current)
        reliable = {name for name, one in by_name.items() if self._is_reliable(one, now)}
        if (key := (rounds, len(targets.changes), reliable, self._expanded)) != self._advised:
            self._advised = key
            self._advise(targets, rounds, by_name, reliable)

    def _is_reliable(self, one: Organisation, now: float) -> bool:
        age = now - self._listed_at.get(one.name.shown, -math.inf)
        pause = max(one.interval, self._paces[one.name.host].listing)
        return age <= OVERDUE_INTERVALS * pause + LATE_SECONDS and not self.current[one.name.shown].losses

    def _advise(
        self, targets: TargetList, rounds: Rounds, by_name: Mapping[str, Organisation], reliable: set[str]
    ) -> None:
        repositories = {(name, one.id): one for name in by_name for one in self.current[name].repositories}
        paces = {name: self._paces[one.name.host] for name, one in by_name.items()}
        # The ref of a pull request moves without a push to its repository.
        with_pulls = {one.url for (name, _), one in repositories.items() if "pull-refs" in by_name[name].name.parts}
        before, self._pushed, wall = self._pushed, {}, time.time()
        for target in targets.current():
            name, repository_id = self.members.origins.get(target.name, ("", ""))
            if (repository := repositories.get((name, repository_id))) is None:
                rounds.let_rest(target.index, 0 if target.kind == "git" or name not in paces else paces[name].content)
                continue
            rests = name in reliable and repository.url not in with_pulls
            rounds.let_rest(target.index, paces[name].code_rest(by_name[name].name, repository, wall) if rests else 0)
            self._pushed[target.name] = repository.pushed
            if before.get(target.name, repository.pushed) != repository.pushed:
                rounds.hint(target.index)
