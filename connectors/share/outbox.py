"""The outbox of a shard in a shared scan. Events are staged in the shared store, so that any machine can send them.

A machine that was presumed dead may resume at any moment. So a staged record is never replaced, is not removed before
its commit is decided, and the topic's consumer group stores the number of the last commit that any machine sent.
"""

from __future__ import annotations

import secrets
from collections import defaultdict
from collections.abc import Callable, Iterable
from contextlib import closing

from gossip.connectors.kafka.events import EventTopic, ShardSender, Staged, staged
from gossip.connectors.share.records import decoded, encoded, name_of
from gossip.connectors.share.store import Store
from gossip.schemas.finding import Finding


class SharedOutbox:
    """An `Outbox`. `share` is the share's id; `written` returns a commit's occurrence ids. Raises `GossipError`.

    It is connected only while it sends, because a machine may hold hundreds of shards.
    """

    def __init__(
        self, to: EventTopic, store: Store, share: str, shard: int, written: Callable[[int, int], set[str]]
    ) -> None:
        self._to = to
        self._store = store
        self._shard = shard
        self._written = written
        self._name = f"gossip-{share}-{name_of(shard)}"
        self._folder = f"outbox/{name_of(shard)}"
        self._resumed = False
        self._staged: tuple[ShardSender, int, str, list[Staged]] | None = None

    def stage(self, seq: int, findings: Iterable[Finding]) -> None:
        """Stage the findings of the next commit, `seq`. Events that earlier holders left are sent first."""
        if not self._resumed:
            self.send_rest(seq)
            self._resumed = True
        if events := staged(self._to.wanted(findings)):
            name = f"{self._folder}/{seq}-{secrets.token_hex(8)}"
            # Connect before the commit: a machine that finds it in the lake and sends its events then fences this
            # sender.
            self._staged = ShardSender(self._to, self._name), seq, name, events
            self._store.put(name, encoded({"events": events}), None)

    def publish(self) -> None:
        """Send the staged events, whose commit is now in the lake."""
        if self._staged is not None:
            sender, seq, name, events = self._staged
            sender.send(str(seq), events)
            self.close()
            self._store.delete(name)

    def close(self) -> None:
        """Close the connection."""
        if self._staged is not None:
            self._staged[0].close()
            self._staged = None

    def send_rest(self, decided_below: int = 0) -> None:
        """Send events that were committed but not sent. Commits below `decided_below` are known to be final."""
        stagings = defaultdict(list)
        for name in self._store.listed(self._folder):
            stagings[int(name.partition("-")[0])].append(f"{self._folder}/{name}")
        for seq, names in sorted(stagings.items()):
            there = self._written(self._shard, seq)
            if events := {event[0]: event for name in names for event in self._read(name) if event[0] in there}:
                with closing(ShardSender(self._to, self._name)) as sender:
                    if int(sender.last_token() or 0) < seq:
                        sender.send(str(seq), list(events.values()))
            for name in names if there or seq < decided_below else ():
                self._store.delete(name)

    def _read(self, name: str) -> list[Staged]:
        found = self._store.get(name)
        if found is None:
            return []  # its holder has sent it meanwhile
        with decoded(self._store, name, found.data) as fields:
            return [(occurrence, key, value) for occurrence, key, value in fields["events"]]
