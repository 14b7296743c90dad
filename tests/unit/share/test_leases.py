"""Leases of two machines on one store, by a clock that the test moves."""

from __future__ import annotations

import os
import time
from dataclasses import replace
from pathlib import Path

import pytest

from gossip.connectors.share.folder import FolderStore
from gossip.connectors.share.leases import Leases, LostShardError, unpark_targets
from gossip.connectors.share.manifest import Manifest, agreed, read_manifest
from gossip.connectors.share.records import MachineRecord, Presence, ShardRecord, machine_id, read_shard
from gossip.engine.shards.records import ShardStatus
from gossip.schemas.errors import MisuseError, PermanentError, RetryableError

LEASE = 60.0


class Pair:
    """Two machines."""

    def __init__(self, folder: Path) -> None:
        self.now, self.store = 1000.0, FolderStore(str(folder))
        self.a, self.b = (Leases(self.store, owner, LEASE, lambda: self.now) for owner in (1, 2))

    def later(self, seconds: float) -> None:
        """Time passes, and both look."""
        self.now += seconds
        self.a.refresh()
        self.b.refresh()

    def stored(self) -> ShardRecord:
        """The record of shard 7."""
        return read_shard(self.store, 7)[0]


@pytest.fixture
def pair(tmp_path: Path) -> Pair:
    """On an empty store."""
    return Pair(tmp_path)


def same(record: ShardRecord) -> ShardRecord:
    """No change."""
    return record


def begin(record: ShardRecord) -> ShardRecord:
    """Two targets are under way."""
    return replace(record, under_way=("x", "y"))


def test_one_of_two_gets_a_shard(pair: Pair) -> None:
    """Also where both have seen it free; and the other once it is released, with no death counted."""
    assert pair.a.claim(7, begin)[1:] == (False, False)
    assert (pair.b.claim(7, same), pair.b.free(7)) == (None, False)
    pair.a.release(7, same, b"w")
    pair.later(1)
    record, had, expired = pair.b.claim(7, same)
    assert (had, expired, record.deaths, record.shard.cursor.key, record.shard.fence) == (True, False, {}, b"w", 3)


def test_a_lease_ends_unless_it_is_renewed(pair: Pair) -> None:
    """What was under way is suspected then, and the first holder learns that it has lost the shard."""
    pair.a.claim(7, begin)
    pair.later(LEASE - 1)
    pair.a.renew(7, same)
    pair.later(LEASE - 1)
    assert pair.b.claim(7, same) is None
    pair.later(1)
    assert pair.b.claim(7, same)[1:] == (True, True)
    for step in (pair.a.renew, pair.a.release, pair.a.complete):
        with pytest.raises(LostShardError):
            step(7, same, b"z")
    record = pair.stored()
    assert (record.shard.hold.owner, record.under_way, record.deaths) == (2, (), {"x": 1, "y": 1})


def test_who_is_late_goes_on_if_nobody_was_quicker(pair: Pair) -> None:
    """A machine alone, whose lid was closed, need not start again."""
    pair.a.claim(7, begin)
    pair.later(10 * LEASE)
    assert pair.a.renew(7, same).deaths == {}
    assert pair.b.claim(7, same) is None


def test_puts_whose_answers_are_lost(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    """The same call again comes to the same end."""
    put = pair.store.put

    def unheard(*given: object) -> str:
        monkeypatch.setattr(pair.store, "put", put)
        put(*given)
        raise RetryableError("no answer")

    for call in (lambda: pair.a.claim(7, begin), lambda: pair.a.renew(7, same), lambda: pair.a.complete(7, same, b"y")):
        monkeypatch.setattr(pair.store, "put", unheard)
        with pytest.raises(RetryableError):
            call()
        pair.a.refresh()
        call()
    pair.later(1)
    assert (pair.stored().shard.status, pair.stored().deaths, pair.b.ended(7)) == (ShardStatus.DONE, {}, True)


def test_unparking_meets_the_holder(pair: Pair) -> None:
    """A shard is not ended over a target that was unparked a moment before; one that has ended is opened again."""
    pair.a.claim(7, lambda record: replace(record, parked={"x": "why", "y": "why"}))
    unpark_targets(pair.store, 7, ["x"])
    pair.a.complete(7, same, b"y")
    pair.later(1)
    assert pair.b.claim(7, same).record.deaths == {"x": 0}
    pair.b.complete(7, lambda record: replace(record, deaths={}), None)
    pair.later(1)
    assert (pair.a.ended(7), list(pair.a.parked(7))) == (True, ["y"])
    unpark_targets(pair.store, 7, ["y"])
    pair.later(1)
    assert pair.a.claim(7, same).record.deaths == {"y": 0}


@pytest.mark.parametrize(
    ("tried", "living", "leaves"),
    [
        ({}, "ab", False),
        ({"x": "a"}, "ab", True),
        ({"x": "a"}, "a", False),
        ({"x": "ab"}, "ab", False),
        ({"x": "a", "y": "b"}, "ab", False),
    ],
)
def test_what_a_machine_could_not_read(tried: dict[str, str], living: str, leaves: bool) -> None:
    """It is left to one that has not tried; but never by all."""
    record = replace(ShardRecord.new(0), tried={name: list(machines) for name, machines in tried.items()})
    assert record.leaves_to_others("a", list(living)) is leaves


@pytest.mark.parametrize("off", [-7200, 0, 7200])
def test_the_clock_is_the_store_s(off: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Whatever this machine's says; so is who lives."""
    store, record, true = FolderStore(str(tmp_path)), MachineRecord("host", LEASE, 1, 1), time.time
    for owner in (1, 2):
        Presence(store, owner).write(record)
    os.utime(tmp_path / "machines" / f"{machine_id(2)}.1", (0, true() - 2 * LEASE))
    monkeypatch.setattr(time, "time", lambda: true() + off)
    presence = Presence(store, 3)
    presence.write(record)
    assert abs(presence.now() - true()) < LEASE / 3
    assert presence.living(LEASE) == [machine_id(1), machine_id(3)]


def test_records_that_cannot_be_used(tmp_path: Path) -> None:
    """Of a later version, of another kind, damaged."""
    store = FolderStore(str(tmp_path))
    first = agreed(store, Manifest("watch", "key"))
    assert agreed(store, Manifest("watch", "key")) == first
    with pytest.raises(MisuseError, match="is that of a watch"):
        agreed(store, Manifest("scan", "key"))
    store.put("share.json", b'{"format": 2, "more": 1}', "1")
    with pytest.raises(MisuseError, match="format 2 is newer"):
        read_manifest(store)
    for shard, data in enumerate((b"", b"[]", b'{"status": "new"}')):
        store.put(f"lanes/{shard:04d}", data, None)
        with pytest.raises(PermanentError, match=f"lanes/{shard:04d} is damaged"):
            read_shard(store, shard)
