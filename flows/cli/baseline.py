"""`gossip baseline`: create, update, check and import."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from typing import Any

import click

from gossip.flows import baseline as commands
from gossip.flows.baseline import BaselineOptions
from gossip.flows.cli.command import Group
from gossip.flows.cli.options import detection_options, typed_options
from gossip.flows.process.stdio import say
from gossip.flows.settings import BASELINE_NAME
from gossip.flows.settings.advice import settings_lines, unused_baseline
from gossip.flows.settings.choosing import root_for, with_settings
from gossip.schemas.options import KEY_HELP

KINDS = ("auto", "betterleaks", "detect-secrets", "gitleaks", "gossip", "kingfisher", "sarif", "trufflehog")


def _scan_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """Add the options that decide what a scan finds. They should match those of the scan that uses the baseline."""
    for option in (
        click.option("-q", "--quiet", is_flag=True, help="Print only errors on stderr."),
        click.option("-j", "--jobs", type=click.IntRange(1, 256), metavar="N", help="Number of worker processes."),
        click.option("--tenant-key-file", metavar="FILE", help=KEY_HELP),
        detection_options("baseline"),
        click.option("--history/--no-history", default=True, help="Git: scan every commit, or only files on disk."),
        click.option(
            "-b", "--baseline", metavar="FILE", default=BASELINE_NAME, show_default=True, help="The baseline file."
        ),
        click.argument("targets", nargs=-1, metavar="[TARGET...]"),
    ):
        command = option(command)
    return command


def _options(values: dict[str, Any]) -> BaselineOptions:
    """Return the running command's options with the settings applied, and say which settings these are."""
    typed = BaselineOptions(typed=typed_options(), **values)
    options = click.get_current_context().with_resource(with_settings(typed, root_for(typed.targets)))
    for line in () if options.quiet else settings_lines(options, options.targets or (os.curdir,)):
        say(f"{line}\n")
    return options


@click.group(cls=Group)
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
    options = _options(values)
    code, root = commands.create(options), root_for(options.targets)
    is_usual = root is not None and os.path.abspath(options.file) == os.path.join(root, BASELINE_NAME)
    if root and is_usual and not (options.quiet or options.no_settings or options.tenant_key_file):
        say(unused_baseline(root))
    sys.exit(code)


@baseline.command()
@_scan_options
@click.option("--reason", default="", help="Why the new secrets are accepted.")
@click.option("--prune", is_flag=True, help="Remove entries that no longer match anything.")
def update(*, prune: bool, **values: Any) -> None:
    """Add newly found secrets. Existing entries and their reasons are kept."""
    sys.exit(commands.update(_options(values), prune=prune))


@baseline.command()
@_scan_options
def check(**values: Any) -> None:
    """List the entries that no longer match anything; exit with 1 if there are any."""
    sys.exit(commands.check(_options(values)))


@baseline.command("import")
@click.argument("source", metavar="SOURCE")
@_scan_options
@click.option(
    "--kind",
    type=click.Choice(KINDS),
    metavar="KIND",
    default="auto",
    show_default=True,
    help=f"The format of SOURCE: {', '.join(KINDS)}.",
)
@click.option("--reason", default="", help="Reason to record in the entries; default: their source.")
@click.option("--hmac-key-file", metavar="FILE", help="The key of the HMAC digests in a file of Betterleaks.")
def import_(source: str, kind: str, hmac_key_file: str | None, **values: Any) -> None:
    """Import another scanner's ignore list, baseline or report.

    SOURCE is a .gitleaksignore, .betterleaksignore, .secrets.baseline, a Kingfisher baseline, or a report of gitleaks,
    betterleaks, Kingfisher or trufflehog. TARGET is scanned, and the findings that SOURCE refers to are added to the
    baseline, which is created if needed. Entries that match nothing are listed.
    """
    sys.exit(commands.import_(_options(values), source, kind, hmac_key_file))
