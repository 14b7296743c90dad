"""The columns and rows of the table `repositories`."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import NamedTuple

from gossip.schemas.columns import Column

CODE = "code"
Key = tuple[str, str]
"""A host, and the id of a repository there."""

REPOSITORIES_COLUMNS = (
    Column("tenant", "string", "Name of the tenant.", True),
    Column("host", "string", "The Git host, with its port and its `root` if it has them.", True),
    Column("id", "string", "Id of the repository at its host, which a rename does not change.", True),
    Column("identity", "string", "`host/path` of its URL.", True),
    Column("target_id", "string", "Stable id of the target of its code; null if no name has chosen its code."),
    Column("url", "string", "The URL to clone. Never with credentials.", True),
    Column("path", "string", "Its full name at the host, such as `acme/app`.", True),
    Column("fork", "bool", "Whether it is a fork.", True),
    Column("parent_id", "string", "`id` of the repository that it was forked from, if that is known."),
    Column("visibility", "string", "`public`, `internal` or `private`, if the host says so."),
    Column("archived", "bool", "Whether it is archived.", True),
    Column("created_at", "timestamp", "When it was created, if the host says so."),
    Column("first_listed", "timestamp", "When a listing first had it.", True),
    Column("missing_since", "timestamp", "When a complete listing first lacked it; null once it is found again."),
    Column("gone_since", "timestamp", "When it was found to be gone; null if it is not."),
    Column("listed_in", "strings", "The organisations that list it, as paths in lower case."),
    Column("former_urls", "strings", "The URLs that it had before, oldest first."),
    Column("api", "string", "Its path in the API of the host."),
    Column("parts", "string", "A JSON object with the target id and the first identity of its code, wiki and so on."),
    Column("seq", "int64", "Number of the commit, from 1. The latest row of a repository applies.", True),
    Column("changed_at", "timestamp", "Time of the commit, by the clock of the machine that made it.", True),
)


class Part(NamedTuple):
    """The target of a repository's code, or of something that belongs to it. A rename changes neither field."""

    target_id: str
    identity: str
    """The identity that names its mirror."""


class Recorded(NamedTuple):
    """One repository. The fields are columns of the table."""

    host: str
    id: str
    identity: str
    url: str
    path: str
    first_listed: datetime
    fork: bool = False
    parent_id: str | None = None
    visibility: str | None = None
    archived: bool = False
    created_at: datetime | None = None
    missing_since: datetime | None = None
    gone_since: datetime | None = None
    listed_in: Sequence[str] = ()
    former_urls: Sequence[str] = ()
    api: str = ""
    parts: Mapping[str, Part] = {}

    @property
    def key(self) -> Key:
        """The identity of the repository within a tenant."""
        return self.host, self.id


Records = Mapping[Key, Recorded]
