"""The entries of an object listing, and the versions that show whether an object has changed."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any, NamedTuple

from gossip.schemas.summary import Loss

STRONG = "="
WEAK = "~"

_STRONG_KEYS = ("VersionId", "version_id", "generation", "ETag", "etag", "sha", "md5Hash", "content_md5", "Content-MD5")
"""Keys of fsspec's object info whose values change whenever the content does."""
_WEAK_KEYS = ("LastModified", "last_modified", "mtime", "modified", "updated", "created", "Last-Modified", "date_time")


class Entry(NamedTuple):
    """One object in a listing. It is kept small, because a unit carries hundreds."""

    key: str
    """Relative to the target; empty where the target is this object."""
    size: int
    """Size in bytes; -1 if the store does not report it."""
    version: str
    """The prefix STRONG or WEAK, then the version; empty if the store reports nothing that would show a change."""

    @property
    def strong(self) -> bool:
        """Whether the version changes whenever the content does."""
        return self.version.startswith(STRONG)


class Note(NamedTuple):
    """A remark from a listing for the summary. It is not a loss."""

    kind: str


Listed = Entry | Loss | Note


def version_of(info: Mapping[str, Any]) -> str:
    """Return the version of an object from its fsspec info.

    >>> version_of({"size": 3, "ETag": '"ab"', "mtime": 5}), version_of({"size": 3, "mtime": 5}), version_of({})
    ('="ab"', '~3,5', '')
    """
    for name in _STRONG_KEYS:
        found = info.get(name)
        if found not in (None, "", "null"):
            text = str(found)
            return STRONG + text if not text.startswith("W/") else WEAK + text
    crc = info.get("CRC")  # of a zip member: 32 bits and a size detect accidental changes, not deliberate ones
    for name in _WEAK_KEYS:
        found = info.get(name)
        if found not in (None, ""):
            stamp = _stamp(found)
            return f"{WEAK}{info.get('size')},{stamp}" + ("" if crc is None else f",{crc:x}")
    return "" if crc is None else f"{WEAK}{info.get('size')},{crc:x}"


def _stamp(found: object) -> str:
    """Return a time as text in one form, because a listing and a request for one object may use different types."""
    if isinstance(found, datetime):
        found = (found if found.tzinfo else found.replace(tzinfo=UTC)).timestamp()
    return str(found)


def size_of(info: Mapping[str, Any]) -> int:
    """Return an object's size in bytes, or -1 if it is unknown."""
    size = info.get("size")
    return int(size) if isinstance(size, int | float) else -1
