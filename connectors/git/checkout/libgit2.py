"""Settings, revisions and checkout status through libgit2.

libgit2 is never allowed to read objects itself, because version 1.9 hangs on a truncated loose object.
"""

from __future__ import annotations

import os
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING

import pygit2
from pygit2.enums import ConfigLevel, DeltaStatus, DiffOption, Option

from gossip.connectors.git.checkout.index import Changed
from gossip.connectors.git.packs.formats import SHA1
from gossip.schemas.errors import MisuseError, PermanentError

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from gossip.connectors.git.objects.store import ObjectStore

EXTENSIONS = frozenset(
    {"compatobjectformat", "noop", "noop-v1", "objectformat", "partialclone", "preciousobjects", "refstorage"}
    | {"relativeworktrees", "submodulepathconfig", "worktreeconfig"}
)
"""The extensions that Git knows (git-config(1)). Only the formats of ids and refs affect how Gossip reads."""

_UNKNOWN = ("unknown object format", "unsupported extension name extensions.refstorage")
"""libgit2's error messages for id and ref formats that it does not support."""


class UnknownFormatError(Exception):
    """libgit2 cannot read the ids or the refs of a repository."""


class LibGit2:
    """One repository, as libgit2 opens it."""

    form = SHA1
    tables = False
    """Whether refs are in reftable files."""
    refs_folder = None
    """The folder that holds the refs, if it is not the common Git directory."""

    def __init__(self, location: str, name: str, root: str = "") -> None:
        """`root` overrides the checkout's location. Raises MisuseError, UnknownFormatError."""
        self._name = name
        self._users = _use_settings_of(os.environ)
        # Scanning runs nothing from a repository, so its owner does not matter.
        pygit2.option(Option.SET_OWNER_VALIDATION, False)
        # libgit2 may accept extensions that it never has to interpret, such as those for object storage.
        pygit2.settings.set_extensions(sorted(EXTENSIONS - {"objectformat", "refstorage"}))
        try:
            self._git = pygit2.Repository(location)
        except (pygit2.GitError, KeyError, ValueError) as err:
            reason = _reason(err).removeprefix(f"{location}: ")
            if reason.startswith(_UNKNOWN):
                raise UnknownFormatError from err
            raise MisuseError(f"{name}: cannot open the Git repository: {reason}") from err
        if (self.setting("extensions.objectformat") or "sha1").lower() != "sha1":
            raise UnknownFormatError  # libgit2 ignores this setting in a version 0 repository
        self._git.set_odb(pygit2.Odb())
        self.path: str = self._git.path
        """The Git directory. For a linked worktree, this is not where refs and objects are."""
        known = None if self._git.is_bare else os.path.realpath(self._git.workdir)
        found = root or self._linked_root(location) or known
        self.workdir: bytes | None = None if found is None else os.fsencode(os.path.join(found, ""))
        self._elsewhere = found != known
        """Whether libgit2 would look for the checkout at another place."""

    def __del__(self) -> None:
        """Free libgit2's copy of the index now. The collections of a pygit2 repository refer back to it."""
        with suppress(AttributeError):  # it could not be opened
            vars(self._git).clear()

    def _linked_root(self, location: str) -> str | None:
        """The root of a linked worktree that was opened by its root, else None.

        libgit2 trusts the path recorded at creation, but the worktree may have been moved, copied or mounted since.
        """
        linked = os.path.isfile(os.path.join(self.path, "commondir"))
        return os.path.realpath(location) if linked and os.path.isfile(os.path.join(location, ".git")) else None

    def setting(self, key: str) -> str | None:
        """The value of a Git setting from any config file, or None."""
        for config in (self._git.config, self._users):
            with suppress(KeyError, ValueError, pygit2.GitError):
                return config[key]
        return None

    def flag(self, key: str) -> bool:
        """Whether a setting of Git is on."""
        try:
            return bool(self._git.config.get_bool(key))
        except (KeyError, ValueError, pygit2.GitError):
            return False

    def hooks_path(self) -> tuple[str, bool]:
        """The value of `core.hooksPath`, and whether it comes from the user or system config."""
        named, level = "", 0
        with suppress(KeyError, pygit2.GitError):
            named = self._users["core.hookspath"] or ""
        for entry in self._git.config:
            if entry.name.lower() == "core.hookspath":
                named, level = entry.value or "", int(entry.level)
        return named, bool(named) and level < int(ConfigLevel.LOCAL)

    def commit_id(self, revision: str, store: ObjectStore) -> bytes | None:
        """The commit that a revision names, None if it names none. Raises PermanentError."""
        objects = pygit2.Odb()
        objects.add_backend(_Objects(store), 1)
        try:
            self._git.set_odb(objects)
            commit = self._git.revparse_single(revision).peel(pygit2.Commit)
        except (KeyError, ValueError, pygit2.GitError):
            return None
        finally:
            self._git.set_odb(pygit2.Odb())
        return bytes.fromhex(str(commit.id))

    def ignores(self, folder: bytes) -> bool:
        """Whether Git ignores a folder of the checkout. False if that cannot be told."""
        try:
            return self._git.path_is_ignored(os.fsdecode(folder + b"/"))
        except (pygit2.GitError, OSError, ValueError):
            return False

    def changed(self, *, ignored: bool) -> list[Changed]:
        """Files that differ from the index, with untracked and optionally ignored ones. Raises PermanentError."""
        if self._elsewhere:
            raise PermanentError("libgit2 does not know where the checkout is")
        flags = DiffOption.INCLUDE_UNTRACKED | DiffOption.RECURSE_UNTRACKED_DIRS | DiffOption.INCLUDE_TYPECHANGE
        flags |= DiffOption.IGNORE_SUBMODULES
        if ignored:
            flags |= DiffOption.INCLUDE_IGNORED | DiffOption.RECURSE_IGNORED_DIRS
        with _index_errors():
            deltas = self._git.index.diff_to_workdir(flags).deltas
            # A path that ends in a slash is a submodule or a nested repository.
            return [
                Changed(delta.new_file.raw_path, delta.status == DeltaStatus.DELETED)
                for delta in deltas
                if not delta.new_file.raw_path.endswith(b"/")
            ]


