"""Which repository is meant where Git has named one by variables, as it does for hooks, and where its index and objects
are then.

What Git says of them: git(1), "Environment Variables": GIT_DIR names a repository's own folder and GIT_WORK_TREE the
root of its worktree; without that and `core.worktree` it is the folder that one stands in. githooks(5): hooks start at
that root, or in the repository's own folder. So what is relative is relative to that, wherever a hook has gone since.
githooks(5) also asks hooks to clear the variables before they turn to another repository. Here nobody has to: they hold
for the repository that they are about. GIT_COMMON_DIR says nothing that a linked worktree's own folder does not say.
"""

from __future__ import annotations

import os
import re
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.git.detect import common_folder, enclosing, git_folder, is_git_folder, small_text
from gossip.connectors.git.quoting import QUOTED, unquoted
from gossip.connectors.git.repository import Surroundings

if TYPE_CHECKING:
    from collections.abc import Mapping

_PATHS = re.compile(QUOTED + b"|[^:]+")


class Called(NamedTuple):
    """A repository as it is meant. Paths are real ones."""

    folder: str
    """Its own folder; a linked worktree has one of its own."""
    root: str
    """The root of the worktree; of a bare repository, its own folder."""
    location: str
    """What is to be opened."""
    around: Surroundings

    def shown(self, path: str) -> str:
        """The root, spelled as somebody would who has spelled a path in it so."""
        if os.path.realpath(path) == self.root:
            return path
        return self.root if os.path.isabs(path) else os.path.relpath(self.root)


def calling(environment: Mapping[str, str]) -> Called | None:
    """The repository that Git runs something for, else the one that we stand in; None where there is none."""
    here = enclosing(os.curdir)
    folder = _named(environment, here)
    if here is not None and folder in (None, git_folder(here)):
        return _called(git_folder(here), here, here, environment)
    if folder is None:
        return None
    root = _worktree(folder, environment)
    # A linked worktree's own folder is no repository without the one that it belongs to.
    if common_folder(Path(folder)) != Path(folder):
        return _called(folder, root, root, environment)
    found = _called(folder, root, folder, environment)
    bare = root == folder or (_setting(folder, "core.bare") == "true" and not environment.get("GIT_WORK_TREE"))
    return found if bare else found._replace(around=found.around._replace(root=root))


def meant(path: str, environment: Mapping[str, str]) -> Called | None:
    """The repository that a path is or lies in; None where there is none."""
    own, caller = enclosing(path), calling(environment)
    if caller is not None and _within(os.path.realpath(path), caller.root) and _within(caller.root, own or os.sep):
        return caller  # also where the path has a repository of its own at the same root: Git was told of this one
    if own is None:
        return None
    folder = git_folder(own)
    if caller is not None and folder == caller.folder:
        return caller
    return _called(folder, own, own, environment, alone=False)


def prefix(called: Called, environment: Mapping[str, str]) -> str:
    """The folder in the worktree in which somebody stands who has run Git; empty at its root."""
    said = environment.get("GIT_PREFIX")
    found = os.path.relpath(os.curdir, called.root) if said is None else os.path.normpath(said)
    return "" if found == os.curdir or found.split(os.sep)[0] == os.pardir else found


def _named(environment: Mapping[str, str], here: str | None) -> str | None:
    """The real path of what GIT_DIR names, if that is a repository's own folder."""
    value = environment.get("GIT_DIR", "")
    for base in (os.curdir, here or os.curdir) if value else ():
        found = os.path.join(base, value)
        found = git_folder(os.path.dirname(found)) if os.path.isfile(found) else os.path.realpath(found)
        if is_git_folder(found):
            return found
    return None


def _worktree(folder: str, environment: Mapping[str, str]) -> str:
    """The root of the worktree of a repository that is named by its own folder."""
    if environment.get("GIT_WORK_TREE"):
        return os.path.realpath(environment["GIT_WORK_TREE"])
    linked = small_text(Path(folder, "gitdir"))  # what `git worktree add` writes
    if linked:
        return os.path.realpath(os.path.join(folder, os.path.dirname(linked)))
    named = _setting(folder, "core.worktree")
    return os.path.realpath(os.path.join(folder, named) if named else os.curdir)


def _setting(folder: str, name: str) -> str:
    """A setting of a repository itself; nothing where it has none."""
    import pygit2

    try:
        return str(pygit2.Config(os.path.join(folder, "config"))[name])
    except (KeyError, ValueError, pygit2.GitError):
        return ""


def _called(folder: str, root: str, location: str, environment: Mapping[str, str], *, alone: bool = True) -> Called:
    """A repository with what the variables say of it. `alone`: it is the one that they are about; of another one they
    can only name what lies in its own folder.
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
    r"""The paths of a variable of Git's: with colons between them, and quoted where one has such.

    >>> split_paths('/a:"/b:c\\303\\244"')
    ['/a', '/b:c\xe4']
    """
    return [os.fsdecode(unquoted(word)) for word in _PATHS.findall(os.fsencode(text))]
