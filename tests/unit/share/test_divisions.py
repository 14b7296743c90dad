"""Owning a division, and the deliveries that reach its owner."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from gossip.connectors.share import deliveries
from gossip.connectors.share.deliveries import DeliveryReader, write_delivery
from gossip.connectors.share.divisions import Division, read_division
from gossip.connectors.share.folder import FolderStore
from gossip.connectors.share.leases import LostShardError
from gossip.connectors.share.ranges import ROOT, RangeRecord
from gossip.flows.share.ranges import collecting
from gossip.flows.share.ranges.collecting import own_division
from gossip.schemas.errors import PermanentError, RetryableError
from gossip.schemas.finding import Finding, Part
from gossip.schemas.ranges import Delivered, Delivery, Unlisted
from gossip.schemas.results import Result
from gossip.schemas.summary import Loss, Totals

FIRST = Division("key", "s3://bucket", 1, "first", "settings", "policy")
SECOND = replace(FIRST, id=2, owner="second")
PART = Part("rule", "hash", "abcd", 1, 2, 3, 4)
FINDING = Finding(*"abcd", 8, "high", *"efgh", *range(6), parts=(PART,), facts=(("location", "page 3"),))


@pytest.fixture
def store(tmp_path):
    """The store of a share."""
    return FolderStore(str(tmp_path))


def delivery(finding=FINDING):
    """Return a delivery with a scanned unit and a known one, and a name that is not UTF-8."""
    totals, losses = Totals(units=1, documents=2, bytes=3), [Loss("unreadable", "a\udcff", "denied")]
    totals.skip("binary", "a.png", "image")
    scanned = Delivered("1", "files", Result(0, [finding], losses, totals), datetime(2026, 1, 1, tzinfo=UTC), 2)
    return Delivery([scanned, Delivered("2", "files")], Unlisted(totals, losses))


def read(store, count):
    """Return the deliveries in so many records of one lease."""
    return list(DeliveryReader(store, FIRST).new([replace(RangeRecord.new(ROOT), results={"lease": count})]))


def test_deliveries_arrive_whole_but_without_secrets(store, monkeypatch):
    """Each of these takes several records."""
    monkeypatch.setattr(deliveries, "RECORD_BYTES_MAX", 50)
    sent = delivery(FINDING._replace(secret="shown"))
    count = write_delivery(store, FIRST, "lease", write_delivery(store, FIRST, "lease", 0, sent), sent)
    assert (count > 4, read(store, count)) == (True, [(b"", delivery())] * 2)


@pytest.mark.parametrize("damage", [lambda data: data[:-9], lambda data: data[::-1], None])
def test_a_damaged_delivery_is_an_error(store, tmp_path, damage):
    """A record that is cut short, garbled or missing never passes for an empty one."""
    write_delivery(store, FIRST, "lease", 0, delivery())
    (file,) = tmp_path.rglob("*.1")
    file.write_bytes(damage(file.read_bytes())) if damage else file.unlink()
    with pytest.raises(PermanentError, match="missing or damaged"):
        read(store, 1)


@pytest.mark.parametrize(("change", "kept"), [({}, 1), ({"settings": "other"}, 2), ({"policy": "other"}, 2)])
def test_only_a_division_with_the_same_settings_is_resumed(store, change, kept):
    """The results of another one would be those of other rules."""
    own_division(store, FIRST, resume=False)
    assert own_division(store, replace(SECOND, **change), resume=True).id == kept


def test_an_owner_that_is_overtaken_gives_up(store, monkeypatch):
    """It was paused between reading and writing the record, and must not remove its successor's work."""
    own_division(store, SECOND, resume=False)
    monkeypatch.setattr(collecting, "read_division", lambda *_: (None, None))
    with pytest.raises(LostShardError):
        own_division(store, FIRST, resume=False)
    assert read_division(store, "key")[0] == SECOND


def test_the_last_division_is_removed_despite_a_lost_answer(store, tmp_path, monkeypatch):
    """The repeated call finds its own record."""
    own_division(store, FIRST, resume=False)
    write = collecting.write_division

    def unanswered(*arguments):
        write(*arguments)
        raise RetryableError("no answer")

    monkeypatch.setattr(collecting, "write_division", unanswered)
    with pytest.raises(RetryableError):
        own_division(store, SECOND, resume=False)
    own_division(store, SECOND, resume=False)
    assert list((tmp_path / "ranges").iterdir()) == [tmp_path / SECOND.folder]
