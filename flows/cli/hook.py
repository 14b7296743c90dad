"""`gossip hook`, which Git runs, and `gossip install-hook`, which makes Git run it."""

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
    click.option("--baseline", metavar="FILE", help="Let the secrets pass that FILE knows: see gossip baseline."),
    click.option("--max-objects", type=click.IntRange(1), help="New files of a push that are scanned: 50,000."),
    click.option("--max-mib", type=click.IntRange(1), help="MiB of new files of a push that are scanned: 512."),
    click.option("--whole-files", is_flag=True, help="Refuse old secrets too, where they are in changed files."),
    click.option("--accept-incomplete", is_flag=True, help="Let pass what could not be scanned in full."),
    click.option("--report-only", is_flag=True, help="Say what is found, and let everything pass."),
)


def hook_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """The options that decide what a hook refuses."""
    for option in reversed(_OPTIONS):
        command = option(command)
    return command


class _Hook(click.Command):
    """A command whose arguments may be names of files that others have chosen, behind the options."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Refuse a file that would switch something off: pre-commit writes names as they are, without `--`."""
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
    """What Git runs: TYPE is pre-commit, pre-push or pre-receive, followed by what Git gives such a hook.

    pre-commit scans what is staged, pre-push the commits that the remote has not, pre-receive what a push brings,
    before any ref moves. Everything is said on stderr. Exit codes are those of `gossip scan`; Git goes on with 0 only.
    """
    settle_heap()  # before modules and rules are loaded, which make many objects and no garbage
    from gossip.flows.hooks.options import HookOptions
    from gossip.flows.hooks.run import run_hook

    sys.exit(run_hook(kind, arguments, HookOptions(**values), dict(os.environ)))


@click.command("install-hook")
@click.argument("repository", default=".", metavar="[REPO]")
@click.option("--type", "kinds", multiple=True, type=click.Choice(HOOK_TYPES), help="Default: pre-commit. Repeatable.")
@click.option("--append", is_flag=True, help="Where there is another hook: run it first, then Gossip's.")
@click.option("--force", is_flag=True, help="Where there is another hook: put it aside. Also allows a shared folder.")
@click.option("--remove", is_flag=True, help="Take Gossip's hook away, and put back what was there before.")
@hook_options
def install_hook(
    repository: str, kinds: tuple[str, ...], *, append: bool, force: bool, remove: bool, **values: Any
) -> None:
    """Make Git run Gossip in REPO: before a commit, a push, or, on a server, before a push is accepted.

    The other options are written into the hook. An existing hook is never overwritten: see --append and --force.
    """
    from gossip.flows.hooks.install import Installer
    from gossip.schemas.errors import MisuseError

    if append + force + remove > 1:
        raise MisuseError("--append, --force and --remove exclude each other")
    installer = Installer(repository)
    for kind in dict.fromkeys(kinds or ("pre-commit",)):
        if remove:
            said = installer.remove(kind)
        else:
            said = installer.install(kind, installer.options(kind, values), append=append, force=force)
        for line in said:
            click.echo(line)
    if not remove:
        from gossip.flows.hooks.options import HookOptions
        from gossip.flows.hooks.run import warm_up

        warm_up(HookOptions(**values))
