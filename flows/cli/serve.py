"""`gossip serve`."""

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
    "--listen", metavar="HOST:PORT", default="127.0.0.1:8480", show_default=True, help="Port 0: any free one."
)
@click.option("--token-file", metavar="FILE", help="File with the page's password; required except on loopback.")
@storage_option
def serve(**values: object) -> None:
    """Serve the page of `gossip report`, kept up to date, until stopped by SIGTERM or Ctrl-C.

    The page is read-only. It is rebuilt when findings change, for example by a running `gossip watch`.
    """
    from gossip.flows.findings.page import serve_page

    serve_page(values)
