"""`gossip hook`, which Git runs, and `gossip install-hook`, which installs it."""

from __future__ import annotations

import os
import sys
from typing import Any

import click

from gossip.flows.cli.command import Command
from gossip.flows.cli.options import declared, typed_options
from gossip.flows.hooks.options import HOOK_OPTIONS, HOOK_TYPES, HookOptions
from gossip.flows.process.tuning import settle_heap


class _Hook(Command):
    """A command whose options may be followed by untrusted file names."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Refuse a file name that would be parsed as an option: pre-commit passes names without a preceding `--`."""
        for word in args[: args.index("--") if "--" in args else None]:
            if word.startswith("-") and os.path.lexists(word):
                from gossip.schemas.errors import MisuseError

                raise MisuseError(f"{word}: is an option, and the name of a file here; rename the file")
        return super().parse_args(ctx, args)


@click.command(cls=_Hook)
@click.argument("kind", type=click.Choice(HOOK_TYPES), metavar="TYPE")
@click.argument("arguments", nargs=-1, metavar="[ARGUMENT]...")
@declared(HOOK_OPTIONS)
def hook(kind: str, arguments: tuple[str, ...], **values: Any) -> None:
    """Run as a Git hook. TYPE is pre-commit, pre-push or pre-receive, followed by Git's arguments for that hook.

    pre-commit scans staged changes, pre-push the commits that the remote lacks, and pre-receive an incoming push before
    any ref moves. All output goes to stderr. Exit codes are those of `gossip scan`; Git continues only on 0.
    """
    settle_heap()  # before modules and rules are loaded, which make many objects and no garbage
    from gossip.flows.hooks.run import run_hook

    sys.exit(run_hook(kind, arguments, HookOptions(typed=typed_options(), **values), dict(os.environ)))


@click.command("install-hook", cls=Command)
@click.argument("repository", default=".", metavar="[REPO]")
@click.option("--type", "kinds", multiple=True, type=click.Choice(HOOK_TYPES), help="Default: pre-commit. Repeatable.")
@click.option("--append", is_flag=True, help="If another hook exists, run it before Gossip's.")
@click.option("--force", is_flag=True, help="If another hook exists, move it aside. Also allows a shared folder.")
@click.option("--remove", is_flag=True, help="Remove Gossip's hook and restore the previous one.")
@declared(HOOK_OPTIONS)
def install_hook(
    repository: str, kinds: tuple[str, ...], *, append: bool, force: bool, remove: bool, **values: Any
) -> None:
    """Install a Git hook in REPO that scans before a commit, before a push, or before a server accepts a push.

    The other options are written into the hook. An existing hook is never overwritten: see --append and --force.
    """
    from gossip.flows.hooks.install import Installer
    from gossip.schemas.errors import MisuseError

    if append + force + remove > 1:
        raise MisuseError("--append, --force and --remove exclude each other")
    options = HookOptions(typed=typed_options(), **values)
    installer = Installer(repository)
    root = None if set(kinds) == {"pre-receive"} or options.no_settings else installer.root
    if not remove:
        from gossip.flows.hooks.run import warm_up

        warm_up(options, root)  # first, so that a hook with a wrong option is not installed
    for kind in dict.fromkeys(kinds or ("pre-commit",)):
        if remove:
            messages = installer.remove(kind)
        else:
            words = installer.options(kind, values, options.typed)
            messages = installer.install(kind, words, append=append, force=force)
        for line in messages:
            click.echo(line)
    if not remove and root is not None and options.baseline is None:
        from gossip.flows.settings.advice import unused_baseline

        click.echo(unused_baseline(root), nl=False)
