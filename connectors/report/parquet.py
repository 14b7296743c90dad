"""Parquet output, for DuckDB, pandas and similar tools: one row per finding, with the column types of the lake."""

from __future__ import annotations

import io
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from gossip.connectors.report.base import CollectingReporter
from gossip.connectors.report.display import utf8
from gossip.connectors.report.live import rank_of
from gossip.connectors.report.tables import scan_tables
from gossip.schemas.rows import STORED_FIELDS, fact_texts
from gossip.schemas.tables import OCCURRENCES

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary


class ParquetReporter(CollectingReporter):
    """Writes sorted rows with a finding's fields in their documented order. Holds no secrets and no summary."""

    def pieces(self, findings: list[Finding], summary: Summary) -> Iterator[bytes]:
        """Yield the whole file."""
        yield parquet_file(findings, summary, verified=self._options.verified)


def parquet_file(findings: list[Finding], summary: Summary, *, verified: bool = False) -> bytes:
    """Return a Parquet file with a row for each of the sorted findings. `verified` adds the liveness columns."""
    import pyarrow.parquet as pq

    table = scan_tables(findings, summary, datetime.now(UTC))[OCCURRENCES].select(STORED_FIELDS)
    if verified:
        table = _with_liveness(table, findings)
    file = io.BytesIO()
    pq.write_table(table, file, compression="zstd")
    return file.getvalue()


def _with_liveness(table: Any, findings: list[Finding]) -> Any:
    """Add the four liveness columns of the view `findings`, and sort live secrets first."""
    import pyarrow as pa

    # The table has its targets in the order in which they were named, which is not that of the findings.
    by_ids = {(finding.finding_id, finding.occurrence_id): finding for finding in findings}
    ids = zip(table["finding_id"].to_pylist(), table["occurrence_id"].to_pylist(), strict=True)
    rows = [by_ids[pair] for pair in ids]
    said = [finding.liveness for finding in rows]
    for name, kind, values in (
        ("live", pa.string(), [one and one.live for one in said]),
        ("live_at", pa.timestamp("us", "UTC"), [one and datetime.fromisoformat(one.live_at) for one in said]),
        ("live_reason", pa.string(), [(one and one.live_reason) or None for one in said]),
        ("live_facts", pa.list_(pa.string()), [one and list(map(utf8, fact_texts(one.live_facts))) for one in said]),
    ):
        table = table.append_column(name, pa.array(values, kind))
    # The role was added later, and readers may select the other columns by their positions.
    table = table.select(sorted(table.column_names, key=lambda name: name == "role"))
    return table.take(pa.array(sorted(range(len(rows)), key=lambda at: rank_of(rows[at])), pa.int64()))
