"""What tests and measurements take for a lake of an earlier format is one as the release makes it."""

from __future__ import annotations

from pathlib import Path

from gossip.connectors.lake.location import location
from gossip.schemas.tables import OCCURRENCES
from tests.support.lake import age, shard, unit
from tests.support.unpacking import unpack


def test_an_aged_lake(tmp_path: Path) -> None:
    """It has the columns and the settings of the release that wrote format 2; only its checkpoints are closer."""
    unpack(Path(__file__).parent / "0.1.0" / "disk.tar.gz", tmp_path)
    writer = shard(tmp_path / "aged")
    writer.add(unit(1))
    writer.commit()
    aged = location(str(tmp_path / "aged"))
    age(aged)
    ours, theirs = (place.table(OCCURRENCES).delta for place in (aged, location(str(tmp_path / "disk/state/lake"))))
    assert ours.metadata().configuration == theirs.metadata().configuration | {"delta.checkpointInterval": "20"}
    assert [(field.name, field.type, field.nullable) for field in ours.schema().fields] == [
        (field.name, field.type, field.nullable) for field in theirs.schema().fields
    ]
