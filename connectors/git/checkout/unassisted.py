"""Settings and revisions for repositories that libgit2 cannot open: SHA-256 ids, or another ref storage.

Dulwich reads the settings. Its status function is not used, because it runs the repository's filters.

A revision is a ref, an id or an id prefix, followed by steps as in `git rev-parse`: `main~2`, `v1.0^{commit}`,
`HEAD^2~1`. Reflog entries (`main@{1}`) and message searches (`:/word`) are not supported.
"""

from __future__ import annotations

import logging
import os
import re
from pathlib import Path
from typing import TYPE_CHECKING

from dulwich.config import ConfigFile, StackedConfig

from gossip.connectors.git.checkout.libgit2 import EXTENSIONS
from gossip.connectors.git.detect import common_folder, small_text
from gossip.connectors.git.history.graph import commits_at, parse_commit
from gossip.connectors.git.packs.formats import FORMATS, ObjectFormat, is_hex_id
from gossip.connectors.git.refs.files import read_refs
from gossip.schemas.errors import MisuseError, PermanentError

if TYPE_CHECKING:
    from gossip.connectors.git.objects.store import ObjectStore
    from gossip.connectors.git.refs.files import Refs

_REVISION = re.compile(r"([^~^]+)((?:~[0-9]*|\^\{(?:commit)?\}|\^[0-9]*)*)")
_STEP = re.compile(r"(~|\^)(\{\w*\}|[0-9]*)")
_SHORT = re.compile(r"(?:.*-g)?([0-9a-f]{4,63})")
"""An abbreviated id, alone or in the output of `git describe`."""
_PLACES = ("{}", "refs/{}", "refs/tags/{}", "refs/heads/{}", "refs/remotes/{}", "refs/remotes/{}/HEAD")
_VERSION_MAX = 1
"""The highest known `core.repositoryformatversion`. Extensions apply from version 1 on."""

# Otherwise Dulwich logs what it cannot parse to standard error.
logging.getLogger("dulwich").addHandler(logging.NullHandler())


def commit_of(revision: str, store: ObjectStore, refs: Refs, worktree: bytes) -> bytes | None:
    """The commit that a revision names, None if it names none. Raises PermanentError."""
    found = _REVISION.fullmatch(revision)
    start = _start(found[1], store, refs, worktree) if found else None
    if found is None or start is None:
        return None
    commits = commits_at(store, (start,))
    for sign, number in _STEP.findall(found[2]):
        if number.startswith("{"):
            continue  # a tag is followed to its commit anyway
        count = int(number or 1)
        for _ in range(count if sign == "~" else min(count, 1)):
            if not commits:
                return None
            parents = parse_commit(store.read(commits[0])[1]).parents
            commits = parents[:1] if sign == "~" else parents[count - 1 : count]
    return commits[0] if commits else None


def _start(name: str, store: ObjectStore, refs: Refs, worktree: bytes) -> bytes | None:
    if is_hex_id(name):
        return bytes.fromhex(name)
    if name in ("HEAD", "@"):
        return refs.head(worktree)
    for place in _PLACES:
        found = refs.end_of(os.fsencode(place.format(name)))
        if found is not None:
            return found
    short = _SHORT.fullmatch(name)
    if short is None:
        return None
    ids = store.starting_with(short[1])
    if len(ids) != 1:
        raise PermanentError(f"{len(ids) or 'no'} objects have an id that begins so")
    return ids[0]


