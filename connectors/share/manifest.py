"""Opens a share in a lake and checks its manifest: settings that the first machine writes and later ones must match."""

from __future__ import annotations

import json
import os
import re
import secrets
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from datetime import UTC, datetime
from zlib import crc32

from gossip.connectors.lake.storage import Storage
from gossip.connectors.share.bucket import BucketStore
from gossip.connectors.share.folder import FolderStore
from gossip.connectors.share.records import decoded
from gossip.connectors.share.store import OvertakenError, Store, require_conditions
from gossip.schemas.errors import MisuseError

FORMAT = 1
SHARDS = 256
"""Shards of a lake that a share creates. At most this many machines have work."""
_FILE = "share.json"
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")
_DIFFERENCES = {
    "kind": "is that of a {kind}; choose another name",
    "tenant_key_id": "has another tenant key; give all machines the same one (--tenant-key-file, GOSSIP_TENANT_KEY)",
    "policy": "was begun with other rules, options or another version of Gossip; use the same, or choose another name",
    "targets": "was begun with other targets; give all machines the same list, or choose another name",
    "to": "sends findings to another place; give all machines the same --to, or choose another name",
}


@dataclass(frozen=True, slots=True)
class Manifest:
    """The settings of a share. A watch has no policy, targets or topic here: each machine follows its own file."""

    kind: str
    """`scan` or `watch`."""
    tenant_key_id: str
    policy: str = ""
    targets: str = ""
    """A digest of the list of targets."""
    to: str = ""
    lanes: int = SHARDS
    """The number of shards, under the name that the stored format has for it."""
    id: str = field(default_factory=lambda: secrets.token_hex(16))
    """The share's id, which is also the run id of a scan."""
    begun: str = field(default_factory=lambda: datetime.now(UTC).isoformat())
    format: int = FORMAT


def folder_of(name: str) -> str:
    """Return a share's folder in the lake. Raises MisuseError for an invalid name."""
    if not _NAME.fullmatch(name):
        raise MisuseError(f"share {name!r}: a name has 1 to 64 letters, digits, dots, dashes and underscores")
    return f"_share/{name}"


def successor_of(name: str) -> str:
    """Return the name of the share that continues one whose listings were incomplete.

    >>> successor_of("backfill"), successor_of("backfill.retry-1")
    ('backfill.retry-1', 'backfill.retry-2')
    """
    found = re.fullmatch(r"(.+)\.retry-(\d{1,6})", name)
    first, number = (found[1], int(found[2])) if found else (name, 0)
    short = first if len(first) <= 50 else f"{first[:41]}-{crc32(first.encode()):08x}"
    return f"{short}.retry-{number + 1}"


def other_targets(store: Store) -> MisuseError:
    """Return the error for a machine whose targets are not those of its share."""
    return MisuseError(f"{store.shown}: this share {_DIFFERENCES['targets']}")


def store_of(lake: Storage, folder: str) -> Store:
    """Return the store of a folder in a lake, such as `_share/backfill-1`. It does no I/O until it is used."""
    if lake.local is not None:
        return FolderStore(os.path.join(lake.local, folder))
    return BucketStore(Storage(f"{lake.uri}/{folder}", lake.options))


def read_manifest(store: Store) -> Manifest | None:
    """Return a share's manifest, or None if there is no such share. Raises `GossipError`."""
    found = store.get(_FILE)
    if found is None:
        return None
    with decoded(store, _FILE, found.data) as fields:
        if fields["format"] > FORMAT:
            raise MisuseError(
                f"{store.shown}: format {fields['format']} is newer than this Gossip knows; update Gossip"
            )
        return Manifest(**fields)


def agreed(store: Store, own: Manifest, shards: Callable[[], int] = lambda: SHARDS) -> Manifest:
    """Return the share's manifest; if it is new, store `own` with `shards`. Raises MisuseError if they differ."""
    found = read_manifest(store)
    if found is None:
        own = replace(own, lanes=shards())
        require_conditions(store)
        with suppress(OvertakenError):
            store.put(_FILE, json.dumps(asdict(own), indent=1).encode(), None)
            return own
        return agreed(store, own)
    for name, what in _DIFFERENCES.items():
        if getattr(found, name) != getattr(own, name):
            raise MisuseError(f"{store.shown}: this share {what.format(kind=found.kind)}")
    return found
