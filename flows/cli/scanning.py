"""What `gossip scan` does with its parsed command line. It does not import click, so that `direct` can use it."""

from __future__ import annotations

import os
import sys
from dataclasses import replace
from types import MappingProxyType
from typing import Any

from gossip.flows.process.stdio import is_pipe, is_terminal
from gossip.flows.run.lake_names import usual_state
from gossip.flows.scan.options import ScanOptions
from gossip.schemas.detection import DETECTION_OPTIONS
from gossip.schemas.errors import MisuseError
from gossip.schemas.options import Option, options_of
from gossip.schemas.permits import Permits, refuse_idle_permits

_SHARED = options_of(Permits) | dict(DETECTION_OPTIONS)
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
"""All options of `gossip scan`, in the order of its help."""


def has_target(values: dict[str, Any]) -> bool:
    """Whether the parsed values name a target, or a mode that implies the enclosing repository."""
    implied = values["staged"] or values["since"] is not None or not values["history"]
    return bool(values["targets"] or values["lists"] or implied)


def scan_with(*, lists: tuple[str, ...], verbose: bool, as_json: bool, **values: Any) -> int:
    """Run the scan that the values of `SCAN_OPTIONS` and the `targets` describe. Returns the exit code."""
    targets = (*values["targets"], *(name for path in lists for name in _listed(path)))
    values["targets"] = targets or (os.curdir,)
    options = ScanOptions(**values)
    options = replace(options, fmt=_format(options, verbose=verbose, as_json=as_json))
    return _run(_with_state(options))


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
