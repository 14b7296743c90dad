"""Parquet, for DuckDB, pandas and whatever else reads columns: one finding a row, typed as in the lake."""

from __future__ import annotations

import io
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from gossip.connectors.report.base import CollectingReporter
from gossip.connectors.report.tables import scan_tables
from gossip.schemas.rows import STORED_FIELDS
from gossip.schemas.tables import OCCURRENCES

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary


class ParquetReporter(CollectingReporter):
    """The fields of a finding in their documented order, sorted rows. Never with secrets; no place for the summary."""

    def pieces(self, findings: list[Finding], summary: Summary) -> Iterator[bytes]:
        """The file, in one piece."""
        import pyarrow.parquet as pq

        table = scan_tables(findings, summary, datetime.now(UTC))[OCCURRENCES]
        file = io.BytesIO()
        pq.write_table(table.select(STORED_FIELDS), file, compression="zstd")
        yield file.getvalue()
