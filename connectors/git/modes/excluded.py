"""Finds the blobs of a history that lie only at excluded paths, so that they need not be read."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from gossip.connectors.git.history.walk import Walker, files_in
from gossip.connectors.git.modes.unreachable import commits_beyond
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.connectors.git.history.graph import Graph
    from gossip.connectors.git.objects.store import ObjectStore
    from gossip.connectors.git.repository import Repository
    from gossip.schemas.selection import PathTally


def excluded_blobs(repository: Repository, store: ObjectStore, reachable: Graph, paths: PathTally) -> set[bytes]:
    """The blobs that have a path in some commit or in the index, and no path that is scanned."""
    kept, excluded = set(reachable.blobs), set[bytes]()
    for path, blob in _files(repository, store, reachable):
        (kept if paths.keeps(path) else excluded).add(blob)
    return excluded - kept


def _files(repository: Repository, store: ObjectStore, reachable: Graph) -> Iterator[tuple[bytes, bytes]]:
    """Every (path, blob id) of the repository. The later steps of the scan report what cannot be read here."""
    walker = Walker(store)
    yield from files_in(walker, reachable)
    yield from files_in(walker, commits_beyond(store, reachable.commits))
    if repository.workdir is not None:
        with suppress(PermanentError):
            yield from repository.indexed()
