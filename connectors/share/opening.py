"""The store of shared records that belongs to a lake."""

from __future__ import annotations

import os

from gossip.connectors.lake.storage import Storage
from gossip.connectors.share.bucket import BucketStore
from gossip.connectors.share.folder import FolderStore
from gossip.connectors.share.store import Store


def store_of(lake: Storage, folder: str) -> Store:
    """Return the store of a folder in a lake, such as `_share/backfill-1`. It does no I/O until it is used."""
    if lake.local is not None:
        return FolderStore(os.path.join(lake.local, folder))
    return BucketStore(Storage(f"{lake.uri}/{folder}", lake.options))
