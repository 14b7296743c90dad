"""`gossip baseline`: create, update, check and import."""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Any

import click

from gossip.flows import baseline as commands
from gossip.flows.baseline import BaselineOptions
from gossip.flows.cli.options import detection_options
from gossip.flows.scan.options import BASELINE_NAME

KINDS = ("auto", "betterleaks", "detect-secrets", "gitleaks", "gossip", "kingfisher", "sarif", "trufflehog")


def _scan_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """Add the options that decide what a scan finds. They should match those of the scan that uses the baseline."""
    for option in (
        click.option("-q", "--quiet", is_flag=True, help="Print only errors on stderr."),
        click.option("-j", "--jobs", type=click.IntRange(1, 256), help="Number of worker processes."),
        click.option(
            "--tenant-key-file", metavar="FILE", help="Key of the secret hashes; a state's is DIR/tenant.key."
        ),
        detection_options("baseline"),
        click.option("--history/--no-history", default=True, help="Git: scan every commit, or only files on disk."),
        click.option("-b", "--baseline", "file", default=BASELINE_NAME, show_default=True, help="The baseline file."),
        click.argument("targets", nargs=-1, metavar="[TARGET...]"),
    ):
        command = option(command)
    return command


@click.group()
def baseline() -> None:
    """Record known secrets in a file, so that `gossip scan --baseline FILE` does not report them.

    The file holds a keyed hash, rule, location and reason for each secret. It has no line numbers, so a secret stays
    known when it moves within or between files, and when history is rewritten. TARGET is as for `gossip scan`; default:
    the current folder.

    Exit codes: 0 done; 1 some entries matched nothing (check, import); 2 bad usage; 3 something could not be scanned.
    """


@baseline.command()
@_scan_options
@click.option("--reason", default="", help="Why these secrets are accepted.")
def create(**values: Any) -> None:
    """Write a new baseline of every secret that a scan finds."""
    sys.exit(commands.create(BaselineOptions(**values)))


@baseline.command()
@_scan_options
@click.option("--reason", default="", help="Why the new secrets are accepted.")
@click.option("--prune", is_flag=True, help="Remove entries that no longer match anything.")
def update(*, prune: bool, **values: Any) -> None:
    """Add newly found secrets. Existing entries and their reasons are kept."""
    sys.exit(commands.update(BaselineOptions(**values), prune=prune))


@baseline.command()
@_scan_options
def check(**values: Any) -> None:
    """List the entries that no longer match anything; exit with 1 if there are any."""
    sys.exit(commands.check(BaselineOptions(**values)))


@baseline.command("import")
@click.argument("source", metavar="SOURCE")
@_scan_options
@click.option("--kind", type=click.Choice(KINDS), default="auto", show_default=True, help="The format of SOURCE.")
@click.option("--reason", default="", help="Reason to record in the entries; default: their source.")
@click.option("--hmac-key-file", metavar="FILE", help="betterleaks: the key of its HMAC digests.")
def import_(source: str, kind: str, hmac_key_file: str | None, **values: Any) -> None:
    """Import another scanner's ignore list, baseline or report.

    SOURCE is a .gitleaksignore, .betterleaksignore, .secrets.baseline, a Kingfisher baseline, or a report of gitleaks,
    betterleaks, Kingfisher or trufflehog. TARGET is scanned, and the findings that SOURCE refers to are added to the
    baseline, which is created if needed. Entries that match nothing are listed.
    """
    sys.exit(commands.import_(BaselineOptions(**values), source, kind, hmac_key_file))
