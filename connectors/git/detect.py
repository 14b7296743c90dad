"""Telling a repository from a folder, and where its parts are, without loading libgit2."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path


def is_repository(path: str) -> bool:
    """Whether the path is itself a worktree root or a bare repository, as opposed to lying inside one."""
    return os.path.exists(os.path.join(path, ".git")) or _is_whole(path)


def is_git_folder(path: str) -> bool:
    """Whether a folder is a Git directory: a `.git`, a bare repository, or that of a linked worktree."""
    return _is_whole(path) or all(os.path.isfile(os.path.join(path, name)) for name in ("HEAD", "commondir"))


def _is_whole(folder: str) -> bool:
    head, objects, refs = (os.path.join(folder, name) for name in ("HEAD", "objects", "refs"))
    return os.path.isfile(head) and os.path.isdir(objects) and os.path.isdir(refs)


def git_folder(root: str) -> str:
    """The real path of the Git directory of the repository at `root`, following a `.git` file."""
    beside = os.path.join(root, ".git")
    if os.path.isfile(beside):
        return os.path.realpath(os.path.join(root, small_text(beside).removeprefix("gitdir:").strip()))
    return os.path.realpath(beside if os.path.exists(beside) else root)


def enclosing(path: str) -> str | None:
    """The real path of the worktree root or bare repository that is at or above `path`, or None.

    The search follows Git's (git(1), "Environment Variables"): it stops at GIT_CEILING_DIRECTORIES, stays on one file
    system unless GIT_DISCOVERY_ACROSS_FILESYSTEM is set, and passes over a `.git` folder that is not a repository.
    """
    ceilings = {
        os.path.realpath(each) for each in os.environ.get("GIT_CEILING_DIRECTORIES", "").split(os.pathsep) if each
    }
    across = os.environ.get("GIT_DISCOVERY_ACROSS_FILESYSTEM", "").lower() in ("1", "on", "true", "yes")
    here = os.path.realpath(path)
    device = _device(here)
    while not (os.path.isfile(os.path.join(here, ".git")) or _is_whole(git_folder(here))):
        above = os.path.dirname(here)
        if above in (here, *ceilings) or (_device(above) != device and not across):
            return None
        here = above
    return here


def _device(path: str) -> int:
    try:
        return os.stat(path).st_dev
    except OSError:
        return -1


def small_text(path: str | Path) -> str:
    """The stripped text of one of Git's small files; empty if it cannot be read."""
    try:
        with open(path, "rb") as file:
            return os.fsdecode(file.read()).strip()
    except OSError as err:
        if not isinstance(err, FileNotFoundError):
            from gossip.connectors.git.shortage import raise_if_shortage

            raise_if_shortage(err)
        return ""


def common_folder(gitdir: Path) -> Path:
    """The folder that holds refs and objects. A linked worktree's Git directory only points to it."""
    common = small_text(gitdir / "commondir")
    return (gitdir / common).resolve() if common else gitdir
