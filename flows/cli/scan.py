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
@click.option("--targets", "lists", multiple=True, metavar="FILE", help="Read more targets from FILE, one per line.")
@click.option("-v", "--verbose", is_flag=True, help="Show full details of each secret, as -f text does.")
@click.option("--json", "as_json", is_flag=True, help="Print one JSON object per line, as -f jsonl does.")
@declared({name: one for name, one in options_of(ScanOptions).items() if name not in _SHARED})
@permit_options
@detection_options("scan")
def scan(*, lists: tuple[str, ...], verbose: bool, as_json: bool, **values: object) -> None:
    """Scan each TARGET once: a file, a folder, a Git repository (also by URL), or - for standard input.

    For a Git worktree, the whole history (every blob reachable from any ref) and the uncommitted files are scanned. For
    a folder inside a worktree, its files are scanned, except those that Git ignores. With --staged, --since or
    --no-history, such a folder, or no TARGET at all, means the enclosing repository. Findings go to stdout, everything
    else to stderr.

    With --state, a scan that was stopped or killed resumes when it is run again. It reports only what this run found;
    `gossip findings --state DIR` shows the findings of all runs.

    With --share, any number of machines run the same command and write to one lake. Each exits when all work is done.
    """
    settle_heap()  # before modules and rules are loaded, which make many objects and no garbage
    options = ScanOptions(**values)  # type: ignore[arg-type]
    if lists:
        options = replace(options, targets=(*options.targets, *(name for path in lists for name in _listed(path))))
    if not options.targets:
        if not (options.staged or options.since is not None or not options.history):
            raise click.UsageError("Missing argument 'TARGET...': a path (. is here), a URL or - for standard input.")
        options = replace(options, targets=(os.curdir,))  # the enclosing repository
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
    """Return the targets listed in a `--targets` file. Raises MisuseError."""
    from gossip.flows.targets.naming import names_in

    names = names_in("/dev/stdin" if path == "-" else path)
    if not names:
        raise MisuseError(f"--targets {path}: names no target; write one a line")
    return [os.path.expanduser(name) for name in names]


def _format(options: ScanOptions, *, verbose: bool, as_json: bool) -> str | None:
    """Return the format of stdout, or None to choose it by whether stdout is a terminal. Raises MisuseError."""
    if as_json and options.fmt not in {None, "jsonl"}:
        raise MisuseError(f"--json and --format {options.fmt} exclude each other")
    if as_json:
        return "jsonl"
    if options.fmt is not None or "-" in options.outputs:
        return options.fmt
    # The compact list has no room for the output of these two options.
    detailed = (options.show_secrets or options.debug) and (options.everything or is_terminal(sys.stdout))
    return "text" if verbose or detailed else None


def _with_state(options: ScanOptions) -> ScanOptions:
    """Return the options with the state from $GOSSIP_STATE, if the scan can be incremental. Raises MisuseError."""
    if options.state is not None and options.no_state:
        raise MisuseError("--state and --no-state exclude each other")
    transient = options.staged or options.since is not None or any(map(is_pipe, options.targets))
    if options.state is not None or options.no_state or transient or usual_state() is None:
        return options
    # This state is used from many working directories, so `.` would not identify a target.
    whole = (os.path.realpath(name) if os.path.exists(name) else name for name in options.targets)
    return replace(options, state=usual_state(), targets=tuple(whole))
