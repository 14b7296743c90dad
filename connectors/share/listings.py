"""The listings of a share's organisations. One machine asks the host, and all use its answer."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress

from gossip.connectors.share.records import decoded, encoded
from gossip.connectors.share.store import OvertakenError, Store
from gossip.connectors.state.last_listings import FOLDER, listing_key, parsed_listing, stored_listing
from gossip.schemas.errors import PermanentError
from gossip.schemas.repositories import Listing

_OF_SCAN = "listings.json"


def read_listings(store: Store) -> tuple[Listing, ...] | None:
    """Return the listings of a shared scan, or None if it has none. Raises GossipError."""
    if (found := store.get(_OF_SCAN)) is None:
        return None
    with decoded(store, _OF_SCAN, found.data) as fields:
        return tuple(map(parsed_listing, fields["listings"]))


def agreed_listings(store: Store, own: tuple[Listing, ...]) -> tuple[Listing, ...]:
    """Store the listings of a shared scan, unless it has some, and return those that count. Raises GossipError."""
    try:
        store.put(_OF_SCAN, encoded({"listings": [*map(stored_listing, own)]}), None)
    except OvertakenError:
        return read_listings(store) or agreed_listings(store, own)
    return own


class SharedListings:
    """The latest listings of a shared watch. Its methods raise GossipError."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._tags: dict[str, str | None] = {}
        """The tag that each record had when this machine last read or wrote it."""

    def claim(self, name: str) -> bool:
        """Return whether this machine is to list a name, because no other has claimed it since this one last tried."""
        record = f"{_record(name)}.claim"
        if self._put(record, encoded({})):
            return True
        found = self._store.get(record)
        self._tags[record] = None if found is None else found.tag
        return False

    def publish(self, listing: Listing) -> bool:
        """Store a listing. Returns False if the store has another one, which `changed` has not given yet."""
        return self._put(_record(listing.name), encoded(stored_listing(listing)))

    def changed(self, names: Iterable[str]) -> Iterator[Listing]:
        """Yield the listings that other machines have stored since the last call."""
        tags = {f"{FOLDER}/{key}": one.tag for key, one in self._store.listed(FOLDER).items()}
        for record in map(_record, names):
            if tags.get(record) != self._tags.get(record):
                data, self._tags[record] = self._store.get(record) or (b"", None)
                # The next listing replaces a damaged record.
                with suppress(PermanentError), decoded(self._store, record, data) as fields:
                    yield parsed_listing(fields)

    def _put(self, record: str, data: bytes) -> bool:
        try:
            self._tags[record] = self._store.put(record, data, self._tags.get(record))
        except OvertakenError:
            return False
        return True


def _record(name: str) -> str:
    return f"{FOLDER}/{listing_key(name)}"
