"""`gossip report`."""

from __future__ import annotations

import click

from gossip.flows.cli.options import STATE_HELP
from gossip.flows.run.lake_names import STORAGE_HELP


@click.command()
@click.option("--state", metavar="DIR", help=STATE_HELP)
@click.option("--lake", "uri", metavar="URI", help="Lake: a folder or s3://, gs://, abfs://.")
@click.option("--target", "targets", multiple=True, metavar="GLOB", help="Only about these targets.")
@click.option("--rules", "rules_file", metavar="FILE", help="Rules that say how to rotate; default: built in.")
@click.option(
    "-o", "--output", metavar="FILE", default="gossip-report.html", show_default=True, help="Where to; `-` is stdout."
)
@click.option("--storage-option", "options", multiple=True, metavar="KEY=VALUE", help=STORAGE_HELP)
def report(**values: object) -> None:
    """Make a page of the findings of a lake: one HTML file that needs no network.

    It has totals, charts, what was not scanned, and a table of all findings to search, filter and sort. Secrets are
    shown by at most their first four characters. Charts need the extra `report`.
    """
    from gossip.flows.findings.page import write_report

    write_report(values)
