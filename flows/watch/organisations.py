"""The supervisor's side of a watch's organisations. A child process lists them, and sends each listing over a pipe."""

from __future__ import annotations

import multiprocessing
import time
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.connectors.share.listings import SharedListings
from gossip.connectors.share.manifest import folder_of, store_of
from gossip.flows.following.lister import Lister
from gossip.flows.following.listings import Listings
from gossip.flows.following.relisting import Relisting, Update
from gossip.flows.process.child import end_child, start_child
from gossip.flows.service.log import log, log_failure
from gossip.flows.targets.ids import item_named
from gossip.flows.watch.pushes.unlisted import ListingRequests

if TYPE_CHECKING:
    from collections.abc import Iterable
    from multiprocessing.connection import Connection
    from multiprocessing.process import BaseProcess

    from gossip.connectors.state.folder import State
    from gossip.flows.service.health import TargetHealth
    from gossip.flows.service.loop import Service
    from gossip.flows.watch.settings import WatchSettings
    from gossip.schemas.summary import Loss
    from gossip.schemas.units import Target

RESTART_SECONDS = 3.0
_STEP_SECONDS = 0.1


class Organisations:
    """Lives as long as the watch, so a restart of the workers interrupts no listing. It may have no organisation."""

    def __init__(self, state: State, service: Service, health: TargetHealth) -> None:
        self.listings, self.requests = Listings(state.folder), ListingRequests(state.folder)
        self._state, self._service, self._health = state, service, health
        self._child: tuple[BaseProcess, Connection] | None = None
        self._start_due = 0.0
        self._anonymous: set[str] = set()
        self._lost: dict[str, Loss] = {}

    def with_members(self, settings: WatchSettings) -> WatchSettings:
        """Return the settings with the members of their organisations. Sends no request."""
        members = self.listings.beside(
            settings.config.targets if settings.organisations else (), settings.organisations
        )
        if not settings.organisations:
            return settings
        return replace(
            settings,
            config=replace(settings.config, targets=members.targets),
            remotes={**settings.remotes, **members.remotes},
            listed=(*settings.listed, *(one._replace(repository=None) for one in members.listed)),
        )

    def differ(self, before: Iterable[Target], after: Iterable[Target]) -> bool:
        """Return whether a change in the lake matters to the running targets.

        The rename of a member reaches the lake before its listing arrives. Until then it goes on as it is.
        """
        old, new, members = set(before), set(after), self.listings.members.origins

        def keys(targets: set[Target]) -> set[object]:
            return {(one.name, item_named(one)) if one.name in members else one for one in targets}

        return keys(old - new) != keys(new - old)

    @property
    def unknown(self) -> bool:
        """Whether some organisation has members that no listing has named yet."""
        listings = (self.listings.current.get(one.name.shown) for one in self.listings.organisations)
        return any(one is None or (one.losses and not one.repositories) for one in listings)

    def follow(self, settings: WatchSettings, now: float) -> None:
        """Take over the organisations of the settings."""
        if settings.organisations != self.listings.organisations:
            self.end()
            self.listings.follow(settings.organisations, now)
            self.requests.follow(one.name for one in settings.organisations)

    def keep_listing(self, settings: WatchSettings, now: float) -> None:
        """Start the child if it is missing. It writes to the lake, so a share must have been joined."""
        if settings.organisations and self._child is None and now >= self._start_due:
            ours, theirs = multiprocessing.Pipe(duplex=False)
            with theirs:
                failed = log_failure("list the organisations")
                self._child = start_child("gossip-listings", lambda: self._list(settings, theirs), failed), ours

    def _list(self, settings: WatchSettings, pipe: Connection) -> None:
        share = settings.share
        shared = None if share is None else SharedListings(store_of(self._state.lake, folder_of(share.name)))
        relist = Relisting(settings.config, self._state, self._service.say, shared=share is not None)
        lister = Lister(settings.organisations, self.listings.current, relist, self.requests.count, shared)
        with suppress(BrokenPipeError):
            while True:
                for update in lister.step(time.monotonic()):
                    pipe.send(update)
                time.sleep(_STEP_SECONDS)

    def receive(self, now: float) -> None:
        """Take the listings that have ended."""
        try:
            while self._child is not None and self._child[1].poll():
                self._take(self._child[1].recv(), now)
        except (EOFError, OSError):
            log("the process that lists the organisations has ended; starting it again", "error")
            self.end()
            self._start_due = now + RESTART_SECONDS

    def _take(self, update: Update, now: float) -> None:
        listing = update.listing
        self.listings.take(update, now)
        self._service.metrics.listings["failed" if listing.losses else "complete"] += 1
        if listing.anonymous and not listing.losses and listing.name not in self._anonymous:
            self._anonymous.add(listing.name)
            log(f"{listing.name}: there is no login, so private repositories are not seen", "warning")

    def report(self, now: float) -> None:
        """Show the losses of the listings in the health, and log and count those that are new."""
        service, before = self._service, self._lost
        losses = self._lost = {
            one.where: one for one in self.listings.losses(now) if one.where not in self._health.retired
        }
        names = {one.name.shown for one in self.listings.organisations}
        failing = (names & losses.keys()) | {name for name, one in self.listings.current.items() if one.losses}
        service.metrics.organisations = len(names), len(failing)
        errors = {where.partition("?")[0]: loss.detail for where, loss in losses.items()}  # as the lake names them
        self._health.set_unlisted({name: error for name, error in errors.items() if name not in self._health.indexes})
        for where in sorted(losses.keys() - before.keys()):
            service.target_log.losses(where, [losses[where]])
            service.metrics.losses[losses[where].kind] += 1
        for name in sorted((names & before.keys()) - losses.keys()):
            service.say(f"{name}: can be listed again")

    def end(self) -> None:
        """Stop the child."""
        if self._child is not None:
            (process, pipe), self._child = self._child, None
            end_child(process)
            pipe.close()
