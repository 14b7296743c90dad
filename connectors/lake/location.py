"""A lake by the name that a user gave it, and its tables."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from urllib.parse import unquote, urlsplit

from gossip.connectors.lake.storage import Storage
from gossip.connectors.lake.table import LakeTable
from gossip.schemas.errors import MisuseError

LAKE_FOLDER = "lake"
"""Name of the lake inside a state folder."""


class Location(Storage):
    """A lake: its storage, and the tables in it."""

    def table(self, name: str, *, create: bool = False) -> LakeTable:
        """One of the lake's tables, as `LakeTable.open` gives it, or `open_or_create`."""
        return LakeTable.open_or_create(self, name) if create else LakeTable.open(self, name)


def location(place: str, options: Mapping[str, str] | None = None) -> Location:
    """The lake at a folder or URI. Raises MisuseError where Delta could not name it."""
    if "://" in place and not place.startswith("file://"):
        return Location(place.rstrip("/"), dict(options or {}))
    path = unquote(urlsplit(place).path) if place.startswith("file://") else os.path.abspath(place)
    if "%" in path:
        # The Delta library decodes a path twice, and then reads from another place than it wrote to.
        raise MisuseError(f"{path}: a lake's path cannot hold a percent sign; choose another folder")
    try:
        return Location(Path(path).as_uri().rstrip("/"), dict(options or {}))
    except UnicodeEncodeError as err:
        raise MisuseError(f"{path!a}: a lake's path must be UTF-8; choose another folder") from err


def find_location(place: str, options: Mapping[str, str] | None = None) -> Location:
    """The lake that a user means by a folder or URI: the place itself, or the lake inside a state folder."""
    found = location(place, options)
    if found.local is None:
        return found
    inside = os.path.join(found.local, LAKE_FOLDER)
    return location(inside, options) if os.path.isdir(inside) else found
