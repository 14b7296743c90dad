"""`gossip query`."""

from __future__ import annotations

import click

from gossip.flows.cli.command import Command
from gossip.flows.cli.options import lake_options, storage_option

FORMATS = ("table", "jsonl", "csv", "parquet")


@click.command(cls=Command)
@click.argument("sql", metavar="SQL")
@lake_options
@click.option("-f", "--format", "fmt", type=click.Choice(FORMATS), help="Default: table on a terminal, else jsonl.")
@click.option("-o", "--output", metavar="FILE", help="Write to FILE, in the format of its extension.")
@storage_option
def query(
    sql: str, state: str | None, uri: str | None, fmt: str | None, output: str | None, options: tuple[str, ...]
) -> None:
    """Run one SELECT over the findings that scans with --state have saved.

    The views are secrets (one row per value in a target), findings (one per secret and rule), occurrences (each place),
    targets (one per repository), ledger (what was scanned), runs and triage.

    The dialect is DuckDB's, with no access to files, network or settings. `DESCRIBE findings` lists the columns.
    """
    from gossip.flows.findings.query import run_query

    run_query(sql, state=state, uri=uri, fmt=fmt, output=output, options=options)
