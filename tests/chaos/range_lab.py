"""A lab whose machines share one bucket or folder, at the scale of `scaled.py`."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from gossip.connectors.share.divisions import division_records
from gossip.connectors.share.manifest import folder_of, store_of
from gossip.connectors.share.ranges import RangeRecord, RangeTable
from gossip.engine.shards.ranges import EVERYTHING, tiles
from tests.chaos.lab import SHARE, Fleet, Host, Lab
from tests.chaos.scaled import PAGE_KEYS
from tests.support import s3
from tests.support.cli import TOKEN_RULES
from tests.support.large import contents, skewed_names, write_tree
from tests.support.stores.s3 import S3

FILES = contents(skewed_names(600), every=20)
LEDGER = """
SELECT kind, unit_id, status, attempts, version, documents, bytes, findings, loss_names FROM ledger_rows ORDER BY ALL
"""


@contextmanager
def large_target(folder: Path, kind: str) -> Iterator[tuple[Fleet, S3]]:
    """Yield a fleet of one `bucket` or `folder` that has FILES, and the mock of S3."""
    folder.mkdir(exist_ok=True)
    with S3() as service:
        service.page_keys = PAGE_KEYS
        service.put(FILES)
        target = service.url() if kind == "bucket" else str(write_tree(folder / "tree", FILES))
        fleet = Fleet(folder, service.port, [target])
        fleet.listed.write_text(target)
        fleet.rules.write_text(TOKEN_RULES)
        yield fleet, service


class RangeLab(Lab):
    """Each unit takes `unit_seconds` longer. While a test waits, the ranges are checked for gaps and overlaps."""

    unit_seconds = 0.05

    def start(self, name: str, *line: str, **env: str) -> Host:
        """Start a machine that can reach the bucket, and may share paths."""
        paths = ["--same-paths"] if "--share" in line else []
        if line[0] == "watch":
            settings = Path(line[1])
            settings.write_text(json.dumps(json.loads(settings.read_text()) | {"same_paths": True}))
        own = s3.environment(self.fleet.port) | {"GOSSIP_TEST_RANGES": str(self.unit_seconds)}
        return super().start(name, *line, *paths, **own | env)

    def alone(self, *more: str, **env: str) -> Host:
        """Scan into the lake without a share, and return the machine once it has ended."""
        line = ["scan", "--lake", self.uri, "--rules", str(self.fleet.rules), *more, *self.fleet.urls]
        host = self.start("alone", *line, GOSSIP_TEST_RANGES="0", **env)
        host.end()
        return host

    def ranges(self, share: str = SHARE) -> list[RangeRecord]:
        """Return the ranges of the last division, which must cover all keys exactly once."""
        store = store_of(self.lake, folder_of(share))
        found = [one for each in division_records(store).read().values() for one in RangeTable(store, each).ranges()]
        assert not found or tiles(EVERYTHING, [one.shard.spec.range for one in found])
        return found

    def until(self, holds) -> None:
        """Wait, and check the ranges meanwhile."""
        super().until(lambda: (self.ranges(), holds())[1])

    def tables(self):
        """Return the rows of both tables, without the columns that say who wrote them and when."""
        return self.rows(), self.rows(LEDGER)


def summary_of(host: Host):
    """Return the summary of a machine's last scan."""
    return json.loads((host.folder / "out").read_bytes().splitlines()[-1])
