"""What `gossip scan` does with its parsed command line. It does not import click, so that `direct` can use it."""

from __future__ import annotations

import os
import stat
import sys
from dataclasses import replace
from types import MappingProxyType
from typing import TYPE_CHECKING, Any

from gossip.flows.process.stdio import is_pipe, is_terminal, say
from gossip.flows.run.lake_names import usual_state
from gossip.flows.scan.options import ScanOptions
from gossip.flows.settings.choosing import root_for, with_settings
from gossip.flows.settings.options import Configurable
from gossip.schemas.errors import MisuseError
from gossip.schemas.options import Option, options_of
from gossip.schemas.permits import Permits, refuse_idle_permits

if TYPE_CHECKING:
    from gossip.flows.targets.labels import Listed

_SHARED = options_of(Permits) | options_of(Configurable)
SCAN_OPTIONS = MappingProxyType(
    {
        "lists": Option((), "--targets", "Read more targets from FILE, one per line.", metavar="FILE"),
        "verbose": Option(
            default=False, flags="-v --verbose", help="Show full details of each secret, as -f text does."
        ),
        "as_json": Option(default=False, flags="--json", help="Print one JSON object per line, as -f jsonl does."),
        **{name: one for name, one in options_of(ScanOptions).items() if name not in _SHARED},
        **_SHARED,
    }
)
"""All options of `gossip scan`."""


def scan_with(*, lists: tuple[str, ...] = (), verbose: bool = False, as_json: bool = False, **values: Any) -> int:
    """Run the scan that the values of `SCAN_OPTIONS` and the `targets` describe. Returns the exit code."""
    listed = tuple(one for path in lists for one in _listed(path))
    targets = (*values["targets"], *(one.name for one in listed))
    values["targets"] = targets or (os.curdir,)
    options = ScanOptions(**values, lists=lists, listed=listed)
    options = replace(options, fmt=_format(options, verbose=verbose, as_json=as_json))
    refuse_idle_permits(options, verify=options.verify, typed=options.typed)
    if options.exit_zero and "fail_on" in options.typed:
        raise MisuseError("--fail-on and --exit-zero exclude each other")
    of_git = options.staged or options.since is not None or not options.history
    if not targets and not of_git and stat.S_ISFIFO(os.fstat(0).st_mode):
        say("gossip: scanning the current folder; `gossip scan -` reads standard input\n")
    with with_settings(_with_state(options), _settings_root(options), options.settings_from or options.since) as merged:
        if merged.typed:
            from gossip.flows.cli.idle import say_idle

            say_idle("scan", {name: SCAN_OPTIONS[name].flags for name in sorted(merged.typed)}, vars(merged))
        return _run(merged)


def _settings_root(options: ScanOptions) -> str | None:
    """Return the folder whose settings apply. Raises MisuseError if `--settings-from` would have no effect."""
    off = "--share" if options.share is not None else "--no-settings" if options.no_settings else None
    root = None if off else root_for(options.targets)
    if options.settings_from == "":
        raise MisuseError("--settings-from: needs a revision, not an empty text (is a variable unset?)")
    if options.settings_from and off:
        raise MisuseError(f"--settings-from and {off} exclude each other")
    if options.settings_from and root is None:
        raise MisuseError("--settings-from: run the scan inside the worktree that holds all its targets")
    return root


def _run(options: ScanOptions) -> int:
    if options.share is not None and options.verify:
        raise MisuseError("--share and --verify exclude each other: give --state DIR, and run `gossip verify` after it")
    if options.share is not None:
        from gossip.flows.share.scan import run_shared_scan

        return run_shared_scan(options)
    if options.lease is not None or options.same_paths:
        raise MisuseError("--lease and --same-paths are for a scan on several machines: give --share NAME too")
    from gossip.flows.scan.command import run_scan

    return run_scan(options)


def _listed(path: str) -> list[Listed]:
    """Return the targets listed in a `--targets` file. Raises MisuseError."""
    from gossip.flows.targets.lists import read_list

    listed = read_list("/dev/stdin" if path == "-" else path)
    if not listed:
        raise MisuseError(f"--targets {path}: names no target; write one a line")
    return [one._replace(name=os.path.expanduser(one.name)) for one in listed]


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
