"""`gossip init`: writes the settings file, offers a baseline and installs the pre-commit hook."""

from __future__ import annotations

import os
import sys

import click

from gossip.flows.cli.command import Command
from gossip.flows.process.command_line import command
from gossip.flows.process.stdio import is_terminal
from gossip.flows.settings import BASELINE_NAME, SETTINGS_NAME
from gossip.flows.settings.choosing import repository_of, root_for, with_settings
from gossip.schemas.errors import MisuseError
from gossip.schemas.summary import EXIT_CLEAN

TEMPLATE = """\
# Settings of the secret scanner Gossip, for scans, hooks and CI.
# Keys are spelled like the options of `gossip scan`. Paths are relative to this file.

# Skip these paths, written as in .gitignore.
# exclude = ["vendor/", "*.min.js"]

# Do not report the secrets that `gossip baseline create` has recorded.
# baseline = ".gossip-baseline"

# Fail only for findings of this level and above: low, medium or high.
# Without it, hooks and the CI templates let low pass, and `gossip scan` does not.
# fail-on = "medium"

# Turn off these rules. `gossip rules list` names them all.
# disable-rule = ["jwt"]
"""
_QUESTION = "Record the secrets that are here today in a baseline, so that only new ones are reported?"


@click.command(cls=Command)
@click.option("--baseline/--no-baseline", default=None, help="Record today's secrets. Default: ask on a terminal.")
@click.option("--hook/--no-hook", default=True, help="Install the pre-commit hook, which is the default.")
def init(*, baseline: bool | None, hook: bool) -> None:
    """Set up the current repository: write .gossip.toml, offer a baseline and install the pre-commit hook.

    Existing settings, baselines and hooks are never replaced, so it is safe to run this again, or in every new clone.
    """
    root = root_for(())
    if root is None:
        raise MisuseError("this is a Git directory; run `gossip init` in a worktree")
    path = os.path.relpath(os.path.join(root, SETTINGS_NAME))
    known = os.path.relpath(os.path.join(root, BASELINE_NAME))
    is_new = not os.path.lexists(path)
    if baseline is None and is_new:
        baseline = os.path.lexists(known) or _asked()
    code = _create_baseline(root, known, wanted=bool(baseline))
    if is_new:
        _write_settings(path, known if baseline and _is_usable(known) else None)
    elif not (baseline and _enable_baseline(root, path, known)):
        click.echo(f"kept {path}, which exists already")
    if hook:
        _install_hook(root)
    if not is_new and baseline is not False:
        from gossip.flows.settings.advice import unused_baseline

        click.echo(unused_baseline(root), nl=False)
    click.echo(f"Next: {'commit the new files, and ' if is_new and repository_of(root) else ''}run a scan:")
    click.echo(f"  {command('scan', os.path.relpath(root))}")
    sys.exit(code)


def _asked() -> bool:
    try:
        return is_terminal(sys.stdin) and is_terminal(sys.stdout) and click.confirm(_QUESTION)
    except click.Abort:  # the input has ended
        click.echo()
        return False


def _create_baseline(root: str, path: str, *, wanted: bool) -> int:
    """Check existing settings, and create the baseline if it is wanted and missing. Returns the exit code."""
    from gossip.flows.baseline import BaselineOptions, create

    with with_settings(BaselineOptions((os.path.relpath(root),), baseline=path), root) as options:
        return create(options) if wanted and not os.path.lexists(options.file) else EXIT_CLEAN


def _is_usable(baseline: str) -> bool:
    """Whether the hook can read a baseline. If it could not, it would refuse every commit."""
    from gossip.flows.run.baseline import known_secrets
    from gossip.flows.run.keys import open_tenant_key

    try:
        known_secrets(baseline).check_key(open_tenant_key())
    except MisuseError as err:
        click.echo(f"did not use the baseline: {err}")
        return False
    return True


def _enable_baseline(root: str, path: str, baseline: str) -> bool:
    """Remove the comment sign from the template's line for the baseline, and return whether that was needed."""
    from pathlib import Path

    from gossip.flows.settings.advice import unused_baseline

    line, text = f'baseline = "{BASELINE_NAME}"'.encode(), Path(path).read_bytes()
    if not (b"\n# " + line in text and unused_baseline(root) and _is_usable(baseline)):
        return False
    Path(path).write_bytes(text.replace(b"\n# " + line, b"\n" + line, 1))
    click.echo(f"updated {path}, which now uses the baseline {baseline}")
    return True


def _write_settings(path: str, baseline: str | None) -> None:
    try:
        with open(path, "x", encoding="utf-8") as file:
            file.write(TEMPLATE.replace("# baseline =", "baseline =") if baseline else TEMPLATE)
    except OSError as err:
        raise MisuseError(f"{path}: cannot be written: {err.strerror}") from err
    click.echo(f"wrote {path}, which uses the baseline {baseline}" if baseline else f"wrote {path}")


def _install_hook(root: str) -> None:
    from gossip.flows.hooks.install import Installer
    from gossip.flows.hooks.options import HookOptions
    from gossip.flows.hooks.run import warm_up

    if repository_of(root) is None:
        click.echo("installed no hook, because this folder is not in a Git repository")
        return
    try:
        lines = Installer(root).ensure("pre-commit")
    except MisuseError as err:
        lines = [f"installed no hook; `{command('install-hook')}` says: {err}"]
    click.echo("\n".join(lines))
    warm_up(HookOptions(), root)
