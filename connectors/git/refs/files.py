"""Reading refs from their files. An unreadable ref is a loss, and does not hide the others.

libgit2 is not used: it silently skips a damaged ref, and rejects all refs if `packed-refs` is damaged.
"""

from __future__ import annotations

import os
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from gossip.engine.findings import display_path
from gossip.schemas import lazy
from gossip.schemas.errors import PermanentError
from gossip.schemas.summary import Loss

if TYPE_CHECKING:
    from collections.abc import Iterator

SYMBOLIC_DEPTH_MAX = 5
REF_BYTES_MAX = 4096
"""Upper bound on the size of a ref file, symbolic refs included."""
_HEAD = b"HEAD"
_HEX = rb"([0-9a-fA-F]{64}|[0-9a-fA-F]{40})"
_ID = lazy.regex(_HEX + rb"(?:\s|\Z)")
_SYMBOLIC = lazy.regex(rb"ref:\s*([^\s\0](?:[^\0\n]*[^\s\0])?)\s*\Z")
_PACKED = lazy.regex(_HEX + rb" (refs/[^\0]+)\n")
_PEELED = lazy.regex(rb"\^" + _HEX + rb"\n")


@dataclass(slots=True, repr=False)
class Refs:
    """The refs of a repository and of its linked worktrees. Names are paths relative to the common folder."""

    ids: dict[bytes, bytes] = field(default_factory=dict)
    """Raw object ids by name."""
    symbolic: dict[bytes, bytes] = field(default_factory=dict)
    """The targets of symbolic refs. Dangling ones are normal, such as `origin/HEAD` of a pruned branch."""
    losses: list[Loss] = field(default_factory=list)
    broken: set[bytes] = field(default_factory=set)

    def head(self, worktree: bytes) -> bytes | None:
        """The id of HEAD, or None on a branch without commits. Raises PermanentError if it cannot be resolved.

        `worktree` is the name prefix of a linked worktree, or empty for the main one.
        """
        name = worktree + _HEAD
        for _ in range(SYMBOLIC_DEPTH_MAX):
            if name in self.broken:  # its entry in `packed-refs` would be out of date
                break
            if name in self.ids:
                return self.ids[name]
            if name not in self.symbolic:
                if name == worktree + _HEAD:
                    break
                return None
            name = self._named(worktree, self.symbolic[name])
        raise PermanentError(f"{display_path(name)}: no id of a commit")

    def end_of(self, name: bytes) -> bytes | None:
        """The id that a symbolic ref leads to; None where it leads nowhere."""
        for _ in range(SYMBOLIC_DEPTH_MAX):
            if name in self.ids or name not in self.symbolic:
                break
            name = self.symbolic[name]
        return self.ids.get(name)

    def _named(self, worktree: bytes, target: bytes) -> bytes:
        own = worktree + target
        return own if own in self.ids or own in self.symbolic or own in self.broken else target

    def lose_circles(self) -> None:
        """Record the symbolic refs that lead only to further symbolic refs. The commits that they had are unknown."""
        for start in sorted(self.symbolic):
            name = start
            for _ in range(SYMBOLIC_DEPTH_MAX):
                name = self.symbolic.get(name, name)
            # A HEAD that names such a branch adds nothing to the loss of the branch.
            follows = os.path.basename(start) == _HEAD and self.symbolic[start] != start
            if name in self.symbolic and start not in self.broken and not follows:
                self.lose(start, "a symbolic ref that leads in a circle, or through too many others")

    def lose(self, name: bytes, why: str) -> None:
        """Record a ref that cannot be read."""
        self.broken.add(name)
        self.losses.append(Loss("unreadable", display_path(name), why))


def read_refs(common: bytes, *, tables: bool = False) -> Refs:
    """All refs of a repository, with HEAD and those of linked worktrees. `tables` selects the reftable format.

    Loose refs are read before `packed-refs`, so a ref that is packed meanwhile is seen in one of the two.
    """
    refs = Refs()
    if tables:
        for prefix in (b"", *_worktrees(common)):
            _read_tables(refs, common, prefix)
        refs.lose_circles()
        return refs
    for prefix in (b"", *_worktrees(common)):
        _read_ref(refs, common, prefix + _HEAD)
        for name in _files(refs, common, prefix + b"refs"):
            _read_ref(refs, common, name)
    _read_packed(refs, common)
    refs.lose_circles()
    return refs


