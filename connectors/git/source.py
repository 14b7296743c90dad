"""A Git repository as a target, in one of four modes.

history   every blob reachable from the refs once, and the files of the checkout that no commit holds (the default)
since     the blobs of commits that HEAD, or chosen refs, lead to, and a revision does not
staged    what the index adds to HEAD
checkout  the tracked files as they are on disk

The first two also cover the messages of their commits and tags. A hook waits for this module to load, so methods
that a staged scan never calls import what they need themselves.
"""

from __future__ import annotations

import os
from contextlib import suppress
from dataclasses import replace
from functools import cache, cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, cast

from blake3 import blake3

from gossip.connectors.git.history.graph import read_graph
from gossip.connectors.git.identity import kept_identity
from gossip.connectors.git.modes.changes import INDEX, CommittedChange, StagedChange
from gossip.connectors.git.modes.documents import open_object, open_pack, place_of
from gossip.connectors.git.modes.history import Plan, WholeHistory
from gossip.connectors.git.refs.selection import RefSelection
from gossip.connectors.git.repository import Checkout, Repository, Surroundings
from gossip.engine.findings import display_path
from gossip.schemas.errors import MissingRefError, MisuseError, PermanentError
from gossip.schemas.git_messages import MESSAGES, UNREACHABLE_MESSAGES, MessageBatch, is_message
from gossip.schemas.observer import UNOBSERVED, Observer
from gossip.schemas.protocols import BEFORE, Before, Opened
from gossip.schemas.selection import EVERYTHING, Selection
from gossip.schemas.summary import Loss
from gossip.schemas.units import BlobPlace, HistoryUnit, PlanReport, ScanUnit, Target, WalkResult, WalkUnit

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from gossip.connectors.git.history.walk import History, Introduced, Walker
    from gossip.connectors.git.modes.head import RepositoryHead
    from gossip.connectors.git.objects.store import ObjectStore
    from gossip.connectors.git.packs.plan import PackUnit
    from gossip.connectors.git.remote.links import Links
    from gossip.schemas.finding import Finding
    from gossip.schemas.forks import ScannedBlobs


class _OwnedRepository(Repository):
    """A repository that knows the stores that were opened for it, including the one for its checkout."""

    stores: tuple[ObjectStore, ...] = ()

    def store(self, *, verify: bool = False) -> ObjectStore:
        self.stores += (super().store(verify=verify),)
        return self.stores[-1]


