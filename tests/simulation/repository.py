"""A repository that is pushed to, rewritten and repacked while it is scanned. Real Git objects, in memory."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import TYPE_CHECKING

import pygit2
from pygit2.enums import SortMode

from gossip.connectors.git.source import GitSource
from gossip.operators.content import scan_unit
from gossip.operators.history import Collector, resolve, walk_batch
from gossip.schemas.units import ScanUnit, Target
from tests.support.repo_base import RepoWriter

if TYPE_CHECKING:
    from collections.abc import Callable

    from gossip.operators.worker import Tools
    from gossip.schemas.protocols import Source

MAIN, SIDE = "refs/heads/main", "refs/heads/side"
WAYS = ("main", "side", "force", "drop", "gc")
"""A commit to either branch, one that replaces the last two of `main`, a branch that is deleted, and `git gc`."""


class Forge:
    """A bare repository in a folder that does not exist yet."""

    def __init__(self, folder: str, number: int) -> None:
        self._path = Path(folder) / f"r{number}.git"
        self._writer = RepoWriter.create(self._path, bare=True)
        # Its identity: the folder has another name in every run.
        self._writer.repo.config["remote.origin.url"] = f"https://git.example.org/r{number}.git"
        self._files: dict[str, dict[bytes, bytes]] = {MAIN: {}, SIDE: {}}
        self.target = Target("git", str(self._path), f"r{number}", (("interval", "1"), ("mode", "history")), number)
        self._source: GitSource | None = None
        """As it was opened last, if nothing has changed since: a watch looks often."""

    def put(self, key: str, data: bytes | None, way: str = "main") -> None:
        """Change a file, in one of WAYS."""
        self._source = None
        refs = self._writer.repo.references
        if way == "gc":
            self._tidy()
        elif way == "drop":
            if SIDE in refs:
                refs.delete(SIDE)
            self._files[SIDE] = {}
        else:
            ref = SIDE if way == "side" else MAIN
            files = self._files[ref]
            files.pop(key.encode(), None)
            if data is not None:
                files[key.encode()] = data
            parents = (str(refs[ref].target),) if ref in refs else ()
            for _ in range(2 if way == "force" else 0):
                parents = tuple(str(p) for name in parents for p in self._writer.repo[name].parent_ids[:1])
            self._writer.commit(files, parents, ref=ref)

    def _tidy(self) -> None:
        """Put all reachable objects into one pack, and remove the others."""
        repo, objects = self._writer.repo, self._path / "objects"
        tips = [repo.references[name].target for name in repo.references]
        old = set((objects / "pack").iterdir())
        if tips:
            walk = repo.walk(tips[0], SortMode.NONE)
            for tip in tips[1:]:
                walk.push(tip)
            commits = [commit.id for commit in walk]

            def add(builder: pygit2.PackBuilder) -> None:
                for name in commits:
                    builder.add_recur(name)

            repo.pack(pack_delegate=add, n_threads=1)
        new = set((objects / "pack").iterdir()) - old
        for path in old if new else []:
            path.unlink()
        for folder in objects.iterdir():
            if len(folder.name) == 2:
                shutil.rmtree(folder)
        self._writer = self._writer.reopen()

    def opened(self) -> Callable[[], Source]:
        """Its source for each process of an execution, which opened it before it forked."""
        if self._source is None:
            self._source = GitSource(self.target)
            self._source.prepare()
            self._source.close = lambda: None  # all executions share it
        return self._source.fresh

    def there(self, tools: Tools) -> set[str]:
        """Ids of what refs lead to, found without a plan that remembers, a lake or a dataflow."""
        collector = Collector()
        for item in tools.source(self.target.index).plan():
            collector.add(scan_unit(tools, item) if isinstance(item, ScanUnit) else item)
        gathered, batches = collector.gathered()
        found = resolve(tools, gathered, [walk_batch(tools, batch) for batch in batches])
        return {finding.occurrence_id for part in found for finding in part.findings if not finding.unreachable}

    def at_head(self, path: str, blob: str) -> bool:
        """Whether HEAD has a blob; at a path, if one is given."""
        files = self._files[MAIN]
        there = [files.get(path.encode())] if path else files.values()
        return any(data is not None and str(pygit2.hash(data)) == blob for data in there)
