"""Finds the branch that still has a secret which HEAD lacks, or else the commit that removed its last place.

If a commit lacks a secret, another one has it only in the files in which they differ. So branches are compared with
HEAD, and then commits with their parents, newest first and for all secrets at once, until each is found.
"""

from __future__ import annotations

from collections import defaultdict
from contextlib import suppress
from datetime import UTC, datetime
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from gossip.connectors.git.history.graph import Graph, commits_at, read_graph
from gossip.connectors.git.history.secret_files import TooManyFilesError
from gossip.connectors.git.refs.selection import is_branch
from gossip.schemas.errors import PermanentError
from gossip.schemas.protocols import Removal

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping

    from gossip.connectors.git.history.secret_files import SecretFiles
    from gossip.connectors.git.objects.store import ObjectStore
    from gossip.schemas.removals import GoneSecret

WALKS_MAX = 8
"""Most walks of one search. Another is needed when a value turns out to have stayed in a file that no rule matches."""
SEARCHED_BLOBS_MAX = 2000
"""After this many blobs, a value is looked for only in the files that its removing commit changed."""
_COMMITS_PER_RELEASE = 512


class Tips(NamedTuple):
    """The ends of a repository's history."""

    head: bytes | None
    refs: list[tuple[bytes, str]]
    shallow: frozenset[bytes]


class _Merge(NamedTuple):
    """A merge that lacks a secret, and one of its parents that has it, while another does not."""

    name: bytes
    parent: bytes