def _use_settings_of(environment: Mapping[str, str]) -> pygit2.Config:
    """Point libgit2 at the config files that Git's environment variables name (git-config(1), "ENVIRONMENT").

    libgit2 accepts only a folder with a file of the usual name. Settings from a file with another name are returned.
    """
    search = pygit2.settings.search_path
    if environment.get("GIT_CONFIG_NOSYSTEM", "0").lower() not in ("", "0", "false", "no", "off"):
        search[ConfigLevel.SYSTEM] = ""
    named = environment.get("GIT_CONFIG_GLOBAL")
    if named is None:
        return pygit2.Config()
    folder, name = os.path.split(named)
    usual = {".gitconfig": ConfigLevel.GLOBAL, "config": ConfigLevel.XDG}
    for level in usual.values():
        search[level] = folder if usual.get(name) == level else ""
    return pygit2.Config() if name in usual or not os.path.isfile(named) else pygit2.Config(named)


class _Objects(pygit2.OdbBackend):
    """Our object store as a libgit2 backend. Safe only in calls that hold the GIL, as `revparse_single` does."""

    def __init__(self, store: ObjectStore) -> None:
        super().__init__()
        self._store = store

    def read_cb(self, oid: pygit2.Oid) -> tuple[int, bytes]:
        return self._store.read(bytes.fromhex(str(oid)))

    def read_prefix_cb(self, short: str) -> tuple[int, bytes, pygit2.Oid]:
        found = self._store.starting_with(str(short))
        if len(found) != 1:
            raise PermanentError(f"{len(found) or 'no'} objects have an id that begins so")
        return *self._store.read(found[0]), pygit2.Oid(raw=found[0])

    def exists_cb(self, oid: pygit2.Oid) -> bool:
        return self._store.has(bytes.fromhex(str(oid)))


@contextmanager
def _index_errors() -> Iterator[None]:
    """Turn libgit2's errors into PermanentError."""
    try:
        yield
    except (pygit2.GitError, KeyError, ValueError) as err:
        raise PermanentError(f"the index cannot be read: {_reason(err)}") from err


def _reason(err: Exception) -> str:
    return str(err.args[0] if err.args else err)
