"""Revisions as `git rev-parse` reads them, for repositories that libgit2 cannot open.

A ref, an id or the beginning of one, and the way from there: `main~2`, `v1.0^{commit}`, `HEAD^2~1`. What Git looks up
in its log of refs (`main@{1}`) or among messages (`:/word`) is no revision here.
"""

from __future__ import annotations

import os
import re
from typing import TYPE_CHECKING

from gossip.connectors.git.history.graph import commits_at, parse_commit
from gossip.connectors.git.packs.formats import is_hex_id
from gossip.schemas.errors import PermanentError

if TYPE_CHECKING:
    from gossip.connectors.git.objects.store import ObjectStore
    from gossip.connectors.git.refs.files import Refs

_REVISION = re.compile(r"([^~^]+)((?:~[0-9]*|\^\{(?:commit)?\}|\^[0-9]*)*)")
_STEP = re.compile(r"(~|\^)(\{\w*\}|[0-9]*)")
_SHORT = re.compile(r"(?:.*-g)?([0-9a-f]{4,63})")
"""An id that was shortened, also in the words of `git describe`."""
_PLACES = ("{}", "refs/{}", "refs/tags/{}", "refs/heads/{}", "refs/remotes/{}", "refs/remotes/{}/HEAD")


def commit_of(revision: str, store: ObjectStore, refs: Refs, worktree: bytes) -> bytes | None:
    """The commit that a revision names, None if it names none. Raises PermanentError."""
    found = _REVISION.fullmatch(revision)
    start = _start(found[1], store, refs, worktree) if found else None
    if found is None or start is None:
        return None
    commits = commits_at(store, (start,))
    for sign, number in _STEP.findall(found[2]):
        if number.startswith("{"):
            continue  # a tag is followed to its commit anyway
        count = int(number or 1)
        for _ in range(count if sign == "~" else min(count, 1)):
            if not commits:
                return None
            parents = parse_commit(store.read(commits[0])[1]).parents
            commits = parents[:1] if sign == "~" else parents[count - 1 : count]
    return commits[0] if commits else None


def _start(name: str, store: ObjectStore, refs: Refs, worktree: bytes) -> bytes | None:
    if is_hex_id(name):
        return bytes.fromhex(name)
    if name in ("HEAD", "@"):
        return refs.head(worktree)
    for place in _PLACES:
        found = refs.end_of(os.fsencode(place.format(name)))
        if found is not None:
            return found
    short = _SHORT.fullmatch(name)
    if short is None:
        return None
    ids = store.starting_with(short[1])
    if len(ids) != 1:
        raise PermanentError(f"{len(ids) or 'no'} objects have an id that begins so")
    return ids[0]
