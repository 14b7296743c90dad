"""`gossip explain`."""

from __future__ import annotations

from typing import Any

import click

from gossip.flows.cli.command import Command
from gossip.flows.cli.options import detection_options, typed_options
from gossip.flows.settings.options import Configurable


@click.command(cls=Command)
@click.argument("places", nargs=-1, required=True, metavar="FILE[:LINE]...")
@detection_options("explain")
@click.option("-f", "--format", "fmt", type=click.Choice(["text", "jsonl"]), default="text", help="Output format.")
def explain(places: tuple[str, ...], fmt: str, **values: Any) -> None:
    """Explain why a LINE of FILE is or is not a finding.

    Each match of a rule's pattern is shown with the filters that it passed, such as entropy and allowlists, up to the
    one that rejected it. Without LINE, all lines are explained. At most the first characters and the length of a secret
    are shown. Exit code 0, or 2 if a file cannot be read.
    """
    from gossip.flows.explain import run_explain

    run_explain(places, Configurable(typed=typed_options(), **values), fmt)
