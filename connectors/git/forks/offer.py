"""Chooses the commits that a fork's first fetch offers to the server as already present.

libgit2 offers at most 256 commits, and stops soon after the first that the server knows. So the offer is a sample of
the whole history, spaced by bytes of content and independent of dates. It is densest near the first commit, since
what is fetched twice should be small compared with the fork.
"""

from __future__ import annotations

from math import isqrt

from gossip.connectors.git.history.graph import Graph
from gossip.connectors.git.history.walk import ADDED_FILES, Walker, histories, introduce
from gossip.connectors.git.modes.unreachable import commits_beyond
from gossip.connectors.git.objects.store import ObjectStore
from gossip.schemas.errors import PermanentError

OFFERED_MAX = 240
_COMMIT_BYTES = 256
"""The assumed size of a commit and its trees in a pack."""


def offer_of(store: ObjectStore) -> list[bytes]:
    """Return commits of a store, those with the largest history first.

    Raises PermanentError unless every commit is complete and intact, because the server will leave out all of it.
    """
    if store.losses or any(any(file.problems()) for file in store.packs.files):
        raise PermanentError("a pack is damaged")
    graph = commits_beyond(store, ())
    if graph.outside() or not graph.commits:
        raise PermanentError("a commit is missing")
    spans = _spans(store, graph)
    total, steps = max(end for _, end in spans.values()), OFFERED_MAX
    chosen = list(spans)
    while len(chosen) > OFFERED_MAX and steps:  # parallel branches cross the same steps
        scale = steps * steps
        chosen = [name for name, (a, b) in spans.items() if isqrt(scale * a // total) < isqrt(scale * b // total)]
        steps = steps * 3 // 4
    return sorted(chosen, key=lambda name: -spans[name][1])[:OFFERED_MAX]


def _spans(store: ObjectStore, graph: Graph) -> dict[bytes, tuple[int, int]]:
    """Return for each commit the bytes of its largest line of ancestors, without and with the commit itself."""
    spans: dict[bytes, tuple[int, int]] = {}
    walker, files = Walker(store), ADDED_FILES[store.form.size]
    counted = [bytearray(file.index.count) for file in store.packs.files]
    for history in histories(store, graph, ()):
        run = introduce(walker, history)
        if run.losses:
            raise PermanentError("a tree or a blob is missing")
        for name, added in zip(run.commits, run.added, strict=True):
            start = max((spans[parent][1] for parent in graph.commits[name].parents), default=0)
            size = sum(_new_bytes(store, blob, counted) for blob, _ in files.findall(added))
            spans[name] = start, start + size + _COMMIT_BYTES
    return spans


def _new_bytes(store: ObjectStore, blob: bytes, counted: list[bytearray]) -> int:
    """Return the stored bytes of a blob. Those of a whole file count for its oldest version, not for the delta base."""
    if (found := store.packs.find(blob)) is None:
        return 0
    headers, seen = store.packs.files[found[0]].headers, counted[found[0]]
    at, bases, node = headers.layout.at, headers.bases, headers.layout.position(found[1])
    size = at[node + 1] - at[node] if bases[node] >= 0 else 0
    while not seen[node]:
        seen[node] = True
        if bases[node] < 0:
            return size + at[node + 1] - at[node]
        node = bases[node]
    return size
