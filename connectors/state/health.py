"""Stores the health of targets, by their names, in a file of the state folder."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from gossip.connectors.state.folder import explained
from gossip.schemas.errors import MisuseError
from gossip.schemas.health import Health

FORMAT_VERSION = 1
OWN, SHARED = "health.json", "health-share.json"
"""The file of this machine, and its copy of the share's record."""
_NUMBER_MAX = 1e11
"""A later time could not be shown as a date."""


def read_health(folder: str, name: str = OWN) -> dict[str, Health]:
    """The health of a state's targets; empty if none is stored. Raises MisuseError."""
    path = Path(folder, name)
    with explained(folder):
        return parsed(path.read_bytes(), str(path)) if path.exists() else {}


def write_health(folder: str, targets: Mapping[str, Health], name: str = OWN) -> None:
    """Replace the file atomically. Lock the folder first. Raises MisuseError."""
    draft = Path(folder, f"{name}.draft")  # always the same name, so that killed runs leave at most one
    with explained(folder):
        draft.unlink(missing_ok=True)
        with draft.open("xb") as file:
            file.write(json.dumps(stored(targets), separators=(",", ":")).encode())
            file.flush()
            os.fsync(file.fileno())
        draft.replace(Path(folder, name))


def stored(targets: Mapping[str, Health]) -> dict[str, Any]:
    """The form for JSON, without the fields that are empty."""
    rows = {name: {key: value for key, value in one._asdict().items() if value} for name, one in targets.items()}
    return {"format": FORMAT_VERSION, "targets": rows}


def parsed(data: bytes, where: str) -> dict[str, Health]:
    """The inverse of `stored`. Raises MisuseError for a newer format.

    Damaged data counts as empty: it must not stop a scan, and the next reads of the targets replace it.
    """
    try:
        found = json.loads(data)
        if found["format"] <= FORMAT_VERSION:
            return {name: _health(fields) for name, fields in found["targets"].items()}
    except (ValueError, LookupError, TypeError, AttributeError):
        return {}
    raise MisuseError(f"{where}: format {found['format']} is newer than this version of Gossip knows; update Gossip")


def _health(fields: dict[str, Any]) -> Health:
    known = {key: value for key, value in fields.items() if key in Health._field_defaults}
    for key, value in known.items():
        if not (isinstance(value, str) if Health._field_defaults[key] == "" else 0 <= value < _NUMBER_MAX):
            raise ValueError(key)
    return Health(**known)
