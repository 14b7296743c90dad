"""`gossip serve`."""

from __future__ import annotations

import click

from gossip.flows.cli.options import STATE_HELP
from gossip.flows.run.lake_names import STORAGE_HELP


@click.command()
@click.option("--state", metavar="DIR", help=STATE_HELP)
@click.option("--lake", "uri", metavar="URI", help="Lake: a folder or s3://, gs://, abfs://.")
@click.option("--target", "targets", multiple=True, metavar="GLOB", help="Only about these targets.")
@click.option("--rules", "rules_file", metavar="FILE", help="Rules that say how to rotate; default: built in.")
@click.option("--listen", metavar="HOST:PORT", default="127.0.0.1:8480", show_default=True, help="Port 0: any.")
@click.option("--token-file", metavar="FILE", help="Holds the password of the page; needed on other addresses.")
@click.option("--storage-option", "options", multiple=True, metavar="KEY=VALUE", help=STORAGE_HELP)
def serve(**values: object) -> None:
    """Show the page of `gossip report` in a browser, live, until stopped.

    It is made anew when the lake has changed, as by a `gossip watch` that runs. Nothing can be changed through it.
    SIGTERM and Ctrl-C end it. Charts need the extra `report`.
    """
    from gossip.flows.findings.page import serve_page

    serve_page(values)
