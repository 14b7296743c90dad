"""`gossip completion` and `gossip man`, both generated from the commands and their options."""

from __future__ import annotations

import click

from gossip.flows.cli.command import Command

SHELLS = ("bash", "fish", "zsh")


@click.command(cls=Command)
@click.argument("shell", type=click.Choice(SHELLS), metavar="SHELL")
def completion(shell: str) -> None:
    """Print the script that completes gossip's commands, options and files in SHELL (bash, zsh or fish).

    \b
    bash:  eval "$(gossip completion bash)"  in ~/.bashrc
    zsh:   eval "$(gossip completion zsh)"   in ~/.zshrc, after compinit
    """
    click.echo(script(shell))


def script(shell: str) -> str:
    """Return the completion script for `shell`. It runs `gossip` when the user presses Tab."""
    from click.shell_completion import get_completion_class

    from gossip.flows.cli.group import VARIABLE, cli

    made = get_completion_class(shell)
    assert made is not None, "click knows the shells that the command takes"
    return made(cli, {}, "gossip", VARIABLE).source()


@click.command(cls=Command)
@click.option("-o", "--output", metavar="FILE", help="Write to FILE, such as share/man/man1/gossip.1.")
def man(output: str | None) -> None:
    """Print the manual page in roff format; view it with `man -l -`."""
    from gossip.flows.cli.manual import page

    if output is None:
        click.echo(page(), nl=False)
    else:
        with open(output, "w", encoding="utf-8") as file:
            file.write(page())
