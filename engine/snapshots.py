"""The stored form of the snapshots that Gossip's steps give to Bytewax's recovery.

Bytewax pickles a snapshot, and a pickle of our own classes could not be read after a rename. So a snapshot is a dict of
built-in types: the format's version, the state as JSON, and a checksum. SQLite has no checksums of its own, and a
changed byte could otherwise hide a secret.
"""

from __future__ import annotations

import json
from typing import Any

from blake3 import blake3

SNAPSHOT_FORMAT = 1

Snapshot = dict[str, int | str]


def packed(state: object, scope: str) -> Snapshot:
    """The snapshot of a state that JSON can hold. `scope` names everything that the state is valid for."""
    text = json.dumps(state, separators=(",", ":"))
    return {"format": SNAPSHOT_FORMAT, "state": text, "checksum": _checksum(text, scope)}


def unpacked(snapshot: object, scope: str) -> Any:
    """The state in a snapshot; None if it is missing, damaged, of another format, or was made for another scope.

    >>> unpacked(packed({"offset": 3}, "a"), "a"), unpacked(packed({"offset": 3}, "a"), "b"), unpacked(None, "a")
    ({'offset': 3}, None, None)
    """
    if not isinstance(snapshot, dict) or snapshot.get("format") != SNAPSHOT_FORMAT:
        return None
    text = snapshot.get("state")
    return json.loads(text) if isinstance(text, str) and snapshot.get("checksum") == _checksum(text, scope) else None


def _checksum(text: str, scope: str) -> str:
    return blake3(f"{scope}\0{text}".encode(errors="surrogatepass")).hexdigest(16)
