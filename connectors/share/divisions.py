"""The record that announces a division: one round of a large target, which several machines scan in ranges of keys."""

from __future__ import annotations

from dataclasses import asdict, dataclass

from gossip.connectors.share.cached import CachedFolder
from gossip.connectors.share.records import decoded, encoded
from gossip.connectors.share.store import Store

FOLDER = "divisions"


@dataclass(frozen=True, slots=True)
class Division:
    """A target has one such record, which only its owner writes: the machine that holds its shard of the lake."""

    key: str
    """A digest of the target's name and options, and the name of the record."""
    target: str
    id: int
    owner: str
    """A random token of the owner. An owner that finds another one here has been replaced."""
    settings: str
    """The target's id and the hash of the rules and options. Only machines with the same ones take part."""
    policy: str
    """The policy that the ledger gives the target under these settings."""
    order: int = 0
    """See `Span.order`."""
    ended: bool = False
    previous: int = 0
    """The id of the division that this one has replaced, whose folder is to be removed."""

    @property
    def folder(self) -> str:
        """The folder of its ranges and their results."""
        return f"ranges/{self.id:016x}"


def read_division(store: Store, key: str) -> tuple[Division | None, str | None]:
    """Return a target's last division and the tag of its record, or two Nones. Raises `GossipError`."""
    name = f"{FOLDER}/{key}"
    found = store.get(name)
    if found is None:
        return None, None
    with decoded(store, name, found.data) as fields:
        return Division(**fields), found.tag


def write_division(store: Store, division: Division, tag: str | None) -> str:
    """Store the record if the stored one still has `tag`, and return the new tag. Raises as `Store.put` does."""
    return store.put(f"{FOLDER}/{division.key}", encoded(asdict(division)), tag)


def division_records(store: Store) -> CachedFolder[Division]:
    """Return a reader of the last divisions of all targets."""
    return CachedFolder(store, FOLDER, lambda fields: Division(**fields))
