"""The records by which a push event gets to the machine of a share that holds its target."""

from __future__ import annotations

import os
import secrets

from blake3 import blake3

from gossip.connectors.share.records import decoded, encoded
from gossip.connectors.share.store import Store
from gossip.connectors.webhooks.bodies import Tips
from gossip.schemas.errors import PermanentError

FORMAT = 1
_FOLDER = "pushes"


def target_key(name: str) -> str:
    """The digest of a target's name, with which the names of its records begin."""
    return blake3(os.fsencode(name)).hexdigest(12)


class PushRecords:
    """One record for each event and target. A listing tells a machine which to read. Methods raise GossipError."""

    def __init__(self, store: Store) -> None:
        self._store = store

    def add(self, target: str, tips: Tips) -> None:
        """Store an event for the target of that name."""
        name = f"{_FOLDER}/{target_key(target)}-{secrets.token_hex(8)}"
        self._store.put(name, encoded({"format": FORMAT, "tips": tips}), None)

    def listed(self) -> dict[str, str]:
        """The names of all records, each with the key of its target."""
        return {name: name.partition("-")[0] for name in self._store.listed(_FOLDER)}

    def tips(self, name: str) -> Tips:
        """The commits in a record. One that is gone, damaged or of another format has none, and only causes a poll."""
        found = self._store.get(f"{_FOLDER}/{name}")
        try:
            with decoded(self._store, name, found.data if found else b"") as fields:
                pairs = fields["tips"] if fields["format"] == FORMAT else ()
                return tuple((str(commit), str(ref)) for commit, ref in pairs)
        except PermanentError:
            return ()

    def remove(self, name: str) -> None:
        """Delete a record."""
        self._store.delete(f"{_FOLDER}/{name}")
