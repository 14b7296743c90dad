"""Which state folder and lake a command means: those of `--state` and `--lake`, else of the variable GOSSIP_STATE.

None is ever looked for in or above a scanned folder: a state says what need not be scanned, and a repository could
bring one along.
"""

from __future__ import annotations

import os
from collections.abc import Iterable
from typing import TYPE_CHECKING

from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location

VARIABLE = "GOSSIP_STATE"
STORAGE_HELP = "Option of the object store, such as AWS_REGION=eu-north-1; may be given again."


def usual_state() -> str | None:
    """The folder that the environment names, None for none. Files of CI systems and `.env` leave a `~` as it is."""
    return os.path.expanduser(os.environ.get(VARIABLE, "")) or None


def lake_words(state: str | None, uri: str | None = None) -> tuple[str, ...]:
    """The options that name a lake in a command to paste; none where the environment does."""
    if uri is not None:
        return ("--lake", uri)
    return () if state is None or state == usual_state() else ("--state", state)


def lake_named(state: str | None, uri: str | None, options: Iterable[str]) -> Location:
    """The lake that `--state`, `--lake` or the environment names. Raises MisuseError."""
    from gossip.connectors.state.folder import lake_of

    if state is None and uri is not None:
        return find_lake(uri, options)
    folder = usual_state() if state is None else state
    if folder is None or uri is not None:
        raise MisuseError(f"name the lake: either --state DIR or --lake URI, or set {VARIABLE}")
    return lake_of(folder, storage_options(options))


def find_lake(place: str, options: Iterable[str]) -> Location:
    """The lake that a user named, with the options of its store. Raises MisuseError; options are in no message."""
    from gossip.connectors.lake.location import find_location

    return find_location(place, storage_options(options))


def storage_options(options: Iterable[str]) -> dict[str, str]:
    """Options of an object store as typed, KEY=VALUE. Raises MisuseError without showing them."""
    pairs: dict[str, str] = {}
    for option in options:
        key, equals, value = option.partition("=")
        if not equals or not key:
            raise MisuseError("--storage-option: give KEY=VALUE, such as AWS_REGION=eu-north-1")
        pairs[key] = value
    return pairs
