"""The organisations among the targets of a dataflow. With an interval, they are listed again while it runs."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.connectors.hosts.listing import checked_name
from gossip.connectors.report.display import visible
from gossip.flows.following.lister import RETRY, Lister
from gossip.flows.following.listings import Listings
from gossip.flows.following.members import Organisation
from gossip.flows.following.relisting import Relisting
from gossip.flows.process.launcher import peers
from gossip.flows.process.stdio import say
from gossip.flows.run.catalog import catalogued
from gossip.flows.run.identities import with_identities
from gossip.flows.targets.labels import Listed
from gossip.flows.targets.mirrors import remotes_of
from gossip.flows.targets.naming import is_organisation
from gossip.flows.targets.organisations import checked_expansion
from gossip.flows.targets.waits import say_waits
from gossip.schemas.errors import GossipError, MisuseError
from gossip.schemas.summary import ANONYMOUS, Loss

if TYPE_CHECKING:
    from gossip.connectors.state.folder import State
    from gossip.flows.targets.poller import Poller
    from gossip.operators.rounds import Rounds
    from gossip.schemas.config import ScanConfig

_STEP_SECONDS = 0.25
_NO_ROOM = "it has more new repositories than a running flow can add; start the flow again"


def organisations_among(names: Sequence[str], seconds: float) -> tuple[Organisation, ...]:
    """Check the `org://` names. Sends no request. Raises MisuseError."""
    texts = dict.fromkeys(filter(is_organisation, names))
    found = tuple(Organisation(checked_name(text), Listed(text, {}, ""), seconds) for text in texts)
    if peers().processes > 1:
        raise MisuseError(
            f"{found[0].name.shown}: several processes cannot share the mirrors of an organisation; use one process, "
            "or `gossip scan --share`"
        )
    return found


class FlowOrganisations:
    """Adds the members of organisations to the `named` targets of one `Scan`, whose `typed` names have the logins."""

    def __init__(
        self, organisations: Sequence[Organisation], named: ScanConfig, typed: Sequence[str], state: State | None
    ) -> None:
        """Make the first listings. Raises GossipError."""
        self._named, self._typed, self._state = named, typed, state
        follows = bool(organisations[0].interval)
        self._listings = listings = Listings(state.folder if state and follows else None)
        listings.follow(organisations, time.monotonic())
        say_waits()
        relist = Relisting(named, state, _say)
        for one in organisations:
            listings.take(relist(one, listings.current.get(one.name.shown)), time.monotonic())
        self._losses = [] if follows else checked_expansion(typed, (), listings.current.values()).losses
        for listing in (one for one in listings.current.values() if one.anonymous and not one.losses):
            _say(f"{listing.name}: {ANONYMOUS}")
        self.config = self._with_members()
        """The settings with the first members."""
        listings.save()
        self._lister = Lister(organisations, listings.current, relist)
        self._lister.note_listed(time.monotonic())
        self._step_due = self._change_due = 0.0
        self._listed_at = None if follows else time.monotonic()

    @property
    def names(self) -> tuple[str, ...]:
        """The names of all targets, with their logins."""
        return *self._typed, *(one.name for one in self._listings.members.listed)

    @property
    def losses(self) -> list[Loss]:
        """The current losses of the listings."""
        return list(dict.fromkeys((*self._listings.losses(self._listed_at or time.monotonic()), *self._losses)))

    def is_member(self, name: str) -> bool:
        """Whether a target comes from a listing."""
        return name in self._listings.members.origins

    def step(self, poller: Poller, rounds: Rounds) -> bool:
        """Hand new members to the planners, without waiting for a host. Returns whether `losses` may have changed."""
        listings, now = self._listings, time.monotonic()
        if now < self._step_due:
            return False
        self._step_due = now + _STEP_SECONDS
        for update in self._lister.step(now):
            listings.take(update, now)
        if listings.changed and now >= self._change_due:
            self._losses = []
            try:
                self._change(poller)
                rounds.wake()
            except (GossipError, OSError) as err:
                self._losses = [Loss("unreadable", name, str(err)) for name in listings.changed]
                self._change_due = now + RETRY.base
        listings.advise(poller.targets, rounds, now)
        return True

    def _change(self, poller: Poller) -> None:
        config = self._with_members()
        if not poller.change(config.targets, remotes_of(config, self.names)):
            raise MisuseError(_NO_ROOM)
        self._listings.save()

    def _with_members(self) -> ScanConfig:
        members = self._listings.beside(self._named.targets, self._listings.organisations)
        config = replace(self._named, targets=members.targets)
        if self._state is None:
            return config
        config = with_identities(config, self._state, forks=False)
        return catalogued(config, self._state, members.listed, forks=False).config


def _say(sentence: str) -> None:
    say(f"gossip: {visible(sentence)}\n")
