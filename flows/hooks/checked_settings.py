"""Remembers that the whole hook has found a worktree's settings valid, and unable to add a finding.

Parsing the settings, their patterns and a baseline would take much of the time that the early exit saves. So the early
exit only tests that these files have not changed since.
"""

from __future__ import annotations

import os
from contextlib import suppress
from typing import TYPE_CHECKING

import gossip
from gossip.engine.rules import stored
from gossip.flows.run.cache_folder import default_cache_folder
from gossip.flows.settings import FILE_FIELDS, PATH_FIELDS, SETTINGS_NAME

if TYPE_CHECKING:
    from gossip.flows.settings.files import Applied

_HARMLESS = frozenset({*PATH_FIELDS, "baseline", "fail_on", "messages", "min_confidence"})
"""The settings with which the hook prints nothing if it prints nothing without them, unless a file is moved."""


def remember(settings: Applied) -> None:
    """Record settings that a hook has just loaded without an error, if the early exit is sound with them."""
    from gossip.engine.usertext import read_text

    root, values = settings.files.root, settings.values
    # A value that an option has overridden was not checked.
    if settings.files.revision or not values.keys() <= _HARMLESS.intersection(settings.replaced):
        return
    names = [SETTINGS_NAME, *(values[field] for field in FILE_FIELDS if field in values)]
    with suppress(OSError):
        digest = _digest(root, names)
        if read_text(os.path.join(root, SETTINGS_NAME)) == settings.text and not are_remembered(root):
            stored.write(_entry(root), default_cache_folder(), (digest, *map(os.fsencode, names)))


def are_remembered(root: str) -> bool:
    """Whether the settings of a worktree are as they were recorded. Raises OSError."""
    records = stored.copies(_entry(root), default_cache_folder())
    return any(digest == _digest(root, list(map(os.fsdecode, names))) for digest, *names in records)


def _entry(root: str) -> stored.Entry:
    return stored.Entry(stored.digest_of(os.fsencode(root)), "settings")


def _digest(root: str, names: list[str]) -> bytes:
    """Return a digest of the files, and of this installation, since another one may judge them differently."""
    parts = [f"{gossip.__version__} {os.stat(__file__).st_mtime_ns}".encode()]
    for name in names:
        path = os.path.join(root, name)
        parts.append(ascii((os.path.realpath(path), os.path.lexists(path))).encode())
        if os.path.isfile(path):
            with open(path, "rb") as file:
                parts.append(file.read())
    return stored.digest_of(*parts)
