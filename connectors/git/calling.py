"""Finding the repository, index and objects that Git's environment variables name, as they do in hooks.

GIT_DIR names the Git directory and GIT_WORK_TREE the root of its worktree; without that or `core.worktree`, the root is
the current folder (git(1), "Environment Variables"). Hooks start in that root or in the Git directory (githooks(5)), so
relative paths are resolved from there, even if the hook has changed folder since.

githooks(5) tells hooks to clear the variables before using another repository. That is unnecessary here: they apply
only to the repository that they describe. GIT_COMMON_DIR is ignored, since a linked worktree's Git directory names it.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.git.detect import common_folder, enclosing, git_folder, is_git_folder, small_text
from gossip.connectors.git.quoting import QUOTED, unquoted
from gossip.connectors.git.repository import Surroundings
from gossip.schemas import lazy

if TYPE_CHECKING:
    from collections.abc import Mapping

_PATHS = lazy.regex(QUOTED + b"|[^:]+")


class Called(NamedTuple):
    """A resolved repository. All paths are real paths."""

    folder: str
    """The Git directory. A linked worktree has one of its own."""
    root: str
    """The root of the worktree, or the Git directory of a bare repository."""
    location: str
    """The path at which to open the repository."""
    around: Surroundings

    def shown(self, path: str) -> str:
        """The root for display, in the style of `path`: absolute if that is absolute, else relative."""
        if os.path.realpath(path) == self.root:
            return path
        return self.root if os.path.isabs(path) else os.path.relpath(self.root)


def calling(environment: Mapping[str, str]) -> Called | None:
    """The repository for which Git started this process, else the one around the current folder, else None."""
    here = enclosing(os.curdir)
    folder = _named(environment, here)
    if here is not None and folder in (None, git_folder(here)):
        return _called(git_folder(here), here, here, environment)
    if folder is None:
        return None
    root = _worktree(folder, environment)
    # A linked worktree's Git directory cannot be opened as a repository on its own.
    if common_folder(Path(folder)) != Path(folder):
        return _called(folder, root, root, environment)
    found = _called(folder, root, folder, environment)
    bare = root == folder or (_setting(folder, "core.bare") == "true" and not environment.get("GIT_WORK_TREE"))
    return found if bare else found._replace(around=found.around._replace(root=root))


def meant(path: str, environment: Mapping[str, str]) -> Called | None:
    """The repository that contains `path` or is at `path`, or None."""
    own, caller = enclosing(path), calling(environment)
    if caller is not None and _within(os.path.realpath(path), caller.root) and _within(caller.root, own or os.sep):
        return caller  # even if another repository has the same root: the variables name this one
    if own is None:
        return None
    folder = git_folder(own)
    if caller is not None and folder == caller.folder:
        return caller
    return _called(folder, own, own, environment, alone=False)


def prefix(called: Called, environment: Mapping[str, str]) -> str:
    """The worktree folder from which the user ran Git; empty at the root."""
    said = environment.get("GIT_PREFIX")
    found = os.path.relpath(os.curdir, called.root) if said is None else os.path.normpath(said)
    return "" if found == os.curdir or found.split(os.sep)[0] == os.pardir else found


def _named(environment: Mapping[str, str], here: str | None) -> str | None:
    """The real path that GIT_DIR names, or None if that is not a Git directory."""
    value = environment.get("GIT_DIR", "")
    for base in (os.curdir, here or os.curdir) if value else ():
        found = os.path.join(base, value)
        found = git_folder(os.path.dirname(found)) if os.path.isfile(found) else os.path.realpath(found)
        if is_git_folder(found):
            return found
    return None


def _worktree(folder: str, environment: Mapping[str, str]) -> str:
    """The root of the worktree that belongs to the Git directory `folder`."""
    if environment.get("GIT_WORK_TREE"):
        return os.path.realpath(environment["GIT_WORK_TREE"])
    linked = small_text(Path(folder, "gitdir"))  # what `git worktree add` writes
    if linked:
        return os.path.realpath(os.path.join(folder, os.path.dirname(linked)))
    named = _setting(folder, "core.worktree")
    return os.path.realpath(os.path.join(folder, named) if named else os.curdir)


def _setting(folder: str, name: str) -> str:
    """A setting from the repository's own config file; empty if it is not set."""
    import pygit2

    try:
        return str(pygit2.Config(os.path.join(folder, "config"))[name])
    except (KeyError, ValueError, pygit2.GitError):
        return ""


def _called(folder: str, root: str, location: str, environment: Mapping[str, str], *, alone: bool = True) -> Called:
    """A repository with the index and object folders that the variables name.

    `alone` means that the variables describe this repository. Otherwise only paths inside its Git directory count.
    """

    def place(value: str, owner: str) -> str:
        if not value or not (alone or os.path.isabs(value)):
            return ""
        path = os.path.realpath(os.path.join(root, value))
        found = next(filter(is_git_folder, map(str, Path(path).parents)), None)
        return path if found == owner or (found is None and alone) else ""

    index = place(environment.get("GIT_INDEX_FILE", ""), folder)
    if not index and environment.get("GIT_WORK_TREE") and alone:
        index = os.path.join(folder, "index")  # also of a repository that is bare but for this variable
    objects = environment.get("GIT_QUARANTINE_PATH") or environment.get("GIT_OBJECT_DIRECTORY") or ""
    objects = place(objects, str(common_folder(Path(folder))))
    more = split_paths(environment.get("GIT_ALTERNATE_OBJECT_DIRECTORIES", "")) if alone else []
    borrowed = (os.path.realpath(os.path.join(root, each)) for each in more)
    return Called(folder, root, location, Surroundings(index, objects, tuple(borrowed)))


def _within(path: str, folder: str) -> bool:
    return os.path.commonpath((path, folder)) == folder


def split_paths(text: str) -> list[str]:
    r"""The paths in one of Git's colon-separated variables. A path that contains a colon is quoted.

    >>> split_paths('/a:"/b:c\\303\\244"')
    ['/a', '/b:c\xe4']
    """
    return [os.fsdecode(unquoted(word)) for word in _PATHS.findall(os.fsencode(text))]
