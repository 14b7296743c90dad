"""Finds and reads the CODEOWNERS file of a target. Every incremental plan does this, so the parser is not imported."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from blake3 import blake3

from gossip.engine.decode.chunks import gather
from gossip.schemas.errors import GossipError
from gossip.schemas.protocols import Document
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from gossip.schemas.protocols import CurrentFiles, Head, StoredFile

BYTES_MAX = 3 << 20
"""GitHub does not load a larger file either."""
GITHUB_PATH, GITLAB_PATH = ".github/CODEOWNERS", ".gitlab/CODEOWNERS"
_PATHS = (GITHUB_PATH, "CODEOWNERS", "docs/CODEOWNERS", GITLAB_PATH)
_UNREADABLE = "it cannot be read"


class OwnersFile(NamedTuple):
    """A CODEOWNERS file. All fields are empty if the target has none."""

    path: str = ""
    data: bytes = b""
    host: str = ""
    """The kind of the repository's host, such as `gitlab`, if it is known."""
    problem: str = ""
    """Why the file cannot be used."""

    @property
    def version(self) -> str:
        """A word that changes whenever the owners may; empty without a file."""
        about = f"{self.path}\0{self.host}\0{self.problem}\0".encode()
        return self.path and f"owners-{blake3(about + self.data).hexdigest(8)}"


def owners_file(source: object, head: Head | None) -> OwnersFile:
    """Return the file that applies to a source. Committed files come before those that are only on disk."""
    files: CurrentFiles | None = getattr(head, "current_files", None)
    try:
        if files is None or any(files.at("")):  # a target that is one file has that file at every path
            return OwnersFile()
        found = [(path, file) for path in _PATHS for file in files.at(path)]
        host = getattr(source, "host_kind", "") if found else ""
        found.sort(key=lambda one: (not one[1].committed, host == "gitlab" and one[0] == GITHUB_PATH))
        return next(filter(None, (_read(files, file, path, host) for path, file in found)), OwnersFile())
    except (GossipError, OSError):
        return OwnersFile("CODEOWNERS", problem=_UNREADABLE)


def _read(files: CurrentFiles, file: StoredFile, path: str, host: str) -> OwnersFile | None:
    for opened in files.open(file):
        if isinstance(opened, Document):
            data = gather(iter(opened.chunks), BYTES_MAX)
            if isinstance(data, bytes):
                return OwnersFile(path, data, host)
            return OwnersFile(path, problem=f"it is larger than {BYTES_MAX >> 20} MiB")
        if isinstance(opened, Loss) and (file.object_id or opened.kind != "vanished"):
            return OwnersFile(path, problem=_UNREADABLE)
    return None
