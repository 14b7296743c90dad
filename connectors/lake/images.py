"""Writes and reads the table `images`, which says which tags and platforms have a blob. It is append-only."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.lake.table import append_next
from gossip.schemas.images import ImageBlob
from gossip.schemas.tables import IMAGES

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location
    from gossip.schemas.rows import Columns


class LakeImages(NamedTuple):
    """The `ImageTable` of one target. Only the holder of the target's shard writes to it."""

    place: Location
    tenant: str
    target_id: str
    target: str

    def read(self) -> dict[ImageBlob, bool]:
        """Return every blob that was ever recorded, and whether its tag still has it."""
        table, where = self.place.optional_table(IMAGES), {"tenant": self.tenant, "target_id": self.target_id}
        rows = sorted(table.rows(("seq", "present", *ImageBlob._fields), None, where)) if table else []
        return {ImageBlob(*fields): present for _, present, *fields in rows}

    def append(self, changes: Mapping[ImageBlob, bool]) -> None:
        """Commit the blobs that have come or gone, if there are any."""

        def columns(seq: int) -> Columns:
            target = {"tenant": self.tenant, "target_id": self.target_id, "target": self.target}
            common = {**target, "seq": seq, "seen_at": datetime.now(UTC)}
            own = {name: [getattr(blob, name) for blob in changes] for name in ImageBlob._fields}
            own["present"] = list(changes.values())
            return own | {name: [value] * len(changes) for name, value in common.items()}

        if changes:
            append_next(self.place.table(IMAGES, create=True), columns)
