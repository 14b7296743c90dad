"""Implementation of `gossip query`: writes rows as a table, JSON lines, CSV or Parquet."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterable, Iterator
from datetime import date, datetime, time
from decimal import Decimal
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Protocol

from gossip.flows.findings.interrupts import interruptible_queries
from gossip.flows.run.lake_names import lake_named
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from gossip.connectors.lake.views import Answer
    from gossip.connectors.report.base import Output

_BY_EXTENSION = MappingProxyType(
    {".csv": "csv", ".json": "jsonl", ".jsonl": "jsonl", ".ndjson": "jsonl", ".parquet": "parquet", ".txt": "table"}
)


class Rows(Protocol):
    """The part of an answer that the text formats need."""

    @property
    def columns(self) -> tuple[str, ...]:
        """The names of the columns."""

    def rows(self) -> Iterator[tuple[Any, ...]]:
        """Yield the rows."""

    def close(self) -> None:
        """Free what the rows take."""


@interruptible_queries()
def run_query(
    sql: str, *, state: str | None, uri: str | None, fmt: str | None, output: str | None, options: Iterable[str]
) -> None:
    """Run a query and write its rows to stdout or a file. Raises MisuseError for bad input, and lake errors."""
    from gossip.connectors.lake.views import query

    place = lake_named(state, uri, options)
    chosen = fmt or default_format(output)
    if chosen == "parquet" and output is None and sys.stdout.isatty():
        raise MisuseError("parquet is no text for a terminal: give -o FILE")
    write_answer(query(place, sql), chosen, output)


def write_answer(answer: Rows, fmt: str, output: str | None) -> None:
    """Write the rows of an answer to stdout or a file, and close it. Raises lake and output errors."""
    from gossip.connectors.report.base import Output

    out = Output(output)
    try:
        _WRITERS[fmt](answer, out)
        out.commit()
    except BrokenPipeError:
        # A closed pipe is not an error. Redirect stdout, or Python would complain when it flushes it at exit.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
    except BaseException:
        out.abort()
        raise
    finally:
        answer.close()


def default_format(output: str | None) -> str:
    """Return the format for a file's extension; for stdout, table on a terminal, else jsonl. Raises MisuseError."""
    if output is None or output == "-":
        return "table" if sys.stdout.isatty() else "jsonl"
    extension = os.path.splitext(output)[1].lower()
    if extension not in _BY_EXTENSION:
        raise MisuseError(
            f"{output}: no format is known by its extension; give --format, or {', '.join(_BY_EXTENSION)}"
        )
    return _BY_EXTENSION[extension]


def _write_jsonl(answer: Rows, out: Output) -> None:
    from gossip.connectors.report.display import json_utf8

    for row in answer.rows():
        record = {name: plain(value) for name, value in zip(answer.columns, row, strict=True)}
        out.write(json_utf8(record) + b"\n")


def _write_lines(answer: Rows, out: Output) -> None:
    from gossip.connectors.report.display import utf8, visible

    for (text,) in answer.rows():
        out.write(utf8(f"{visible(text)}\n"))


def _write_csv(answer: Rows, out: Output) -> None:
    import csv
    import io

    from gossip.connectors.report.csv_ import cell
    from gossip.connectors.report.display import utf8

    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\r\n")
    writer.writerow([cell(name) for name in answer.columns])
    for row in answer.rows():
        writer.writerow([cell("" if value is None else plain(value)) for value in row])
        out.write(utf8(text.getvalue()))
        text.seek(0)
        text.truncate()
    out.write(utf8(text.getvalue()))


def _write_table(answer: Rows, out: Output) -> None:
    import io

    from rich.cells import cell_len
    from rich.console import Console
    from rich.table import Table
    from rich.text import Text

    from gossip.connectors.report.display import utf8, visible

    names = [visible(name) for name in answer.columns]
    rows = [["" if value is None else visible(str(plain(value))) for value in row] for row in answer.rows()]
    widths = [max(map(cell_len, column)) for column in zip(names, *rows, strict=True)]
    if out.columns is not None and sum(widths) + len(widths) * len("| |") + 1 > out.columns:
        out.write(utf8("\n".join(_record(names, row, out.columns) for row in rows) or "No rows\n"))
        return
    table = Table()
    for name in names:
        table.add_column(Text(name), overflow="fold")
    for row in rows:
        table.add_row(*map(Text, row))
    text = io.StringIO()
    # Only a terminal has a width. In files and pipes, cells are not wrapped.
    width = out.columns or 10_000
    Console(file=text, width=width, force_terminal=False, color_system=None).print(table)
    out.write(utf8("\n".join(line.rstrip() for line in text.getvalue().splitlines()) + "\n"))


def _record(names: list[str], row: list[str], columns: int) -> str:
    """Format a row with one line per column, for tables that are wider than the terminal."""
    from gossip.connectors.report.terminal import wrapped

    indent = max(map(len, names))
    lines = (f"{name:<{indent}}  {value}".rstrip() for name, value in zip(names, row, strict=True))
    return "".join(f"{wrapped(line, columns, 4)}\n" for line in lines)


def _write_parquet(answer: Answer, out: Output) -> None:
    import pyarrow.parquet as pq

    batches: Iterator[Any] = answer.arrow()
    first = next(batches)
    with pq.ParquetWriter(_File(out), first.schema, compression="zstd") as writer:
        writer.write_batch(first)
        for batch in batches:
            writer.write_batch(batch)


_WRITERS: dict[str, Callable[[Any, Any], None]] = {
    "csv": _write_csv,
    "jsonl": _write_jsonl,
    "lines": _write_lines,
    "parquet": _write_parquet,
    "table": _write_table,
}


class _File:
    """Adapts an `Output` to the file interface that Arrow writes to."""

    closed = False

    def __init__(self, out: Output) -> None:
        self._out = out
        self._at = 0

    def write(self, data: Any) -> int:
        """Append bytes."""
        self._out.write(bytes(data))
        self._at += len(data)
        return len(data)

    def tell(self) -> int:
        """Return the number of bytes written."""
        return self._at

    def flush(self) -> None:
        """Do nothing: the `Output` flushes when it is committed."""

    def close(self) -> None:
        """Do nothing: the owner of the `Output` closes it."""


def plain(value: Any) -> Any:
    """Convert an Arrow value for JSON: times in ISO 8601, whole decimals as integers, bytes in hex.

    >>> plain(Decimal(7)), plain(b"a"), plain([Decimal("1.5")])
    (7, '61', [1.5])
    """
    if value is None or isinstance(value, (bool, int, str)):
        return value
    if isinstance(value, float):
        return value if value - value == 0 else str(value)
    if isinstance(value, (datetime, date, time)):
        return value.isoformat()
    if isinstance(value, Decimal):
        return int(value) if value == value.to_integral_value() else float(value)
    if isinstance(value, bytes):
        return value.hex()
    if isinstance(value, (list, tuple)) and not hasattr(value, "_fields"):
        return [plain(part) for part in value]
    if isinstance(value, dict):
        return {str(key): plain(part) for key, part in value.items()}
    return str(value)
