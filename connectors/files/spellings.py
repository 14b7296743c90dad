"""The paths by which patterns match a local file: from the target, as typed, and from a worktree's root."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from gossip.connectors.git.detect import enclosing

if TYPE_CHECKING:
    from gossip.schemas.selection import Selection


def below(selection: Selection, folder: bytes) -> Selection:
    """The selection for paths that are relative to `folder`."""
    above = _in_worktree(folder) if selection.by_path else None
    if not above:
        return selection
    return selection._replace(excludes=lambda path: selection.excludes(above + path, path))


def excludes_file(selection: Selection, typed: bytes) -> bool:
    """Whether a file that the user has named is excluded."""
    if not selection.by_path:
        return False
    folder, name = os.path.split(typed)
    above = _in_worktree(folder or b".")
    # The names of the folders above a project must not match, or `build/` would hide all of /build/project.
    if above is not None and os.path.isabs(typed):
        return selection.excludes(above + name)
    path = os.path.normpath(typed).removeprefix(os.path.join(os.getcwdb(), b""))
    path = b"/".join(part for part in path.split(b"/") if part not in (b"", b".."))
    return selection.excludes(path) if above is None else selection.excludes(above + name, path)


def _in_worktree(folder: bytes) -> bytes | None:
    """A folder's path in its worktree with a final slash; empty for the root, and None outside a worktree."""
    root = enclosing(os.fsdecode(folder))
    if root is None:
        return None
    return os.path.join(os.path.realpath(folder), b"").removeprefix(os.path.join(os.fsencode(root), b""))
