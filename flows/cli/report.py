"""`gossip report`."""

from __future__ import annotations

import click

from gossip.flows.cli.command import Command
from gossip.flows.cli.options import lake_options, ownership_options, storage_option


@click.command(cls=Command)
@lake_options
@click.option("--target", "targets", multiple=True, metavar="GLOB", help="Only findings in these targets.")
@ownership_options
@click.option(
    "--rules", "rules_file", metavar="FILE", help="Rule file that says how to revoke secrets; default: built in."
)
@click.option(
    "-o", "--output", metavar="FILE", default="gossip-report.html", show_default=True, help="File, or - for stdout."
)
@storage_option
def report(**values: object) -> None:
    """Write the saved findings to one self-contained HTML file.

    It shows open secrets by team and over time, the time to fix, the secrets in most targets, coverage, and a table of
    all findings to search, filter and sort. At most the first four characters of a secret are shown.
    """
    from gossip.flows.findings.page import write_report

    write_report(values)
