"""The contract of a store of shared records, and the test that a store meets it."""

from __future__ import annotations

from typing import NamedTuple, Protocol

from gossip.connectors.lake.making import try_conditions
from gossip.schemas.errors import GossipError, RetryableError


class OvertakenError(RetryableError):
    """The condition of a put failed, because another writer was first."""


class Listed(NamedTuple):
    """A record's entry in a listing."""

    tag: str
    modified: float
    """Seconds since the epoch by the store's clock; an object store may count whole ones."""


class Record(NamedTuple):
    """A record's content, and the tag that is needed to replace it."""

    data: bytes
    tag: str


class Store(Protocol):
    """Stores records under names such as `lanes/0007`. Thread-safe; methods raise only `GossipError`.

    Every write of a name must have different bytes, whoever makes it: S3's tag is a digest of the content, and a writer
    whose response was lost recognises its write by the bytes.
    """

    shown: str
    """The store's name in messages, without credentials."""

    def get(self, name: str) -> Record | None:
        """Return the current record, or None if there is none."""

    def put(self, name: str, data: bytes, tag: str | None) -> str:
        """Write a record if it still has that tag (None: if it is absent), and return its new tag.

        Raises OvertakenError. After any other error the outcome is unknown; repeating the call finds it out.
        With a tag, some releases of MinIO also write a record that is gone. So no caller may rely on a removal to stop
        a writer.
        """

    def listed(self, folder: str) -> dict[str, Listed]:
        """Return the records directly in a folder, by their names within it."""

    def delete(self, name: str) -> None:
        """Remove a record that is never written again, if it is there."""

    def clear(self, folder: str) -> None:
        """Remove all records below a folder that is not used again."""


def tag_after_failure(store: Store, name: str, data: bytes, tag: str | None, failure: GossipError) -> str:
    """Return the new tag if a put that seemed to fail was applied: a client's retry is refused for its own write.

    Raises `failure` if the record is unchanged, and OvertakenError if another writer changed it.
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
