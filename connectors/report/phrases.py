"""The words and commands with which the outputs for people describe a secret."""

from __future__ import annotations

import os
from types import MappingProxyType
from typing import TYPE_CHECKING, Final

from gossip.connectors.report.display import counted, visible
from gossip.connectors.report.places import from_here
from gossip.connectors.report.today import commit_time
from gossip.schemas.finding import LOCATION
from gossip.schemas.git_messages import is_message

if TYPE_CHECKING:
    from datetime import datetime

    from gossip.schemas.live import SecretPlace

COMMIT_SHORT_CHARS: Final = 12
FORMS: Final = MappingProxyType(
    {"valid": "well-formed, which does not mean that it works", "invalid": "malformed: wrong checksum or structure"}
)
"""The results of offline validation. Readers would take "valid" for the verdict of a provider."""
_PERIODS: Final = (("year", 365.25), ("month", 30.44), ("week", 7), ("day", 1))


def ago(time: datetime, now: datetime) -> str:
    """Return how long ago something was, in the largest unit of which at least two have passed."""
    days = (now - time).days
    for name, length in _PERIODS:
        if days >= 2 * length:
            return f"{counted(int(days / length), name)} ago"
    return "today" if time.date() >= now.date() else "yesterday"


def expiry_time(text: str) -> datetime | None:
    """Parse the fact `expires`, which is a time or a date. Returns None if it is empty or invalid."""
    return commit_time(text if "T" in text else f"{text}T00:00Z") if text else None


def expiry(text: str, now: datetime) -> str:
    """Return whether and when a secret expires, given its fact `expires`; empty if it has none."""
    time = expiry_time(text)
    return f"{'expired' if time <= now else 'expires'} on {time.date().isoformat()}" if time else ""


def git_show(place: SecretPlace, commit: str) -> list[list[str]]:
    """Return the commands that show an occurrence in a history: the most telling first, and the shortest last."""
    folder = from_here(place.target) if os.path.isdir(place.target) else os.curdir
    show = ["git", "show"] if os.path.realpath(folder) == os.path.realpath(os.curdir) else ["git", "-C", folder, "show"]
    name, commit = place.object_id[:COMMIT_SHORT_CHARS], commit[:COMMIT_SHORT_CHARS]
    if is_message(place.path):
        return [[*show, "-s", name]]
    if commit and (place.container_path or LOCATION in dict(place.facts)):  # the file may be binary
        return [[*show, "--stat", commit]]
    exact = commit and place.path and "\\" not in visible(place.path)
    return [[*show, f"{commit}:{place.path}"], [*show, name]] if exact else [[*show, name]]
