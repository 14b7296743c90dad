"""The records of a shared scan, as 0a088bb wrote them into a folder, are read whole and written with the same keys."""

from __future__ import annotations

import json
from dataclasses import asdict
from pathlib import Path
from random import Random

import pytest

from gossip.connectors.share.folder import FolderStore
from gossip.connectors.share.leases import Leases, read_unparked
from gossip.connectors.share.manifest import read_manifest
from gossip.connectors.share.outbox import SharedOutbox
from gossip.connectors.share.records import read_machine, read_shard
from gossip.engine.shards.records import ShardStatus
from tests.simulation.broker import Broker

FILES: dict[str, str] = json.loads((Path(__file__).parent / "0a088bb" / "share.json").read_text())
"""The content of each file of the share, by its path."""


@pytest.fixture
def store(tmp_path: Path) -> FolderStore:
    """A share of four shards: one is done, one held, one parked, and one untouched."""
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    return FolderStore(str(tmp_path))


def fields(text: str | bytes) -> dict[str, object]:
    """Return the fields of a record without its nonce."""
    return {key: value for key, value in json.loads(text).items() if key != "write"}


def test_manifest_machine_and_unparked_units(store: FolderStore) -> None:
    """No field is lost, added or renamed."""
    assert asdict(read_manifest(store)) == fields(FILES["share.json.1"])
    assert asdict(read_machine(store, "00000000000000a1")) == fields(FILES["machines/00000000000000a1.1"])
    assert read_unparked(store) == ({"unit": 3}, "1")


def test_shards(store: FolderStore) -> None:
    """A record that is read and written again is the same, and another machine takes over where the holder was."""
    for shard in range(3):
        record, tag = read_shard(store, shard)
        assert fields(record.data()) == fields(FILES[f"lanes/{shard:04d}.{tag}"])
    leases = Leases(store, 0xB2, 60, lambda: 2000.0)
    leases.refresh()
    assert [leases.free(shard) for shard in range(4)] == [False, True, False, True]
    assert (leases.record(0).shard.status, leases.parked(2)) == (ShardStatus.DONE, {"bomb": "it kills machines"})
    record, _, expired = leases.claim(1, lambda same: same)
    assert (expired, record.shard.cursor.key, record.deaths) == (True, b"lib", {"huge": 1, "site": 1})


def test_staged_events(store: FolderStore) -> None:
    """They are sent under the transactional id and the token that the release would have used."""
    ((occurrence, _, _),) = next(json.loads(text)["events"] for name, text in FILES.items() if "outbox/" in name)
    broker = Broker(Random(0))
    SharedOutbox(broker.topic, store, "5a", 1, lambda _shard, seq: {occurrence} if seq == 7 else set()).send_rest()
    assert (broker.events, broker.groups, store.listed("outbox/0001")) == ([occurrence], {"gossip-5a-0001": "7"}, {})
