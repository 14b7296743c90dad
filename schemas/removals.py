"""The values with which a scan asks a history what became of the secrets that are not in its current files."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple, Protocol

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping

    from gossip.schemas.protocols import CurrentFiles, Removal, StoredFile


class GoneSecret(NamedTuple):
    """The stored places and the last removal of a secret that is not in the current files."""

    files: frozenset[tuple[str, str]]
    """The blobs in which it was found, as (id, path). The path is empty unless a rule matched the path alone."""
    value_paths: frozenset[str]
    """The paths at which a scan has seen its value although no rule matched it."""
    stored: Removal | None


class RemovalHistory(Protocol):
    """The `Head` of a repository whose history is scanned. Other heads have no `refs_version`, or an empty one."""

    current_files: CurrentFiles
    refs_version: str
    """A word that changes whenever a ref or the depth of the history does."""

    def removals(
        self,
        secrets: Mapping[str, GoneSecret],
        searched_tips: Collection[str],
        values_in: Callable[[StoredFile], set[str]],
    ) -> dict[str, Removal]:
        """Return the branch or the removing commit of each secret, except where damage hides it.

        The stored removals account for the history of `searched_tips`. `values_in` returns the secrets in a file.
        """
