"""The repositories of an organisation, as a Git host lists them. No value holds a login."""

from __future__ import annotations

from typing import NamedTuple

from gossip.schemas.summary import Loss

TOPICS = "topics"
"""The label that has a repository's topics, separated by commas. A filter on it may match any one of them."""


class Repository(NamedTuple):
    """One repository of a listing. A field that the host does not give has its default."""

    id: str
    """Its id at the host, which a rename or a transfer does not change."""
    path: str
    """Its full name at the host, such as `acme/platform/app`."""
    url: str
    """The URL to clone."""
    web: str = ""
    """The URL of its page."""
    api: str = ""
    """Its quoted path in the API, such as `/repos/acme/app`."""
    fork: bool = False
    parent_id: str = ""
    visibility: str = ""
    archived: bool = False
    topics: tuple[str, ...] = ()
    language: str = ""
    size: int | None = None
    """Bytes, as the host estimates them."""
    created: float | None = None
    pushed: float | None = None
    """Unix time of the last push or other activity. Hosts update it late, so it is only a hint."""
    empty: bool = False
    unreadable: str = ""
    """Why it cannot be fetched, if the listing says so."""
    wiki: bool = True
    """False if the listing says that its wiki is turned off."""

    def without_activity(self) -> Repository:
        """Return the repository without the fields that a push changes."""
        return self._replace(pushed=None, size=None, empty=False, language="")


class Attached(NamedTuple):
    """A wiki or a snippet, which is a Git repository of its own."""

    kind: str
    url: str
    web: str = ""
    repository_id: str = ""
    """Empty if it belongs to the organisation itself."""


class Listing(NamedTuple):
    """The repositories that one `org://` name stands for."""

    name: str
    """The name without a login."""
    host: str
    repositories: tuple[Repository, ...] = ()
    """Those that pass the name's filters."""
    filtered: tuple[Repository, ...] = ()
    """The others."""
    attached: tuple[Attached, ...] = ()
    losses: tuple[Loss, ...] = ()
    """The failures of the listing. Without any, it is complete."""
    anonymous: bool = False
    """Whether it was made without a login, and so lacks the private repositories."""