class GitSource:
    """The source for one repository. The target option `mode` selects one of the modes described above."""

    connector = "gitlocal"

    def __init__(self, target: Target) -> None:
        self._target = target
        self._mode = target.option("mode", "history")
        self._selection = RefSelection.of(target)
        around = Surroundings.of(target)
        self._repository = _OwnedRepository(target.location, target.name, self._selection, around)
        if self._mode in ("staged", "checkout") and self._repository.workdir is None and not around.index_file:
            raise MisuseError(f"{target.name}: a bare repository has no checkout; scan its history")
        self._store = cache(partial(self._repository.store, verify=target.option("verify") == "yes"))
        self._history = WholeHistory(target, self._repository, self._store)
        self._change: StagedChange | CommittedChange | None = None
        if self._mode == "staged":
            self._change = StagedChange(self._repository, self._store())
        elif self._mode == "since":
            every_ref = bool(target.option("all_refs") or self._selection.pulls) or not self._selection.everything
            self._change = CommittedChange(self._repository, self._store(), target.option("since"), every_ref=every_ref)
        try:
            self._repository.check_selection()
        except MisuseError as err:
            self.close()
            raise MissingRefError(str(err)) from err
        self._observer = UNOBSERVED
        self._files = EVERYTHING

    def select(self, selection: Selection) -> None:
        """Plan no blob or file that has only excluded paths, and place no blob at an excluded path."""
        self._files = selection

    def observe(self, observer: Observer) -> None:
        """Report the inflation of blobs to `observer`."""
        self._observer = observer

    def drop_caches(self) -> None:
        """Release the memory of what was read, but keep the view of the refs and packs."""
        vars(self).pop("_walker", None)
        for store in self._repository.stores:
            store.drop_caches()

    def close(self) -> None:
        """Release the packs and all memory. The source must not be used afterwards."""
        vars(self).pop("_walker", None)
        for store in self._repository.stores:
            store.close()
        vars(self._repository).clear()  # it is in a reference cycle with its checkout, which holds the whole index

    @cached_property
    def _walker(self) -> Walker:
        from gossip.connectors.git.history.walk import Walker

        return Walker(self._store(), self._files)

    @property
    def instance(self) -> bytes:
        """The repository's identity, the same in every clone of it."""
        return kept_identity(self._target, self._repository.identity())

    @property
    def host_kind(self) -> str:
        """The kind of the host of `origin`, such as `gitlab`, or an empty string."""
        return self._links.kind if self._links else ""

    def web_link(self, finding: Finding) -> str:
        """The URL of a finding's line at the host of `origin`, or an empty string."""
        return self._links.of(finding) if self._links else ""

    @cached_property
    def _links(self) -> Links | None:
        from gossip.connectors.git.remote.links import links_for

        return links_for(self._target, self._repository.git.setting("remote.origin.url") or "")

    def plan(self) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """Content, and the history that places it."""
        return self._plan(frozenset(), incremental=False)

    def _plan(self, covered: frozenset[str], *, incremental: bool) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        workdir = self._repository.workdir or b""
        plan = Plan(self._target.index, self._store(), workdir, incremental=incremental, selection=self._files)
        shallow = False
        if self._mode == "history":
            yield from self._history.units(plan, covered)
            shallow = bool(self._repository.shallow())
        elif self._change is not None:
            yield from plan.blobs(self._change.blobs(plan.paths))
            plan.losses += self._change.losses
            if isinstance(self._change, CommittedChange):
                yield from plan.messages(self._with_messages(self._change))
                shallow = self._change.cut_off
        else:
            paths, plan.losses = self._tracked()
            yield from plan.files(paths)
        yield plan.report(shallow=shallow, logins=() if self._mode == "staged" else self._logins())

    def _logins(self) -> Iterator[str]:
        """The config files that hold a login. Those inside the target are named as seen from the working folder."""
        from gossip.connectors.git.logins import files_with_logins

        root = os.path.join(os.path.realpath(self._target.location), "")
        name = self._target.name if os.path.realpath(self._target.name) == os.path.dirname(root) else root
        for path in files_with_logins(os.path.realpath(self._repository.common)):
            yield display_path(os.fsencode(os.path.normpath(os.path.join(name, path.removeprefix(root)))))

    def _with_messages(self, change: CommittedChange) -> list[bytes]:
        """The commits of a range, and the annotated tags that lead to them."""
        from gossip.connectors.git.modes.messages import tags_of

        commits = change.graph.commits
        tips = (name for name, ref in self._repository.tips() if commits and ref.startswith("refs/tags/"))
        return [*commits, *dict.fromkeys(tags_of(self._store(), tips, commits))]

    def before(self) -> Before:
        """The state before the change that this source scans."""
        assert self._change is not None, "asked of changes alone"
        return self._change.before(self._files)

    @property
    def reach(self) -> str:
        """A digest of everything that decides which blobs are reachable; empty in modes where all are."""
        return self._history.reach if self._mode == "history" else ""

    def fingerprint(self) -> bytes:
        """A digest of the refs, the shallow commits, and the names, sizes and times of uncommitted files."""
        from gossip.connectors.disk.reading import weak_version

        files = self._history.checkout.paths if self._mode == "history" else self._tracked()[0]
        files = [path for path in files if not self._files.excludes(path)]
        root = self._repository.workdir or b""
        return blake3(
            b"".join((self.reach.encode(), *(weak_version(os.path.join(root, x), x) for x in files)))
        ).digest()

    def plan_beyond(self, covered: frozenset[str]) -> Iterator[ScanUnit | HistoryUnit | PlanReport]:
        """Like `plan`, without what is reachable from the `covered` tips.

        A shallow clone reports no tips as reached, because the missing parents may be fetched later.
        """
        plan = self._plan(covered, incremental=True)
        if self._mode != "history":
            yield from plan
            return
        tips = {name.hex() for name, _ in self._repository.tips()}
        reached = () if self._repository.shallow() else tuple(sorted(tips - covered))
        for item in plan:
            yield replace(item, reached=reached, reach=self.reach) if isinstance(item, PlanReport) else item

    def count_commits(self) -> int:
        """Return the number of commits that the refs lead to."""
        return len(read_graph(self._store(), self._repository.tips(), self._repository.shallow()).commits)

    def fresh(self) -> GitSource:
        """This same source, since a plan leaves no state in it."""
        return self

    def prepare(self, *, alone: bool = True) -> int:
        """Open the packs and read the refs, so that processes forked later share one view. Returns the pack count.

        `alone` means that all processes will work on this repository, so its pack headers are read now too. Otherwise
        one process reads them later while the others do other work.
        """
        self._repository.tips()
        if alone and self._mode == "history":
            self._store().packs.prepare()
        return len(self._store().packs.files)

    def outdated(self, covered: frozenset[str], missing: Iterable[str]) -> bool:
        """Whether the covered commits must be walked again to update the list of missing objects."""
        return self._history.outdated(covered, missing)

    def head(self) -> RepositoryHead:
        """HEAD's files and those of the checkout."""
        from gossip.connectors.git.modes.head import RepositoryHead

        def checkout() -> Checkout:
            return self._history.checkout if self._mode == "history" else Checkout([], [])

        reopen = None if self._mode == "checkout" else self.reopen
        return RepositoryHead(self._repository, self._store(), self._files, checkout, reopen)

    def content_key(self, unit: ScanUnit) -> bytes:
        """The ids of the unit's objects, or the names, sizes and times of its checkout files."""
        from gossip.connectors.disk.reading import weak_version

        if unit.kind == "pack":
            part = cast("PackUnit", unit.payload)
            file = self._store().packs.at(Path(part.pack))
            assert file is not None, "planned by this source"
            names = file.index
            wanted = zip(part.entries, part.wanted, strict=True)
            return b"".join(sorted(names.name(entry) for entry, yes in wanted if yes))
        if unit.kind in ("objects", MESSAGES, UNREACHABLE_MESSAGES):
            assert isinstance(unit.payload, bytes)
            return unit.payload
        assert isinstance(unit.payload, tuple)
        if unit.kind == "blobs":
            return b"\0\0".join(b"\0".join(blob) for blob in unit.payload)
        root = self._repository.workdir or b""
        return b"\0\0".join(weak_version(os.path.join(root, path), path) for path in unit.payload)

    def scanned_blobs(self, scope: str) -> ScannedBlobs:
        """The blobs in which the repository's family of forks has found nothing under the policy `scope`."""
        from gossip.connectors.git.forks.family import Family
        from gossip.connectors.git.forks.scanned import FamilyBlobs
        from gossip.schemas.forks import ancestry_of

        return FamilyBlobs(Family(self._target.location, ancestry_of(self._target)), self._store(), scope)

    def _tracked(self) -> tuple[list[bytes], list[Loss]]:
        """The paths of the index, or its loss."""
        try:
            return self._repository.tracked(), []
        except PermanentError as err:
            return [], [Loss("unreadable", INDEX, str(err))]

    def open(self, unit: ScanUnit) -> Iterator[Opened]:
        """The documents of a unit. A unit of messages has none; see `messages`."""
        if unit.kind == "pack":
            yield from open_pack(self._store(), cast("PackUnit", unit.payload), self._observer)
        elif unit.kind == "objects":
            assert isinstance(unit.payload, bytes)
            size = self._store().form.size
            for start in range(0, len(unit.payload), size):
                yield from open_object(self._store(), unit.payload[start : start + size], None, b"")
        elif unit.kind in ("blobs", BEFORE):
            assert isinstance(unit.payload, tuple)
            for blob, path, commit in unit.payload:
                yield from open_object(self._store(), blob, path, commit)
        elif unit.kind == "files":
            from gossip.connectors.disk.reading import open_file
            from gossip.connectors.disk.units import read_ahead

            assert isinstance(unit.payload, tuple)
            for full, path in read_ahead(self._repository.workdir or b"", unit.payload):
                yield from open_file(full, path)

    def messages(self, unit: ScanUnit) -> Iterator[MessageBatch | Loss]:
        """The texts of a unit of commits and tags."""
        from gossip.connectors.git.modes.messages import read_messages

        return read_messages(self._store(), unit)

    def reopen(self, path: bytes, object_id: str) -> Iterator[Opened]:
        """A blob or a text of a commit or tag; without an id, the file of the checkout."""
        from gossip.connectors.disk.reading import open_file
        from gossip.connectors.git.modes.messages import reopen_message

        if object_id and is_message(os.fsdecode(path)):
            yield from reopen_message(self._store(), bytes.fromhex(object_id), path)
        if object_id:
            yield from open_object(self._store(), bytes.fromhex(object_id), None, b"")
        elif self._repository.workdir is not None:
            yield from open_file(os.path.join(self._repository.workdir, path), path)

    def ahead(self, history: HistoryUnit) -> HistoryUnit:
        """The history unit with the files that its commits introduce already worked out."""
        from gossip.connectors.git.history.walk import introduce

        return replace(history, payload=introduce(self._walker, cast("History", history.payload)))

    def walk(self, unit: WalkUnit, path_wanted: Callable[[bytes], bool] | None) -> WalkResult:
        """The places of a history unit's wanted blobs, and the objects that are missing there."""
        from gossip.connectors.git.history.walk import walk_commits

        history = cast("History | Introduced", unit.history.payload)
        place = partial(place_of, self._store())
        return walk_commits(self._walker, self._target.index, history, unit.wanted, place, path_wanted)

    def places_beyond(self, wanted: frozenset[bytes]) -> list[BlobPlace]:
        """Places of blobs that no ref leads to, in commits to which none leads either; else without a path."""
        from gossip.connectors.git.modes.unreachable import has_borrowed, places_beyond

        if not self._selection.everything:
            return []  # the user selected refs, so nothing else is of interest
        own = wanted if has_borrowed(self._store()) else frozenset(filter(self._store().own, wanted))
        if self._repository.workdir is not None:
            with suppress(PermanentError):  # an index that cannot be read is a loss already
                # Staged blobs were scanned as files on disk, or are placed by the last history unit.
                own -= {blob for _, blob in self._repository.staged(set())}
        if not own:
            return []
        reachable = read_graph(self._store(), self._repository.tips(), self._repository.shallow())
        return places_beyond(self._walker, self._store(), reachable, own)
