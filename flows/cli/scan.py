"""`gossip scan`."""

from __future__ import annotations

import os
import sys
from dataclasses import replace

import click

from gossip.flows.cli.options import declared, detection_options, permit_options, refuse_idle_permits
from gossip.flows.process.stdio import is_pipe, is_terminal
from gossip.flows.process.tuning import settle_heap
from gossip.flows.run.lake_names import usual_state
from gossip.flows.scan.options import ScanOptions
from gossip.schemas.detection import DETECTION_OPTIONS
from gossip.schemas.errors import MisuseError
from gossip.schemas.options import options_of
from gossip.schemas.permits import Permits

_SHARED = {*DETECTION_OPTIONS, *options_of(Permits)}


@click.command()
@click.argument("targets", nargs=-1, metavar="TARGET...")
@click.option("--targets", "lists", multiple=True, metavar="FILE", help="More targets, one a line of FILE.")
@click.option("-v", "--verbose", is_flag=True, help="All detail, a block for each secret of a file: -f text.")
@click.option("--json", "as_json", is_flag=True, help="One JSON object a line: -f jsonl.")
@declared({name: one for name, one in options_of(ScanOptions).items() if name not in _SHARED})
@permit_options
@detection_options("scan")
def scan(*, lists: tuple[str, ...], verbose: bool, as_json: bool, **values: object) -> None:
    """Scan each TARGET once: a file, a folder, a Git repository (also by URL), or - for standard input.

    A Git worktree's target is its whole history (every blob reachable from any ref) and the files that no commit
    holds yet. A folder inside a worktree is scanned for its files, less what Git ignores; with --staged, --since and
    --no-history it means its repository, as does no TARGET at all. Findings go to stdout, everything else to stderr.

    With --state a scan can be stopped in any way and goes on when it is started again. It reports what this run found;
    `gossip findings --state DIR` shows what all runs found.

    With --share, any number of machines run the same line and fill one lake; it ends on each when all is done.
    """
    settle_heap()  # before modules and rules are loaded, which make many objects and no garbage
    options = ScanOptions(**values)  # type: ignore[arg-type]
    if lists:
        options = replace(options, targets=(*options.targets, *(name for path in lists for name in _listed(path))))
    if not options.targets:
        if not (options.staged or options.since is not None or not options.history):
            raise click.UsageError("Missing argument 'TARGET...': a path (. is here), a URL or - for standard input.")
        options = replace(options, targets=(os.curdir,))  # the repository that one stands in
    options = replace(options, fmt=_format(options, verbose=verbose, as_json=as_json))
    sys.exit(_run(_with_state(options)))


def _run(options: ScanOptions) -> int:
    refuse_idle_permits(options, verify=options.verify)
    if options.share is not None and options.verify:
        raise MisuseError("--share and --verify exclude each other: give --state DIR, and run `gossip verify` after it")
    if options.share is not None:
        from gossip.flows.share.scan import run_shared_scan

        return run_shared_scan(options)
    if options.lease is not None or options.same_paths:
        raise MisuseError("--lease and --same-paths are for a scan on several machines: give --share NAME too")
    from gossip.flows.scan.command import run_scan

    return run_scan(options)


def _listed(path: str) -> list[str]:
    """The targets in a file of `--targets`. Raises MisuseError."""
    from gossip.flows.targets.naming import names_in

    names = names_in("/dev/stdin" if path == "-" else path)
    if not names:
        raise MisuseError(f"--targets {path}: names no target; write one a line")
    return [os.path.expanduser(name) for name in names]


def _format(options: ScanOptions, *, verbose: bool, as_json: bool) -> str | None:
    """The format of standard output; None where that is left to who reads it. Raises MisuseError."""
    if as_json and options.fmt not in {None, "jsonl"}:
        raise MisuseError(f"--json and --format {options.fmt} exclude each other")
    if as_json:
        return "jsonl"
    if options.fmt is not None or "-" in options.outputs:
        return options.fmt
    # The list has no room for what these two options add.
    detailed = (options.show_secrets or options.debug) and (options.everything or is_terminal(sys.stdout))
    return "text" if verbose or detailed else None


def _with_state(options: ScanOptions) -> ScanOptions:
    """The options with the environment's state, if the scan can be remembered. Raises MisuseError."""
    if options.state is not None and options.no_state:
        raise MisuseError("--state and --no-state exclude each other")
    transient = options.staged or options.since is not None or any(map(is_pipe, options.targets))
    if options.state is not None or options.no_state or transient or usual_state() is None:
        return options
    # This state is used from many folders: its targets must not all be called `.`.
    whole = (os.path.realpath(name) if os.path.exists(name) else name for name in options.targets)
    return replace(options, state=usual_state(), targets=tuple(whole))
