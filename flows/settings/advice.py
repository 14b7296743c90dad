"""Tells the user about settings files and baselines that exist and are not in use."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from gossip.connectors.report.display import visible
from gossip.connectors.report.places import from_here
from gossip.flows.settings import BASELINE_NAME, SETTINGS_NAME
from gossip.flows.settings.choosing import is_local, repository_of, root_for, with_settings
from gossip.flows.settings.options import Configurable

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence


def settings_lines(
    options: Configurable, targets: Sequence[str], revision: str | None = None, *, shared: bool = False
) -> Iterator[str]:
    """Name the settings file that was read, and those of the targets that were not, with the reason."""
    if options.settings:
        yield options.settings.line
    local = {os.path.realpath(name) for name in targets if is_local(name)}
    folders = {path if os.path.isdir(path) else os.path.dirname(path) for path in local}
    folders |= set(filter(None, map(repository_of, folders)))
    folders -= {options.settings.files.root} if options.settings else set()
    unused = [folder for folder in folders if os.path.isfile(os.path.join(folder, SETTINGS_NAME))]
    if not unused:
        return
    if options.no_settings:
        why = "--no-settings was given"
    elif shared:
        why = "a shared scan reads no settings"
    elif (root := root_for(targets)) is None:
        why = "settings apply only if you and all targets are inside their repository"
    elif revision and root in unused:
        why = f"the settings are read from {visible(revision)}, which has none"
    else:
        why = f"only {visible(os.path.relpath(os.path.join(root, SETTINGS_NAME)))} is read"
    first = visible(from_here(os.path.join(unused[0], SETTINGS_NAME)))
    yield f"Not used: {f'{SETTINGS_NAME} in {len(unused):,} folders' if unused[1:] else first}, because {why}"


def unused_baseline(root: str) -> str:
    """Return a line on how to use the baseline in `root`, or nothing if there is none or the settings name one."""
    if not os.path.isfile(os.path.join(root, BASELINE_NAME)):
        return ""
    with with_settings(Configurable(), root) as options:
        how = f'add baseline = "{BASELINE_NAME}" to {SETTINGS_NAME}' if options.settings else "run `gossip init`"
        return "" if options.baseline else f"To make scans and hooks use {BASELINE_NAME}, {how}.\n"
