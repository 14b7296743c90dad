"""The owner's side of a division: it begins or takes over the division, collects its results, and ends it."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace

from gossip.connectors.share.deliveries import DeliveryReader, results_folder
from gossip.connectors.share.divisions import Division, read_division, write_division
from gossip.connectors.share.leases import LostShardError
from gossip.connectors.share.ranges import ROOT, UNORDERED, RangeRecord, RangeTable
from gossip.connectors.share.store import OvertakenError, Store
from gossip.schemas.errors import GossipError, PermanentError
from gossip.schemas.ranges import Delivery, UnorderedError


def own_division(store: Store, new: Division, *, resume: bool) -> Division:
    """Begin the division `new`, or with `resume` take over an unfinished one that has the same settings.

    Raises LostShardError and errors of the store. After a RetryableError, call it again.
    """
    owned, tag = read_division(store, new.key)
    if owned is None or owned.owner != new.owner:
        if owned and resume and not owned.ended and (owned.settings, owned.policy) == (new.settings, new.policy):
            owned = replace(owned, owner=new.owner)
        else:
            owned = replace(new, previous=owned.id if owned else 0)
            with suppress(OvertakenError):  # by an earlier call
                RangeTable(store, owned).write(RangeRecord.new(ROOT), None)
        try:
            write_division(store, owned, tag)
        except OvertakenError as err:
            raise _taken_over(new) from err
    if owned.previous not in (0, owned.id):
        with suppress(GossipError):  # the records only take space
            store.clear(replace(owned, id=owned.previous).folder)
    return owned


def _taken_over(division: Division) -> LostShardError:
    return LostShardError(f"{division.target} was taken over by another machine")


class Collection:
    """Collects the deliveries of a division that this machine owns.

    Methods raise LostShardError if another machine has taken it over, and errors of the store. After a RetryableError
    they can be called again.
    """

    def __init__(self, store: Store, division: Division) -> None:
        self._store, self._division = store, division
        self._table, self._reader = RangeTable(store, division), DeliveryReader(store, division)
        self.complete = False
        """Whether every range has ended, and all deliveries have been yielded."""

    def poll(self) -> Iterator[tuple[bytes, Delivery]]:
        """Yield the new deliveries, each with the start of its range. Also raises UnorderedError."""
        self._own_tag()
        ranges = self._table.ranges()
        if not ranges:
            raise PermanentError(f"{self._store.shown}: {self._division.folder} was removed during the scan")
        yield from self._reader.new(ranges)
        if any(record.shard.park_reason is UNORDERED for record in ranges):
            raise UnorderedError
        self.complete = all(record.shard.terminal for record in ranges)

    def end(self) -> None:
        """Mark the division as ended, so that nobody continues it, and remove its deliveries."""
        write_division(self._store, replace(self._division, ended=True), self._own_tag())
        with suppress(GossipError):  # the target's next division removes them too
            self._store.clear(results_folder(self._division))

    def _own_tag(self) -> str | None:
        found, tag = read_division(self._store, self._division.key)
        if found is None or found.owner != self._division.owner:
            raise _taken_over(self._division)
        return tag
