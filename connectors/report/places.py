"""Paths of findings: relative to the working folder for people, and to the repository root for other programs."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from gossip.connectors.git.detect import enclosing
from gossip.connectors.report.display import visible
from gossip.engine.findings import display_path

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from gossip.schemas.finding import Finding


def location(finding: Finding) -> str:
    """Return `path:line:column` as an editor opens it from the working folder. Archive members follow the path."""
    file = file_of(finding.target, finding.shown_path, finding.container_path)
    return f"{visible(file)}:{finding.line}:{finding.column}"


def file_of(target: str, path: str, members: Iterable[str]) -> str:
    """Return a file's path as seen from the folder where the scan started, with archive members joined by `!`."""
    file = target
    if path != target and not _is_one_file(target, path):
        file = f"{target.rstrip('/')}/{path}" if target else path
    return "!".join((file, *members))


def from_here(file: str) -> str:
    """Return a path below the working folder as a relative path, and any other path unchanged."""
    here = _working_folder(file) if os.path.isabs(file) else os.curdir
    return file.removeprefix(f"{here}/") if here else file


def _is_one_file(target: str, path: str) -> bool:
    """Whether the target is a single file or object, in which case the finding's path is its base name."""
    name = display_path(os.fsencode(os.path.basename(target)))
    return path in (name, os.path.basename(target)) and not os.path.isdir(target)


class Layout:
    """Maps findings to paths relative to the root of the repository that holds their target.

    Outside a repository, paths are relative to the working folder if the target is below it, else to the target. If a
    run's targets have several roots, paths start at a folder that holds them all, so that no two files share a path.
    """

    def __init__(self, targets: Collection[str]) -> None:
        real = {target: os.path.realpath(target) for target in targets if os.path.lexists(target)}
        top = _top({_root(path) for path in real.values()}) if real else ""
        self._paths = {target: os.path.relpath(path, top) for target, path in real.items()}
        """Path of each local target."""
        self._files = {target for target, path in real.items() if not os.path.isdir(path)}
        if len(targets) > 1:
            self._paths |= {target: target.partition("://")[2] or target for target in targets if target not in real}

    def folder(self, target: str) -> str:
        """The path of a target, with a slash at the end; empty for the root."""
        path = self._paths.get(target, os.curdir)
        return "" if path == os.curdir else f"{path.rstrip('/')}/"

    def path(self, finding: Finding) -> str:
        """Return the path of a finding's file. Unnamed input gets the name of its target, such as `-`."""
        if finding.target in self._files:
            return self._paths[finding.target]
        if finding.shown_path == finding.target:
            return finding.target
        return self.folder(finding.target) + finding.shown_path


def _root(path: str) -> str:
    """Return the folder that a resolved path is named from: its repository, the working folder, or its own folder."""
    found = enclosing(path)
    if found is not None:
        return found
    return _working_folder(path) or (path if os.path.isdir(path) else os.path.dirname(path))


def _top(roots: set[str]) -> str:
    """Return a folder that holds all the roots, preferring the working folder."""
    if len(roots) == 1:
        return next(iter(roots))
    common = os.path.commonpath(roots)
    return _working_folder(common) or common


def _working_folder(path: str) -> str:
    """Return the working folder if it still exists and contains the path, else an empty string."""
    try:
        here = os.path.realpath(os.curdir)
    except FileNotFoundError:
        return ""
    return here if os.path.commonpath((here, path)) == here else ""
