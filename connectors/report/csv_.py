"""CSV output (RFC 4180), for spreadsheets and databases: a header, then one row per finding."""

from __future__ import annotations

import csv
import io
from typing import TYPE_CHECKING, Any, Final

from gossip.connectors.report.base import CollectingReporter
from gossip.connectors.report.display import visible
from gossip.connectors.report.live import live_first
from gossip.schemas.finding import FINDING_FIELDS
from gossip.schemas.live import Liveness

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary

LIST_SEPARATOR: Final = ";"
_LAST: Final = FINDING_FIELDS[FINDING_FIELDS.index("tags") + 1 :]
"""Newer columns follow the optional ones, which scripts may read by their positions."""
_FORMULA_STARTS: Final = ("=", "+", "-", "@", "\t", "\r")


def cell(value: Any) -> str:
    r"""Format one cell. Lists are joined with `;`, and text that looks like a formula gets a leading apostrophe.

    A commit's author chooses its name and paths, and a spreadsheet would run the name `=HYPERLINK(...)`. So a cell that
    starts with `=`, `+`, `-`, `@`, tab or CR is prefixed with `'`; the target `-` (standard input) becomes `'-`. RFC
    4180 allows no control characters except line breaks, so they are escaped (`\x1b`). Both steps change the value, and
    a `;` inside a list item is not escaped. Use json or jsonl for exact values.

    >>> cell("=1+1"), cell(["base64", "gzip"]), cell(7)
    ("'=1+1", 'base64;gzip', '7')
    """
    if isinstance(value, dict):
        value = [f"{name}={text}" for name, text in value.items()]
    if isinstance(value, bool):
        value = "true" if value else "false"
    text = LIST_SEPARATOR.join(map(_item, value)) if isinstance(value, (list, tuple)) else str(value)
    text = visible(text, keep="\t\r\n")
    return "'" + text if text.startswith(_FORMULA_STARTS) else text


def _item(value: Any) -> str:
    """Format one list item. A component of a multi-part finding is shown as its rule and location."""
    return f"{value['rule_id']}@{value['line']}:{value['column']}" if isinstance(value, dict) else str(value)


def csv_row(values: Iterable[Any]) -> bytes:
    """One row of values, each as `cell` shows it."""
    buffer = io.StringIO(newline="")
    csv.writer(buffer, lineterminator="\r\n").writerow(map(cell, values))
    return buffer.getvalue().encode()


class CsvReporter(CollectingReporter):
    """Writes sorted rows with a finding's fields in their documented order, in UTF-8 with CRLF line ends.

    The column `secret` is added only if a finding carries its secret (`--show-secrets`), and the fields of `Liveness`
    only if the scan verifies. The table cannot hold the summary, so an incomplete run shows only in the exit code and
    on standard error.
    """

    def pieces(self, findings: list[Finding], summary: Summary) -> Iterator[bytes]:
        """Yield the header, then each row."""
        columns = tuple(name for name in FINDING_FIELDS if name not in _LAST)
        if any(finding.secret is not None for finding in findings):
            columns = (*columns, "secret")
        if self._options.verified:
            columns = (*columns, *Liveness._fields)
        columns = (*columns, *_LAST)
        yield csv_row(columns)
        for finding in live_first(findings):
            record = finding.to_record()
            yield csv_row("" if record.get(name) is None else record[name] for name in columns)
