"""Shell completion. The shell asks `gossip` itself, so it completes what this version has; files where options take
them.
"""

from __future__ import annotations

import click

_PATHS = frozenset({"CONFIG", "DIR", "FILE", "FILE...", "REPO", "TARGET", "TARGET...", "[REPO]", "URI"})
"""What options and arguments call their values that are, or may be, paths."""


def complete_paths(command: click.Command) -> click.Command:
    """The same command, whose parameters complete to files where their values are paths."""
    for param in command.params:
        called = param.metavar or ""
        if called in _PATHS and isinstance(param.type, type(click.STRING)):
            param.type = click.Path(file_okay=called != "DIR")
    if isinstance(command, click.Group):
        for inner in command.commands.values():
            complete_paths(inner)
    return command
