"""Whether and where a secret is in the current files of its target. All outputs for people share these words."""

from __future__ import annotations

from datetime import UTC, datetime
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from gossip.schemas.finding import Finding, SecretKey

Presence = Literal["files", "history", "no ref", ""]
"""In the files, only in history, or only in unreachable objects. Empty if that is unknown, or there is no history."""
PRESENCE: Final = MappingProxyType({"files": "in files", "history": "only in history", "no ref": "unreachable", "": ""})
UNCOMMITTED: Final = datetime.max.replace(tzinfo=UTC)
"""Sort time of an uncommitted secret: newer than any commit."""


class Today(NamedTuple):
    """The current state of one secret."""

    presence: Presence
    places: tuple[Finding, ...]
    """Its occurrences in the current files, under their current paths: uncommitted first, then by path and line."""


def presence_of(*, in_files: bool | None, unreachable: bool) -> Presence:
    """Return the `Presence` of a secret in a repository. `in_files` is None if it is unknown."""
    if in_files is None:
        return ""
    return "files" if in_files else "no ref" if unreachable else "history"


def commit_time(text: str | None) -> datetime | None:
    """Parse an ISO 8601 author date. Returns None if it is missing or invalid."""
    try:
        return datetime.fromisoformat(text or "").astimezone(UTC)
    except (ValueError, OverflowError):
        return None


def earliest(places: Iterable[Finding]) -> Finding:
    """Return the occurrence that was committed first."""
    return min(places, key=lambda place: (commit_time(place.date) or UNCOMMITTED, place.path, place.start))


def by_secret(findings: Iterable[Finding]) -> dict[SecretKey, list[Finding]]:
    """Group occurrences by their secret."""
    secrets: dict[SecretKey, list[Finding]] = {}
    for finding in findings:
        secrets.setdefault(finding.secret_key, []).append(finding)
    return secrets


def by_file(occurrences: Sequence[Finding], current: Sequence[Finding]) -> Iterator[tuple[Finding | None, Finding]]:
    """For each file of one secret, yield its place there today, if any, and the occurrence that added it to the file.

    `current` are the places of `Today`. A renamed file counts once.
    """
    today = {(place.target, place.shown_path): place for place in reversed(current)}
    paths = {(place.target, place.occurrence_id): place.shown_path for place in current}
    renamed = {
        (one.target, one.shown_path): path
        for one in occurrences
        if (path := paths.get((one.target, one.occurrence_id)))
    }
    files: dict[tuple[str, str], list[Finding]] = {file: [] for file in today}
    for one in occurrences:
        file = one.target, one.shown_path
        files.setdefault(file if file in today else (one.target, renamed.get(file, one.shown_path)), []).append(one)
    return ((today.get(file), earliest(versions or occurrences)) for file, versions in files.items())
