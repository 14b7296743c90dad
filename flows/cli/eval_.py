"""`gossip eval`."""

from __future__ import annotations

import sys

import click

from gossip.flows.cli.command import Command
from gossip.flows.evaluation import EvalOptions

KINDS = ("creddata", "manifest", "counts")


@click.command("eval", cls=Command)
@click.argument("corpus", metavar="LABELS")
@click.option(
    "--kind",
    type=click.Choice(KINDS),
    default="creddata",
    show_default=True,
    help="Format of LABELS: CSV with line numbers (file or folder), a JSON array of locations, or counts per file.",
)
@click.option("--root", metavar="DIR", help="Folder that label paths are relative to; stripped from finding paths.")
@click.option("--scan", metavar="DIR", help="Scan this folder under --root, using --rules.")
@click.option("--findings", multiple=True, metavar="FILE", help="Evaluate a scanner's report instead. Repeatable.")
@click.option("--rules", metavar="FILE", help="Rules for --scan; default: built in.")
@click.option("--min-level", type=click.Choice(["low", "medium", "high"]), default="low", help="Ignore lower levels.")
@click.option(
    "--view",
    type=click.Choice(["core", "all"]),
    default="core",
    show_default=True,
    help="Count only real credentials, or all labels.",
)
@click.option("--baseline", metavar="FILE", help="An earlier JSON report; exit with 1 if accuracy fell by 2 points.")
@click.option(
    "--interval-waives/--no-interval-waives",
    default=True,
    help="Pass if the earlier figure is within the confidence interval.",
)
@click.option(
    "--bootstrap",
    "rounds",
    type=click.IntRange(0, 100_000),
    metavar="N",
    default=1000,
    show_default=True,
    help="Samples to draw for the confidence interval.",
)
@click.option(
    "-f", "--format", "fmt", type=click.Choice(["json", "table", "html"]), help="Default: table; json with -o."
)
@click.option("-o", "--output", metavar="FILE", help="Write to FILE.")
def evaluate(**values: object) -> None:
    """Measure how well findings agree with LABELS. Reports give locations, never the text found there.

    Exit codes: 0 measured, and no worse than --baseline; 1 worse; 2 bad usage.
    """
    from gossip.flows.evaluation import run_eval

    sys.exit(run_eval(EvalOptions(**values)))  # type: ignore[arg-type]
