"""What a store of shared records promises, and the proof that one keeps it."""

from __future__ import annotations

from typing import NamedTuple, Protocol

from gossip.connectors.lake.making import try_conditions
from gossip.schemas.errors import GossipError, RetryableError


class OvertakenError(RetryableError):
    """The condition of a put did not hold: somebody else wrote first."""


class Listed(NamedTuple):
    """What a listing says of a record."""

    tag: str
    modified: float
    """Seconds since the epoch by the store's clock; an object store may count whole ones."""


class Record(NamedTuple):
    """What lies under a name, and the tag with which it can be replaced."""

    data: bytes
    tag: str


class Store(Protocol):
    """Records by names such as `lanes/0007`. For several threads at once; raises only errors of ours.

    Every write of a name must differ from all others, whoever makes them: S3's tag is a digest of the content, and a
    writer whose answer was lost knows its write by the bytes.
    """

    shown: str
    """What messages call it: no credentials."""

    def get(self, name: str) -> Record | None:
        """The record as it is now; None where there is none."""

    def put(self, name: str, data: bytes, tag: str | None) -> str:
        """Write a record if it still has that tag (None: if it is absent), and return its new one.

        Raises OvertakenError. After another error it may have been written or not: the same call again tells.
        """

    def listed(self, folder: str) -> dict[str, Listed]:
        """The records directly in a folder, by their names in it."""

    def delete(self, name: str) -> None:
        """Remove a record that is never written again, if it is there."""


def tag_after_failure(store: Store, name: str, data: bytes, tag: str | None, failure: GossipError) -> str:
    """The new tag, where a put that seemed to fail was carried out: a client that gets no answer asks again, and is
    refused for its own write. Raises OvertakenError, or `failure` where the record is as it was.
    """
    found = store.get(name)
    if found is not None and found.data == data:
        return found.tag
    if (None if found is None else found.tag) == tag:
        raise failure
    raise OvertakenError(f"{store.shown}: somebody else wrote {name} first")


def require_conditions(store: Store) -> None:
    """Test both conditions of `put` on a temporary record. Raises as `try_conditions` does."""
    tags: list[str] = []

    def only_if_absent(name: str) -> bool:
        tags.append(store.put(name, b"1", None))
        return _refuses(store, name, b"2", None)

    def only_if_unchanged(name: str) -> bool:
        store.put(name, b"3", tags[0])
        return _refuses(store, name, b"4", tags[0])

    advice = "without which machines cannot share work; keep the lake in a store that has them, or in a shared folder"
    trials = {
        f"writes only if absent (If-None-Match: *), {advice}": only_if_absent,
        f"writes only if unchanged (If-Match), {advice}": only_if_unchanged,
    }
    try_conditions(store.shown, trials, store.delete)


def _refuses(store: Store, name: str, data: bytes, tag: str | None) -> bool:
    try:
        store.put(name, data, tag)
    except OvertakenError:
        return True
    return False
