"""Merges a settings file into the options of a command."""

from __future__ import annotations

import os
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from gossip.connectors.report.display import visible
from gossip.engine.usertext import read_text
from gossip.flows.settings import FILE_FIELDS, PATH_FIELDS, SETTINGS_NAME
from gossip.flows.settings.files import Applied
from gossip.flows.settings.keys import KEYS, parse_settings
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from gossip.flows.settings.files import CommitFiles, DiskFiles
    from gossip.flows.settings.options import Options

SETTINGS_BYTES_MAX = 1 << 20


def merged(options: Options, files: DiskFiles | CommitFiles) -> Options:
    """Return the options with the settings in `files`. A typed option wins, and lists add up. Raises MisuseError."""
    path = files.path(SETTINGS_NAME, f"{files.revision}:{SETTINGS_NAME}" if files.revision else SETTINGS_NAME)
    shown, text = files.shown(path), read_text(path, most=SETTINGS_BYTES_MAX)
    values = parse_settings(text, shown)
    changes: dict[str, Any] = {}
    for name, value in values.items():
        if isinstance(value, tuple):
            changes[name] = (*value, *getattr(options, name))  # the last pattern that matches decides
        elif name not in options.typed:
            changes[name] = _file(files, name, value, shown) if name in FILE_FIELDS else value
    keys = ", ".join(sorted(KEYS[name] for name in changes)) or "no effect"
    if changes.keys() & set(PATH_FIELDS):
        own = (*values.get("exclude", ()), *values.get("include", ()), changes.get("exclude_paths"))
        changes["root_patterns"] = tuple(one for one in own if one and one not in options.exclude + options.include)
    replaced = {name: getattr(options, name) for name in changes}
    applied = Applied(files, shown, text, values, replaced, f"Settings: {visible(shown)} ({keys})")
    return replace(options, settings=applied, **changes)


def explained(message: str, settings: Applied) -> str:
    """Add the file and the key to an error about an option whose value the settings supplied."""
    for name, value in settings.values.items():
        texts = value if isinstance(value, tuple) else (str(value),)
        quoted = message.startswith(f"--{KEYS[name]}") and any(text in message for text in texts)
        if quoted and name in settings.replaced:
            return f"{settings.name}: key {KEYS[name]}: {message}"
    return message


def _file(files: DiskFiles | CommitFiles, field: str, name: str, shown: str) -> str:
    """Return the path of a file that the settings name. Only a baseline may be missing: it can be created later."""
    where = f"{shown}: key {KEYS[field]}: {name}"
    path = files.path(name, where)
    if field != "baseline" and not os.path.exists(path):
        raise MisuseError(f"{where}: no such file; write its path relative to {SETTINGS_NAME}")
    if field == "rules":
        _provide_extended(files, name, path)
    return path


def _provide_extended(files: DiskFiles | CommitFiles, name: str, path: str) -> None:
    """Make sure that every extended rule file is among `files`, or the loader would try the working folder."""
    from gossip.engine.rules.loader import EXTEND_DEPTH_MAX, extended_path

    for _ in range(EXTEND_DEPTH_MAX):
        other = extended_path(path)
        if not other:
            return
        name, where = os.path.join(os.path.dirname(name), other), f"{path}: [extend]: key path: {other}"
        path = files.path(name, where)
        if not os.path.exists(path):
            raise MisuseError(f"{where}: no such file; write its path relative to the rule file")
