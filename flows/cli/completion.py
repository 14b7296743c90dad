"""Shell completion of paths. The shell runs `gossip` to complete, so completions match the installed version."""

from __future__ import annotations

import click

_PATHS = frozenset({"CONFIG", "DIR", "FILE", "FILE...", "REPO", "TARGET", "TARGET...", "[TARGET...]", "[REPO]", "URI"})
"""Metavars of the options and arguments whose values may be paths."""


def complete_paths(command: click.Command) -> click.Command:
    """Make the path parameters of `command` and its subcommands complete to file names; return `command`."""
    for param in command.params:
        metavar = param.metavar or ""
        if metavar in _PATHS and isinstance(param.type, type(click.STRING)):
            param.type = click.Path(file_okay=metavar != "DIR")
    if isinstance(command, click.Group):
        for inner in command.commands.values():
            complete_paths(inner)
    return command
