"""Gives findings their code owners: when they are found, for notifications, and at the end of a scan, for the lake."""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from functools import lru_cache
from typing import TYPE_CHECKING, cast

from gossip.engine.owners.location import owners_file
from gossip.schemas.errors import GossipError, PermanentError
from gossip.schemas.git_messages import is_message
from gossip.schemas.results import Result
from gossip.schemas.summary import OWNERS_NOTE, Totals

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from gossip.operators.authors import AuthorRedactingMaker
    from gossip.schemas.memory import Shard
    from gossip.schemas.protocols import Head, IncrementalSource, Seen, Source
    from gossip.schemas.results import Mark

_PATHS_KNOWN_MAX = 4096


class TargetOwners:
    """The code owners of one target in one round. Without a usable file, no path has any."""

    def __init__(self, name: str, source: Source | None, maker: AuthorRedactingMaker, head: Head | None) -> None:
        """`head` is that of the source, if the caller has it already."""
        if head is None and hasattr(source, "head"):
            with suppress(GossipError, OSError):  # the plan reports a target that cannot be read
                head = cast("IncrementalSource", source).head()
        file = owners_file(source, head)
        self._version, self._maker = file.version, maker
        self._match: Callable[[str], tuple[str, ...]] | None = None
        self.notes: Counter[str] = Counter()
        """The note for the summary if the file cannot be used."""
        if file.path:
            from gossip.engine.owners.matcher import code_owners

            try:
                self._match = lru_cache(_PATHS_KNOWN_MAX)(code_owners(file).of)
            except PermanentError as err:
                self.notes[f"{OWNERS_NOTE}{name}: {file.path} is ignored because {err}"] = 1

    def of(self, path: str) -> tuple[str, ...]:
        """Return the owners of a path. They are stored in clear, so a secret in one is replaced as in an author."""
        if self._match is None or not path or is_message(path):
            return ()
        return tuple(self._maker.author(owner, "")[0] for owner in self._match(path))

    def record(self, mark: Mark, shard: Shard, head: Head, seen: Iterable[Seen]) -> list[Result]:
        """Add the changes of owners to a `head` mark that has its other events, and return any warning.

        If the file cannot be used, or the default branch was not fetched, the findings keep their owners.
        """
        record, owners = mark.record, {}
        if self._version not in record.version:
            record.version = ""  # the plan saw another file, so the next scan must compare again
        if self._match is not None:
            from gossip.engine.owners.events import paths_by_finding
            from gossip.engine.owners.matcher import merged

            found = paths_by_finding(head, seen, record.events)
            owners = {finding: merged(map(self.of, paths)) for finding, paths in found.items()}
        if not self.notes and not getattr(getattr(head, "current_files", None), "left_out", False):
            shard.set_owners(record, owners)
        return [Result(mark.target, totals=Totals(notes=self.notes))] if self.notes else []
