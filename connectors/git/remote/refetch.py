"""Fetches the objects that a mirror lacks into a temporary repository, which borrows the mirror's objects.

The mirror itself is only read. A watch may be scanning it, and decides which refs it has and whether it is kept.
"""

from __future__ import annotations

import os
import re
from collections import deque
from collections.abc import Mapping
from contextlib import closing
from pathlib import Path

import pygit2

from gossip.connectors.git.objects.store import ObjectStore
from gossip.connectors.git.refs.files import read_refs
from gossip.connectors.git.refs.selection import RefSelection
from gossip.connectors.git.remote.client import Callbacks, FetchLimits, fetch_one
from gossip.connectors.git.remote.mirror import Mirror
from gossip.connectors.git.remote.rate_limits import within_rate_limit
from gossip.connectors.git.remote.urls import Remote
from gossip.schemas.errors import GossipError, RetryableError

_NOT_OFFERED = re.compile(r"specific object|not our ref|could not read from remote|early eof|broken pipe|reset by peer")
"""libgit2 loses the message with which Git refuses a commit, and reports that the connection has ended. That counts
as a refusal if it happens twice before any object is sent, and the server answers other requests before and after.
"""
_COMMIT = re.compile("[0-9a-f]{40}")


class Refetch:
    """The temporary repository of one remote, in `folder`. The `mirror` need not exist."""

    def __init__(self, remote: Remote, mirror: str, folder: str) -> None:
        self._remote, self._mirror, self._folder = remote, mirror, folder
        self.path = Mirror(remote, folder).path
        self.answered = False
        """Whether the server has sent its branches."""

    def fetch(self, commits: Mapping[str, str]) -> None:
        """Fetch objects, given by id with the commits that had them. Raises GossipError and OSError.

        If it returns, the server does not offer the objects that are still missing.
        """
        borrowed = self._begin()
        Mirror(self._remote, self._folder).refresh()
        self.answered, failure = True, None
        for commit in filter(_COMMIT.fullmatch, self._missing(commits)):
            try:
                self._fetch_commit(commit)
            except GossipError as err:
                failure = err
        if self._missing(commits):  # the refs of pull requests come last, because there may be very many
            Mirror(self._remote, self._folder, RefSelection(("refs/*", "HEAD"))).refresh()
        if borrowed and not os.path.isdir(self._mirror):
            failure = RetryableError(f"{self._remote.name}: its mirror was removed while it was read")
        if failure is not None and self._missing(commits):
            raise failure

    def _begin(self) -> bool:
        """Create the repository with the mirror's refs, so that only new objects are sent. Return if there are any."""
        try:
            pygit2.init_repository(self.path, bare=True)
        except pygit2.GitError as err:
            raise RetryableError(f"{self.path}: {err}") from err
        objects = os.fsencode(os.path.abspath(os.path.join(self._mirror, "objects")))
        if not os.path.isdir(objects):
            return False
        refs = sorted(read_refs(os.fsencode(self._mirror)).ids.items())
        lines = (b"%s %s\n" % (oid.hex().encode(), name) for name, oid in refs if name.startswith(b"refs/"))
        Path(self.path, "packed-refs").write_bytes(b"".join(lines))
        Path(self.path, "objects", "info", "alternates").write_bytes(objects + b"\n")
        return True

    def _missing(self, commits: Mapping[str, str]) -> list[str]:
        with closing(ObjectStore(Path(self.path, "objects"))) as store:
            return sorted({commit for name, commit in commits.items() if not store.has(bytes.fromhex(name))})

    def _fetch_commit(self, commit: str) -> None:
        limits, received = FetchLimits(), deque[object](maxlen=1)

        def fetch() -> None:
            callbacks = Callbacks(self._remote, limits, received.append)
            fetch_one(self._remote, pygit2.Repository(self.path), commit, limits, callbacks)

        for _ in range(2):
            try:
                within_rate_limit(self._remote, fetch)
                return
            except GossipError as err:
                if received or not _NOT_OFFERED.search(str(err).lower()):
                    raise