class RemovalSearch:
    """One search in a repository, for secrets that are not in HEAD."""

    def __init__(self, store: ObjectStore, tips: Tips, files: SecretFiles) -> None:
        self._store, self._files, self._shallow = store, files, tips.shallow
        head = [(tips.head, "HEAD")] if tips.head else []
        self._commits = read_graph(store, head + tips.refs, tips.shallow).commits
        self._head = tuple(self._tree(name) for name, _ in head)
        self._branches = [(name, ref) for name, ref in head + tips.refs if is_branch(ref) and name in self._commits]

    def removals(self, secrets: Mapping[str, GoneSecret], searched_tips: Collection[str]) -> dict[str, Removal]:
        """Return what became of each secret. See `RemovalHistory`."""
        found: dict[str, Removal] = {}
        try:
            found.update(self._at_tips(self._branches, set(secrets)))
            stored = {secret: gone.stored for secret, gone in secrets.items() if gone.stored and secret not in found}
            found.update(self._still_true(stored, searched_tips))
            for secret, removal in self._search(secrets.keys() - found.keys()):
                found[secret] = removal  # noqa: PERF403 - the results before an error are kept
        except TooManyFilesError:
            return {secret: found.get(secret) or gone.stored or Removal() for secret, gone in secrets.items()}
        except PermanentError:  # the scan reports the damage as a loss
            pass
        return found

    def _at_tips(self, tips: list[tuple[bytes, str]], secrets: set[str]) -> dict[str, Removal]:
        """The secrets that some tips have, each with the first such ref."""
        found: dict[str, Removal] = {}
        trees = [self._tree(name) for name, _ in tips]
        for (_, ref), files in zip(tips, self._files.each_beyond(trees, self._head), strict=True):
            for secret in self._files.secrets_in(files) & secrets:
                found.setdefault(secret, Removal(branch=ref))
        return found

    def _still_true(self, stored: Mapping[str, Removal], searched_tips: Collection[str]) -> dict[str, Removal]:
        """The stored removals that no new commit can have changed. A revert makes no new occurrence to show that."""
        if not (stored and searched_tips):
            return {}
        tips = set(map(bytes.fromhex, searched_tips))
        old = self._ancestors((*tips, *commits_at(self._store, tips - self._commits.keys())))
        touched: set[str] = set()
        for name in self._commits.keys() - old:
            touched.update(*self._dropped(name))
        return {secret: removal for secret, removal in stored.items() if not removal.branch and secret not in touched}

    def _search(self, pending: set[str]) -> Iterator[tuple[str, Removal]]:
        for _ in range(WALKS_MAX):
            stayed: set[str] = set()
            for name, secrets in self._candidates(pending):
                stayed |= self._values_left(name, secrets)
                removal = Removal(name.hex(), _date(self._commits[name].time))
                yield from ((secret, removal) for secret in secrets - stayed)
            yield from ((secret, Removal()) for secret in pending)
            if not stayed:
                return
            on_branches = self._at_tips(self._branches, stayed)
            yield from on_branches.items()
            pending = stayed - on_branches.keys()
        yield from ((secret, Removal()) for secret in pending)

    def _candidates(self, pending: set[str]) -> Iterator[tuple[bytes, set[str]]]:
        """Yield commits with the secrets whose last known files they dropped, and take these out of `pending`.

        The commits that only tags and pull requests lead to come last, since their changes may never have been merged.
        """
        if not pending:
            return
        branches = {name for name, _ in self._branches}
        merged = self._ancestors(branches)
        yield from self._walk([name for name in self._ranks if name in merged], branches, pending)
        if pending and (others := [name for name in self._ranks if name not in merged]):
            tips = set(others).difference(parent for name in others for parent in self._commits[name].parents)
            never_removed = self._at_tips([(name, "") for name in sorted(tips)], pending)
            pending.difference_update(never_removed)
            yield from self._walk(others, tips, pending)
            pending.update(never_removed)

    def _walk(self, commits: list[bytes], tips: set[bytes], pending: set[str]) -> Iterator[tuple[bytes, set[str]]]:
        """Like `_candidates`, for some commits, newest first. Their `tips` must lack all pending secrets."""
        merges: defaultdict[str, list[_Merge]] = defaultdict(list)
        # For each commit that the walk has reached, the pending secrets that it may have.
        held: dict[bytes, set[str]] = {name: set() for name in tips}
        for number, name in enumerate(commits, 1):
            if not pending:
                return
            if number % _COMMITS_PER_RELEASE == 0:
                self._store.release_pages()
            own = held.pop(name) & pending
            dropped = [(secrets & pending) - own for secrets in self._dropped(name)]
            removed = set.intersection(*dropped) if dropped else set()
            for parent, secrets in zip(self._commits[name].parents, dropped, strict=True):
                held[parent] = held[parent] & (own | secrets) if parent in held else own | secrets
                for secret in secrets - removed:
                    merges[secret].append(_Merge(name, parent))
            if removed:
                pending -= removed
                yield from _grouped(self._removers(name, {secret: merges.pop(secret, []) for secret in removed}))
        if not self._shallow:  # or else the commit whose removal was merged may be cut off
            pending.difference_update(merges)
            yield from _grouped({secret: own[-1].name for secret, own in merges.items()})

    def _removers(self, name: bytes, merges: Mapping[str, list[_Merge]]) -> dict[str, bytes]:
        """For each secret that a commit removed: that commit, or a later merge that removed the secret again.

        A merge only passes the removal on, unless its parent with the secret descends from the commit.
        """
        rank, descendants = self._ranks[name], {name}
        newest = min((self._ranks[merge.parent] for own in merges.values() for merge in own), default=rank)
        for later in reversed(self._newest_first[newest:rank]):
            if not descendants.isdisjoint(self._commits[later].parents):
                descendants.add(later)
        return {
            secret: next((merge.name for merge in reversed(own) if merge.parent in descendants), name)
            for secret, own in merges.items()
        }

    def _values_left(self, name: bytes, secrets: set[str]) -> set[str]:
        """Those of some secrets whose values a commit still has, where no rule matches them."""
        commit, files = self._commits[name], self._files
        left = files.follow(files.beyond(commit.tree, (self._tree(commit.parents[0]), *self._head)), secrets)
        if (room := SEARCHED_BLOBS_MAX - len(files.searched)) > 0:
            others = files.beyond(commit.tree, self._head)
            if sum(blob not in files.searched for blob, _ in others) <= room:
                left |= files.follow(others, secrets)
        return left

    def _dropped(self, name: bytes) -> list[set[str]]:
        """For each parent of a commit, the secrets in the files that the commit changed or deleted."""
        commit, files = self._commits[name], self._files
        return [files.secrets_in(files.beyond(self._tree(parent), (commit.tree,))) for parent in commit.parents]

    def _tree(self, name: bytes) -> bytes:
        if name not in self._commits:
            raise PermanentError(f"commit {name.hex()} cannot be read")
        return self._commits[name].tree

    def _ancestors(self, tips: Iterable[bytes]) -> set[bytes]:
        found, waiting = set[bytes](), list(tips)
        while waiting:
            name = waiting.pop()
            if name not in found and name in self._commits:
                found.add(name)
                waiting += self._commits[name].parents
        return found

    @cached_property
    def _newest_first(self) -> list[bytes]:
        """All commits, each before its parents whatever their dates say."""
        return [name for name, _ in Graph(self._commits).ordered()][::-1]

    @cached_property
    def _ranks(self) -> dict[bytes, int]:
        return {name: rank for rank, name in enumerate(self._newest_first)}


def _grouped(commits: Mapping[str, bytes]) -> list[tuple[bytes, set[str]]]:
    secrets: defaultdict[bytes, set[str]] = defaultdict(set)
    for secret, name in commits.items():
        secrets[name].add(secret)
    return sorted(secrets.items())


def _date(time: int) -> str:
    """A committer's time in ISO 8601; empty if it is missing or outside the years 1 to 9999."""
    with suppress(ValueError, OverflowError, OSError):
        return datetime.fromtimestamp(time, UTC).isoformat() if time else ""
    return ""