class Unassisted:
    """One repository, with the methods of `LibGit2`."""

    def __init__(self, location: str, name: str, checkout: str = "") -> None:
        """`checkout` overrides the checkout's location. Raises MisuseError."""
        self._name = name
        root = Path(location)
        beside = root / ".git"
        gitdir = root / small_text(beside).removeprefix("gitdir: ") if beside.is_file() else beside
        gitdir = Path(os.path.realpath(gitdir if beside.exists() else root))
        self.path = str(gitdir)
        """The Git directory. For a linked worktree, this is not where refs and objects are."""
        self._common = common_folder(gitdir)
        try:
            self._own = self._settings(gitdir)
            self._config = StackedConfig([*self._own, *StackedConfig.default_backends()])
            self.form = self._format()
            self.tables, self.refs_folder = self._refs()
            found = Path(checkout) if checkout else self._workdir(root if beside.exists() else None, gitdir)
        except (ValueError, OSError) as err:
            raise MisuseError(f"{name}: cannot open the Git repository: its settings: {err}") from err
        if found is not None and not found.is_dir():
            raise MisuseError(f"{name}: cannot open the Git repository: there is no folder {found}, its checkout")
        self.workdir = None if found is None else os.fsencode(os.path.realpath(found))

    def _settings(self, gitdir: Path) -> list[ConfigFile]:
        """The repository's own config files, highest priority first."""
        path = self._common / "config"
        shared = ConfigFile.from_path(path) if path.exists() else ConfigFile()
        own = gitdir / "config.worktree"
        apart = shared.get_boolean((b"extensions",), b"worktreeconfig", False) and own.exists()
        return [ConfigFile.from_path(own), shared] if apart else [shared]

    def _format(self) -> ObjectFormat:
        version = int(self.setting("core.repositoryformatversion") or 0)
        if version > _VERSION_MAX:
            raise self._refused(f"its layout has version {version}, and {_VERSION_MAX} is the last that is known")
        for key, _ in self._own[-1].items((b"extensions",)) if version else ():
            extension = key.decode("utf-8", "backslashreplace").lower()
            if extension not in EXTENSIONS:
                raise self._refused(f"unsupported extension name extensions.{extension}")
        wanted = (self.setting("extensions.objectformat") or "sha1").lower()
        for each in FORMATS.values():
            if each.name == wanted:
                return each
        raise self._refused(f"object format {wanted!r} is not supported, only sha1 and sha256")

    def _refs(self) -> tuple[bool, Path]:
        """Whether refs are in reftable files, and the folder that holds them.

        The setting is `files` or `reftable`, optionally with a path (refs_compute_filesystem_location in Git's refs.c).
        """
        wanted = self.setting("extensions.refstorage") or "files"
        kind, _, path = wanted.partition("://")
        if kind not in ("files", "reftable"):
            raise self._refused(f"ref storage {kind!r} is not supported, only files and reftable")
        return kind == "reftable", self._common / path

    def _refused(self, why: str) -> MisuseError:
        return MisuseError(f"{self._name}: cannot open the Git repository: {why}")

    def _workdir(self, root: Path | None, gitdir: Path) -> Path | None:
        """The root of the checkout, or None if bare. `root` is the folder that contains `.git`, if any."""
        if gitdir != self._common:  # a linked worktree
            return root or (gitdir / small_text(gitdir / "gitdir")).parent
        named = self.setting("core.worktree")
        if named:
            return gitdir / named
        return None if self._config.get_boolean((b"core",), b"bare", False) else root or gitdir.parent

    def setting(self, key: str) -> str | None:
        """The value of a Git setting from any config file, or None."""
        section, _, rest = os.fsencode(key).partition(b".")
        *below, name = rest.rsplit(b".", 1)
        try:
            return os.fsdecode(self._config.get((section, *below), name))
        except KeyError:
            return None

    def flag(self, key: str) -> bool:
        """Whether a setting of Git is on."""
        section, _, name = key.partition(".")
        return bool(self._config.get_boolean((section.encode(),), name.encode(), False))

    def hooks_path(self) -> tuple[str, bool]:
        """The value of `core.hooksPath`, and whether it comes from the user or system config."""
        named = self.setting("core.hookspath") or ""
        return named, bool(named) and not any(_has(each, b"core", b"hookspath") for each in self._own)

    def commit_id(self, revision: str, store: ObjectStore) -> bytes | None:
        """The commit that a revision names, None if it names none. Raises PermanentError."""
        apart = os.path.relpath(self.path, self._common)
        worktree = b"" if apart == "." else os.fsencode(apart) + b"/"
        return commit_of(revision, store, read_refs(os.fsencode(self.refs_folder), tables=self.tables), worktree)


def _has(config: ConfigFile, section: bytes, name: bytes) -> bool:
    try:
        config.get((section,), name)
    except KeyError:
        return False
    return True
