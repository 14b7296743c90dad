"""`gossip hook`, which Git runs, and `gossip install-hook`, which installs it."""

from __future__ import annotations

import os
import sys
from typing import TYPE_CHECKING, Any

import click

from gossip.flows.cli.options import detection_options
from gossip.flows.process.tuning import settle_heap

if TYPE_CHECKING:
    from collections.abc import Callable

HOOK_TYPES = ("pre-commit", "pre-push", "pre-receive")

_OPTIONS = (
    detection_options("hook"),
    click.option("--tenant-key-file", metavar="FILE", help="The key of the secret hashes, as in `gossip scan`."),
    click.option("--baseline", metavar="FILE", help="Allow the secrets recorded in FILE; see gossip baseline."),
    click.option("--max-objects", type=click.IntRange(1), help="Most new files to scan in a push; default: 50,000."),
    click.option("--max-mib", type=click.IntRange(1), help="Most MiB of new files to scan in a push; default: 512."),
    click.option("--whole-files", is_flag=True, help="Also reject existing secrets in changed files."),
    click.option("--accept-incomplete", is_flag=True, help="Allow content that could not be scanned in full."),
    click.option("--report-only", is_flag=True, help="Report findings, but reject nothing."),
)


def hook_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """Add the options that decide what a hook rejects."""
    for option in reversed(_OPTIONS):
        command = option(command)
    return command


class _Hook(click.Command):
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
@hook_options
def hook(kind: str, arguments: tuple[str, ...], **values: Any) -> None:
    """Run as a Git hook. TYPE is pre-commit, pre-push or pre-receive, followed by Git's arguments for that hook.

    pre-commit scans staged changes, pre-push the commits that the remote lacks, and pre-receive an incoming push before
    any ref moves. All output goes to stderr. Exit codes are those of `gossip scan`; Git continues only on 0.
    """
    settle_heap()  # before modules and rules are loaded, which make many objects and no garbage
    from gossip.flows.hooks.options import HookOptions
    from gossip.flows.hooks.run import run_hook

    sys.exit(run_hook(kind, arguments, HookOptions(**values), dict(os.environ)))


@click.command("install-hook")
@click.argument("repository", default=".", metavar="[REPO]")
@click.option("--type", "kinds", multiple=True, type=click.Choice(HOOK_TYPES), help="Default: pre-commit. Repeatable.")
@click.option("--append", is_flag=True, help="If another hook exists, run it before Gossip's.")
@click.option("--force", is_flag=True, help="If another hook exists, move it aside. Also allows a shared folder.")
@click.option("--remove", is_flag=True, help="Remove Gossip's hook and restore the previous one.")
@hook_options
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
    installer = Installer(repository)
    for kind in dict.fromkeys(kinds or ("pre-commit",)):
        if remove:
            messages = installer.remove(kind)
        else:
            messages = installer.install(kind, installer.options(kind, values), append=append, force=force)
        for line in messages:
            click.echo(line)
    if not remove:
        from gossip.flows.hooks.options import HookOptions
        from gossip.flows.hooks.run import warm_up

        warm_up(HookOptions(**values))
