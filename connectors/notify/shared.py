"""Keeps the notices of a share beside its lake, so that they are sent even if their machine never returns.

    waiting/NAME    notices that some receiver may still lack
    claims/XX/ID    who is sending one message to one receiver, or that it was sent

One machine, the collector, adds all waiting notices to its own queue. It alone makes digests and removes records.
"""

from __future__ import annotations

import secrets
import time
from typing import TYPE_CHECKING, Literal

from gossip.connectors.notify.messages import VERSION, Notice, id_of
from gossip.connectors.share.records import decoded, encoded
from gossip.connectors.share.store import OvertakenError

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from gossip.connectors.notify.queue import Queue
    from gossip.connectors.share.store import Store

CLAIM_SECONDS = 30.0
"""How long a claim must stay unchanged before another machine takes it. Each one measures that with its own clock."""


class SharedNotices:
    """The records of one share. Methods raise GossipError."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._listed: set[str] = set()
        self._collected: dict[str, dict[str, bool]] = {}
        """By record, the keys of its notices and whether they go into a digest."""
        self._own: dict[str, str] = {}
        self._foreign: dict[str, tuple[str, float]] = {}
        """The tags of claims, and when this machine first saw those of others."""

    def add(self, notices: Sequence[Notice]) -> None:
        """Store notices."""
        self._store.put(f"waiting/{secrets.token_hex(12)}", encoded({"format": VERSION, "notices": notices}), None)

    def collect(self, queue: Queue, *, at_once: bool) -> None:
        """Add the waiting notices to a queue. Unless `at_once`, a new record is left to its writer for one call."""
        before, self._listed = self._listed, {f"waiting/{name}" for name in self._store.listed("waiting")}
        self._collected = {name: keys for name, keys in self._collected.items() if name in self._listed}
        for name in sorted((self._listed if at_once else self._listed & before) - set(self._collected)):
            if found := self._store.get(name):
                with decoded(self._store, name, found.data) as fields:
                    notices = [Notice(*one) for one in fields["notices"]]
                queue.add(notices)
                self._collected[name] = {notice.key: notice.backfill for notice in notices}
        if at_once:
            queue.hold_only({key for keys in self._collected.values() for key in keys})

    def tidy(self, queue: Queue, receivers: Collection[str]) -> None:
        """Remove the collected records whose messages all receivers have."""
        if self._collected:
            unfinished, digest = queue.unfinished(receivers)
            for name, keys in list(self._collected.items()):
                if unfinished.isdisjoint(keys) and not (digest and any(keys.values())):
                    self._store.delete(name)
                    del self._collected[name]

    def claim(self, *what: str) -> Literal["ours", "taken", "done"]:
        """Try to become the one machine that does something, or renew that claim."""
        name, now = _claim_name(what), time.monotonic()
        found, seen = self._store.get(name), self._foreign.pop(name, ("", now))
        if found is not None and found.tag != self._own.get(name):
            with decoded(self._store, name, found.data) as fields:
                state = fields["state"]
            if state == "done":
                return "done"
            since = seen[1] if seen[0] == found.tag else now
            if state == "taken" and now - since < CLAIM_SECONDS:
                self._foreign[name] = found.tag, since
                return "taken"
        return "ours" if self._write(name, "taken", found.tag if found else None) else "taken"

    def release(self, *what: str, done: bool) -> None:
        """End a claim of this machine."""
        name = _claim_name(what)
        self._write(name, "done" if done else "free", self._own[name])
        del self._own[name]

    def _write(self, name: str, state: str, tag: str | None) -> bool:
        try:
            self._own[name] = self._store.put(name, encoded({"state": state}), tag)
        except OvertakenError:
            return False
        return True


def _claim_name(what: Sequence[str]) -> str:
    name = id_of(*what)
    return f"claims/{name[:2]}/{name}"
