"""Hooks in the folder that Git looks in, beside those of others."""

from __future__ import annotations

import os
import secrets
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
"""Suffix of a hook that was there before, and is only kept."""
_LEGACY = ".legacy"
"""Suffix under which pre-commit keeps the hook that it found, and runs it first."""
_MAKERS = (
    (b"call_lefthook", "lefthook", "lefthook.yml"),
    (b"SKIP_SIMPLE_GIT_HOOKS", "simple-git-hooks", "its settings in package.json"),
)
"""What is in the hooks of programs that write them anew, whatever is there; and where people tell them what to run."""


class Installer:
    """Puts hooks into one repository."""

    def __init__(self, location: str) -> None:
        """`location` is or lies in the repository. Raises MisuseError where there is none."""
        found = meant(location, os.environ)
        if found is None:
            raise MisuseError(f"{location}: not a Git repository and in none")
        repository = Repository(found.location, found.shown(location))
        named, self._shared = repository.git.hooks_path()
        self._root = found.root
        self._common = str(repository.common.resolve())
        # git-config(1): a relative core.hooksPath is so to where hooks are run.
        folder = Path(found.root, os.path.expanduser(named)) if named else repository.common.absolute() / "hooks"
        self._husky = folder if folder.name == "_" else None
        """What husky 9 makes anew with every `npm install`: hooks that run those that people write, a folder above."""
        self.folder = folder if self._husky is None else folder.parent
        self._waiting = not named and os.path.isdir(os.path.join(found.root, ".husky"))
        if os.path.lexists(folder) and not folder.is_dir():
            raise MisuseError(
                f"{visible(str(folder))}: core.hooksPath names it, and it is no folder: Git runs no hooks"
            )

    def options(self, kind: str, values: Mapping[str, Any]) -> list[str]:
        """The options that are written into a hook. githooks(5): those of a push are run in the repository's folder."""
        return script_options(values, self._common if kind == "pre-receive" else self._root)

    def install(self, kind: str, options: list[str], *, append: bool, force: bool) -> list[str]:
        """Write the hook; returns what was done, a line each. Raises MisuseError where another hook is in the way."""
        if self._shared and not force:
            raise MisuseError(
                f"{visible(str(self.folder))}: core.hooksPath of your own settings names it, and all your repositories "
                "share it; pass --force to install there, or set core.hooksPath in the repository"
            )
        path = self._path(kind)
        known, said = os.path.lexists(path), list[str]()
        if known and not is_ours(path):
            said = self._make_room(path, kind, append=append, force=force)
        if self._husky is not None:
            _put_back(self._husky / kind)  # where a hook of ours was, until we knew better
            if not os.path.lexists(self._husky / kind):
                _write(self._husky / kind, stub(kind))
                (self._husky / ".gitignore").write_text("*")
        chain = chaining(path.with_name(kind + CHAINED), husky=self._husky is not None)
        text = script(kind, options, chain, husky=self._husky is not None)
        had = options_in(os.fsdecode(_beginning(path)))
        _write(path, text)
        verb = "renewed" if known and not said else "installed"
        lost = f"; its options were {visible(had)}" if had and had != options_in(text) else ""
        said.append(f"{verb} {visible(str(path))}{lost}")
        if self._waiting:
            said.append("husky takes the hooks over when it is set up, as by npm install: run this again then")
        return said

    def _make_room(self, path: Path, kind: str, *, append: bool, force: bool) -> list[str]:
        """Put somebody else's hook out of the way, as asked; returns what is to be said of it."""
        text = _beginning(path)
        hints = [
            f"{name} makes its hooks anew, and drops others: let it run `gossip hook {kind}`, by {where}"
            for mark, name, where in _MAKERS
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
        """Take the hook away; returns what was done. Raises MisuseError where the hook is somebody else's."""
        path = self._path(kind)
        if self._husky is not None and not is_ours(path) and is_ours(self._husky / kind):
            path = self._husky / kind
        if not os.path.lexists(path):
            return [f"there is no {visible(str(path))}"]
        if not is_ours(path):
            raise MisuseError(f"{visible(str(path))}: not made by Gossip; it stays")
        return _put_back(path)

    def _path(self, kind: str) -> Path:
        """Where the hook is or will be: pre-commit moves those that it finds."""
        path = self.folder / kind
        moved = path.with_name(kind + _LEGACY)
        return moved if is_ours(moved) and not is_ours(path) else path


def is_ours(path: Path) -> bool:
    """Whether a hook was made by Gossip."""
    return MARK.encode() in _beginning(path)


def _beginning(path: Path) -> bytes:
    try:
        with path.open("rb") as file:
            return file.read(4096)
    except OSError:
        return b""


def _put_back(path: Path) -> list[str]:
    """Take a hook of ours away, and put back what was there before it; returns what was done."""
    if not is_ours(path):
        return []
    path.unlink()
    said = [f"removed {visible(str(path))}"]
    for suffix in (CHAINED, ASIDE):
        before = path.with_name(path.name.removesuffix(_LEGACY) + suffix)
        if path.name.endswith(_LEGACY) and FRAMEWORK.encode() in _beginning(before):
            before.unlink()  # it has made its hook anew since
        elif os.path.lexists(before) and not os.path.lexists(path):
            before.rename(path)
            said.append(f"put back what was there before, from {visible(str(before))}")
    return said


def _write(path: Path, text: str) -> None:
    """Put a hook in its place, whole or not at all."""
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_name(f".{path.name}-{secrets.token_hex(8)}")
    temporary.write_text(text, encoding="utf-8", errors="surrogateescape")
    temporary.chmod(0o755)
    temporary.replace(path)