def _read_tables(refs: Refs, common: bytes, prefix: bytes) -> None:
    from gossip.connectors.git.refs.reftable import read_tables

    name = prefix + b"reftable"
    try:
        found = read_tables(os.path.join(common, name))
    except OSError as err:
        refs.lose(name, err.strerror or str(err))
    except PermanentError as err:
        refs.lose(name, str(err))
    else:
        for ref, value in found.items():
            if ref != _HEAD and not ref.startswith(b"refs/"):
                continue  # a pseudoref of a merge or rebase in progress
            if isinstance(value, tuple):
                refs.symbolic[prefix + ref] = value[0]
            else:
                refs.ids[prefix + ref] = value


def _worktrees(common: bytes) -> list[bytes]:
    try:
        return sorted(b"worktrees/%s/" % name for name in os.listdir(os.path.join(common, b"worktrees")))
    except OSError:
        return []


def _files(refs: Refs, common: bytes, folder: bytes) -> Iterator[bytes]:
    """The names of the files below a folder, except hidden files and locks, which cannot be refs."""
    stack, seen = [folder], set[bytes]()
    while stack:
        folder = stack.pop()
        full = os.path.join(common, folder)
        real = os.path.realpath(full)
        if real in seen:
            continue
        seen.add(real)
        try:
            with os.scandir(full) as entries:
                found = sorted(entries, key=lambda entry: entry.name)
        except FileNotFoundError:
            continue
        except OSError as err:
            refs.lose(folder, err.strerror or str(err))
            continue
        for entry in found:
            if entry.name.startswith(b".") or entry.name.endswith(b".lock"):
                continue
            name = folder + b"/" + entry.name
            if entry.is_dir():
                stack.append(name)
            else:
                yield name


def _read_ref(refs: Refs, common: bytes, name: bytes) -> None:
    path = os.path.join(common, name)
    try:
        data = _content(path)
    except FileNotFoundError:
        return  # packed meanwhile, or deleted
    except OSError as err:
        refs.lose(name, err.strerror or str(err))
        return
    if found := _ID.match(data):
        refs.ids[name] = bytes.fromhex(found[1].decode())
    elif found := _SYMBOLIC.match(data):
        refs.symbolic[name] = found[1]
        if not found[1].startswith(b"refs/") and found[1] != _HEAD:
            refs.lose(name, "a symbolic ref to what is no ref")
    else:
        refs.lose(name, "neither an object id nor the name of another ref")


def _content(path: bytes) -> bytes:
    """The content of a ref file. Old versions of Git stored symbolic refs as symlinks."""
    if os.path.islink(path):
        target = os.readlink(path)
        if target.startswith(b"refs/"):
            return b"ref: " + target
    with open(os.open(path, os.O_RDONLY | os.O_CLOEXEC | os.O_NONBLOCK), "rb") as file:
        return file.read(REF_BYTES_MAX)


def _read_packed(refs: Refs, common: bytes) -> None:
    try:
        with open(os.path.join(common, b"packed-refs"), "rb") as file:
            lines = file.read().splitlines(keepends=True)
    except FileNotFoundError:
        return
    except OSError as err:
        refs.lose(b"packed-refs", err.strerror or str(err))
        return
    bad: list[int] = []
    for number, line in enumerate(lines, 1):
        found = _PACKED.fullmatch(line)
        if found is None:
            if not line.startswith(b"#") and not _PEELED.fullmatch(line):
                bad.append(number)
        elif found[2] not in refs.symbolic:
            refs.ids.setdefault(found[2], bytes.fromhex(found[1].decode()))
    if bad:
        refs.lose(b"packed-refs", f"{len(bad)} of {len(lines)} lines name no ref; the first is line {bad[0]}")
