"""`gossip scan`."""

from __future__ import annotations

import sys
from typing import Any

import click

from gossip.flows.cli.command import Command
from gossip.flows.cli.options import declared, typed_options
from gossip.flows.cli.scanning import SCAN_OPTIONS, scan_with
from gossip.flows.process.tuning import settle_heap


@click.command(cls=Command)
@click.argument("targets", nargs=-1, metavar="[TARGET...]")
@declared(SCAN_OPTIONS)
def scan(**values: Any) -> None:
    """Scan each TARGET once: a file, a folder, a Git repository (also by URL), or - for standard input.

    Without TARGET, the current folder is scanned. Inside a repository, its .gossip.toml supplies default options.

    org://github.com/NAME stands for all repositories of an organisation, and oci://REGISTRY/NAME:TAG for an image.

    For a Git worktree, the whole history (every blob reachable from any ref) and the uncommitted files are scanned. For
    a folder inside a worktree, its files are scanned, except those that Git ignores. With --staged, --since or
    --no-history, such a folder, or no TARGET at all, means the enclosing repository. Findings go to stdout, everything
    else to stderr.

    With --state, a scan that was stopped or killed resumes when it is run again. It reports only what this run found;
    `gossip findings --state DIR` shows the findings of all runs.

    With --share, any number of machines run the same command and save their findings in one place.

    Exit codes: 0 clean, 1 findings, 2 bad usage, 3 something could not be scanned, 4 internal failure.
    """
    settle_heap()  # before modules and rules are loaded, which make many objects and no garbage
    sys.exit(scan_with(typed=typed_options(), **values))
