"""Checks whether an occurrence is still present, by reading its file again and comparing versions."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator

from gossip.engine.identity import lowered_version, object_version_id, occurrence_id
from gossip.schemas import lazy
from gossip.schemas.errors import GossipError
from gossip.schemas.protocols import Document, Opened, Seen, StoredFile
from gossip.schemas.summary import Loss

_ESCAPED = lazy.regex(rb"\\x([0-9a-f]{2})")


def raw_paths(shown: str) -> Iterator[bytes]:
    """The raw paths that a displayed path may stand for: taken literally, and with its escapes decoded."""
    plain = shown.encode("utf-8", "surrogateescape")
    yield plain
    odd = _ESCAPED.sub(lambda found: bytes((int(found[1], 16),)), plain)
    if odd != plain:
        yield odd


class ReadHead:
    """A `Head` without commits. Each path is opened once, and read only if its version depends on the content."""

    commit = author = email = date = ""

    def __init__(self, open_path: Callable[[bytes], Iterator[Opened]]) -> None:
        """`open_path` yields the current document at a path, or the loss or skip in its place."""
        self._open = open_path
        self._versions: dict[str, tuple[bytes, ...] | None] = {}
        self.losses: list[Loss] = []
        """The losses of paths that could not be read."""

    def holds(self, seen: Seen) -> bool | None:
        """Whether a file has the content in which the occurrence was seen, at the same path; None if unreadable."""
        if seen.path not in self._versions:
            self._versions[seen.path] = self._read(seen.path)
        versions = self._versions[seen.path]
        if versions is None:
            return None
        inside = b"".join(b"\0" + name.encode("utf-8", "surrogateescape") for name in seen.container_path)
        length = max(1, seen.end - seen.start)
        names = [object_version_id(version + inside) for version in versions]
        names += [lowered_version(name) for name in names]
        return any(occurrence_id(seen.match_id, name, seen.start, length).hex() == seen.occurrence_id for name in names)

    def _read(self, shown: str) -> tuple[bytes, ...] | None:
        """The current versions of the file at a path, or None if it cannot be read."""
        found: list[bytes] = []
        for path in raw_paths(shown):
            try:
                for opened in self._open(path):
                    if isinstance(opened, Loss) and opened.kind != "vanished":
                        self.losses.append(opened)
                        return None
                    if isinstance(opened, Document):
                        # Rules that match only the path use a version that does not depend on the content.
                        found += [opened.version(), path + b"\0" + opened.object_id.encode()]
            except (GossipError, OSError) as err:
                self.losses.append(Loss(GossipError.loss_kind, shown, str(err)))
                return None
        return tuple(found)


class DiskHead(ReadHead):
    """A `ReadHead` over local files, and their `CurrentFiles`."""

    def __init__(self, root: bytes, *, folder: bool = True) -> None:
        from gossip.connectors.disk.reading import open_file

        self._full: Callable[[bytes], bytes] = lambda path: os.path.join(root, path) if folder else root
        super().__init__(lambda path: open_file(self._full(path), path, follow=not folder))

    @property
    def current_files(self) -> DiskHead:
        """The files in which values are searched for."""
        return self

    def changed(self, since: str) -> Iterator[StoredFile]:
        """Yield nothing. A folder has no earlier content from which a value could be read, so none is searched for."""
        return iter(())

    def at(self, path: str) -> Iterator[StoredFile]:
        """Yield the files that a displayed path may stand for. A pipe is left out, because it cannot be read twice."""
        return (StoredFile(raw) for raw in raw_paths(path) if os.path.isfile(self._full(raw)))

    def open(self, file: StoredFile) -> Iterator[Opened]:
        """Yield the document of a file."""
        return self._open(file.path)
