"""Decides which settings file a command reads, if any. The parser is imported only if there is one."""

from __future__ import annotations

import os
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING

from gossip.connectors.git.detect import enclosing, is_git_folder
from gossip.flows.process.stdio import is_pipe
from gossip.flows.settings import SETTINGS_NAME
from gossip.schemas.errors import MisuseError, PermanentError

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gossip.flows.settings.files import CommitFiles, DiskFiles
    from gossip.flows.settings.options import Options


def repository_of(path: str) -> str | None:
    """Return the real path of the repository that holds a path, which need not exist."""
    folder = os.path.realpath(path)
    while not os.path.isdir(folder):
        folder = os.path.dirname(folder)
    if "GIT_DIR" not in os.environ:
        return enclosing(folder)
    from gossip.connectors.git.calling import meant

    found = meant(folder, os.environ)
    return found.root if found else None


def is_local(target: str) -> bool:
    """Whether a target names a file or folder, and not a URL or a pipe."""
    from gossip.connectors.git.remote.urls import is_remote
    from gossip.flows.targets.urls import is_url

    return not (is_pipe(target) or is_remote(target) or is_url(target) or "\0" in target)


def root_for(targets: Sequence[str]) -> str | None:
    """Return the current worktree, or outside one the working folder, if all targets belong to it."""
    try:
        own = repository_of(os.curdir)
    except OSError:  # the working folder was deleted
        return None
    root = own or os.getcwd()
    # Git sets this variable for pre-receive hooks, including those that people write around `gossip scan`.
    if is_git_folder(root) or "GIT_QUARANTINE_PATH" in os.environ:
        return None
    inside = (
        is_local(name) and os.path.commonpath((root, os.path.realpath(name))) == root and repository_of(name) == own
        for name in targets
    )
    return root if all(inside) else None


@contextmanager
def with_settings(options: Options, root: str | None, revision: str | None = None) -> Iterator[Options]:
    """Yield the options with the settings of `root`, from disk or from `revision`. Raises MisuseError."""
    with ExitStack() as stack:
        files = None if root is None or options.no_settings else _files(root, revision, options.typed, stack)
        if files is None:
            yield options
            return
        from gossip.flows.settings.applying import explained, merged

        try:
            options = merged(options, files)
            yield options
        except MisuseError as err:
            message = files.shown(str(err))
            err.args = (explained(message, options.settings) if options.settings else message,)
            raise


def _files(root: str, revision: str | None, typed: frozenset[str], stack: ExitStack) -> DiskFiles | CommitFiles | None:
    """Return the files of `root` if there is a settings file among them."""
    if revision is None and not os.path.lexists(os.path.join(root, SETTINGS_NAME)):
        return None
    from gossip.flows.settings.files import CommitFiles, DiskFiles

    if revision is None:
        return DiskFiles(root)
    from gossip.connectors.git.calling import calling
    from gossip.connectors.git.repository import Repository

    called = calling(os.environ)
    try:
        repository = Repository(called.location, root, around=called.around) if called else Repository(root, root)
        files = CommitFiles(root, repository, revision, stack)
    except (MisuseError, PermanentError) as err:
        if "settings_from" in typed:
            raise MisuseError(f"--settings-from {revision}: not a readable commit of this repository") from err
        return None  # the scan starts from the same revision, and reports what is wrong with it
    return files if files.has(SETTINGS_NAME) else None
