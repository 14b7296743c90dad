"""Installs and removes Gossip's hooks in Git's hooks folder, preserving other hooks."""

from __future__ import annotations

import os
import secrets
import shlex
from pathlib import Path
from typing import TYPE_CHECKING, Any

from gossip.connectors.git.calling import meant
from gossip.connectors.git.repository import Repository
from gossip.connectors.report.display import visible
from gossip.flows.hooks.script import CHAINED, FRAMEWORK, MARK, chaining, options_in, script, script_options, stub
from gossip.schemas.errors import MisuseError

if TYPE_CHECKING:
    from collections.abc import Mapping

ASIDE = ".replaced-by-gossip"
"""Suffix of an earlier hook that is kept but not run."""
_LEGACY = ".legacy"
"""Suffix that the pre-commit framework gives to an existing hook, which it then runs first."""
_HOOK_MANAGERS = (
    (b"call_lefthook", "lefthook", "lefthook.yml"),
    (b"SKIP_SIMPLE_GIT_HOOKS", "simple-git-hooks", "its settings in package.json"),
)
"""Hook managers that overwrite hooks: a marker in their scripts, their name, and where they are configured."""


class Installer:
    """Installs and removes the hooks of one repository."""

    def __init__(self, location: str) -> None:
        """Find the repository that is or contains `location`. Raises MisuseError if there is none."""
        found = meant(location, os.environ)
        if found is None:
            raise MisuseError(f"{location}: not a Git repository and in none")
        repository = Repository(found.location, found.shown(location))
        named, self._shared = repository.git.hooks_path()
        self.root = found.root
        self._common = str(repository.common.resolve())
        # git-config(1): a relative core.hooksPath is relative to the folder in which hooks run.
        folder = Path(found.root, os.path.expanduser(named)) if named else repository.common.absolute() / "hooks"
        self._husky = folder if folder.name == "_" else None
        """The folder that husky 9 regenerates on `npm install`. Its hooks run the user's, one folder above."""
        self.folder = folder if self._husky is None else folder.parent
        self._husky_pending = not named and os.path.isdir(os.path.join(found.root, ".husky"))
        if os.path.lexists(folder) and not folder.is_dir():
            raise MisuseError(
                f"{visible(str(folder))}: core.hooksPath names it, and it is no folder: Git runs no hooks"
            )

    def options(self, kind: str, values: Mapping[str, Any], typed: frozenset[str] = frozenset()) -> list[str]:
        """Return the options to write into a hook. githooks(5): pre-receive runs in the Git directory."""
        return script_options(values, self._common if kind == "pre-receive" else self.root, typed)

    def ensure(self, kind: str) -> list[str]:
        """Install the hook unless it is installed, perhaps with options. Raises MisuseError like `install`."""
        path = self._path(kind)
        # A new clone has the hook in .husky, but not yet the generated file that runs it.
        if is_ours(path) and (self._husky is None or os.path.lexists(self._husky / kind)):
            return [f"kept {visible(str(path))}, which is installed already"]
        options = shlex.split(options_in(os.fsdecode(_beginning(path))))
        return self.install(kind, options, append=False, force=False)

    def install(self, kind: str, options: list[str], *, append: bool, force: bool) -> list[str]:
        """Write the hook and return messages on what was done. Raises MisuseError if another hook is in the way."""
        if self._shared and not force:
            raise MisuseError(
                f"{visible(str(self.folder))}: core.hooksPath of your own settings names it, and all your repositories "
                "share it; pass --force to install there, or set core.hooksPath in the repository"
            )
        path = self._path(kind)
        known, messages = os.path.lexists(path), list[str]()
        if known and not is_ours(path):
            messages = self._move_aside(path, kind, append=append, force=force)
        if self._husky is not None:
            _restore(self._husky / kind)  # earlier versions installed the hook here
            if not os.path.lexists(self._husky / kind):
                _write(self._husky / kind, stub(kind))
                (self._husky / ".gitignore").write_text("*")
        chain = chaining(path.with_name(kind + CHAINED), husky=self._husky is not None)
        text = script(kind, options, chain, husky=self._husky is not None)
        had = options_in(os.fsdecode(_beginning(path)))
        _write(path, text)
        verb = "renewed" if known and not messages else "installed"
        lost = f"; its options were {visible(had)}" if had and had != options_in(text) else ""
        messages.append(f"{verb} {visible(str(path))}{lost}")
        if self._husky_pending:
            messages.append("husky takes the hooks over when it is set up, as by npm install: run this again then")
        return messages

    def _move_aside(self, path: Path, kind: str, *, append: bool, force: bool) -> list[str]:
        """Rename another tool's hook as `append` or `force` requests, and return the messages for the user."""
        text = _beginning(path)
        hints = [
            f"{name} regenerates its hooks, and drops others: let it run `gossip hook {kind}`, by {where}"
            for mark, name, where in _HOOK_MANAGERS
            if mark in text
        ]
        if not append and not force:
            why = "there is a hook already; --append runs it before Gossip's, --force puts it aside"
            raise MisuseError("; ".join((f"{visible(str(path))}: {why}", *hints)))
        aside = path.with_name(kind + (CHAINED if append else ASIDE))
        if os.path.lexists(aside):
            raise MisuseError(f"{visible(str(aside))}: is in the way; move it elsewhere first")
        path.rename(aside)
        what = "runs first, from" if append else "is kept, and not run, in"
        return [f"the hook that was there {what} {visible(str(aside))}", *hints]

    def remove(self, kind: str) -> list[str]:
        """Remove the hook and return messages on what was done. Raises MisuseError if it is not Gossip's."""
        path = self._path(kind)
        if self._husky is not None and not is_ours(path) and is_ours(self._husky / kind):
            path = self._husky / kind
        if not os.path.lexists(path):
            return [f"there is no {visible(str(path))}"]
        if not is_ours(path):
            raise MisuseError(f"{visible(str(path))}: not made by Gossip; it stays")
        return _restore(path)

    def _path(self, kind: str) -> Path:
        """Return the path of Gossip's hook, which the pre-commit framework may have renamed."""
        path = self.folder / kind
        moved = path.with_name(kind + _LEGACY)
        return moved if is_ours(moved) and not is_ours(path) else path


def is_ours(path: Path) -> bool:
    """Return whether the hook at `path` was written by Gossip."""
    return MARK.encode() in _beginning(path)


def _beginning(path: Path) -> bytes:
    try:
        with path.open("rb") as file:
            return file.read(4096)
    except OSError:
        return b""


def _restore(path: Path) -> list[str]:
    """Remove Gossip's hook and restore the previous one. Returns messages on what was done."""
    if not is_ours(path):
        return []
    path.unlink()
    messages = [f"removed {visible(str(path))}"]
    for suffix in (CHAINED, ASIDE):
        before = path.with_name(path.name.removesuffix(_LEGACY) + suffix)
        if path.name.endswith(_LEGACY) and FRAMEWORK.encode() in _beginning(before):
            before.unlink()  # pre-commit has since written a new hook
        elif os.path.lexists(before) and not os.path.lexists(path):
            before.rename(path)
            messages.append(f"put back what was there before, from {visible(str(before))}")
    return messages


def _write(path: Path, text: str) -> None:
    """Write a hook atomically."""
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_name(f".{path.name}-{secrets.token_hex(8)}")
    temporary.write_text(text, encoding="utf-8", errors="surrogateescape")
    temporary.chmod(0o755)
    temporary.replace(path)
