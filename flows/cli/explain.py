"""`gossip explain`."""

from __future__ import annotations

from typing import Any

import click

from gossip.flows.cli.options import detection_options
from gossip.schemas.detection import Detection


@click.command()
@click.argument("places", nargs=-1, required=True, metavar="FILE[:LINE]...")
@detection_options("explain")
@click.option("-f", "--format", "fmt", type=click.Choice(["text", "jsonl"]), default="text", help="Of stdout.")
def explain(places: tuple[str, ...], fmt: str, **values: Any) -> None:
    """Say why a LINE of FILE is a finding, or none: every match of a rule's pattern, and what each gate measured.

    Without a LINE, of all lines. A candidate ends at the gate that rejected it. Secrets are never shown, only their
    first characters and their length. Exit code 0, or 2 for what cannot be read.
    """
    from gossip.flows.explain import run_explain

    run_explain(places, Detection(**values), fmt)
