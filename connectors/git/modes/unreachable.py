"""Unreachable commits (deleted, amended or dropped): listing them, and placing blobs that have no other place."""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from itertools import chain, compress
from typing import TYPE_CHECKING

from gossip.connectors.git.history.graph import Graph, parse_commit, read_graph
from gossip.connectors.git.history.walk import History, Walker, files_in, planned_commits, walk_commits
from gossip.connectors.git.modes.documents import place_of
from gossip.connectors.git.objects.alternates import FETCHED_TIPS
from gossip.connectors.git.objects.loose import loose_kind
from gossip.connectors.git.packs.formats import is_hex_id
from gossip.connectors.git.packs.layout import UNKNOWN
from gossip.connectors.git.packs.pack import COMMIT, TAG
from gossip.schemas.errors import PermanentError
from gossip.schemas.units import BlobPlace, Place

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Iterator

    from gossip.connectors.git.objects.store import ObjectStore
    from gossip.connectors.git.packs.file import PackFile

_UNREADABLE = 0xFF


def places_beyond(walker: Walker, store: ObjectStore, reachable: Graph, wanted: frozenset[bytes]) -> list[BlobPlace]:
    """A place of each wanted blob in a commit that is not reachable; without a path where no commit has it."""
    beyond = tuple(planned_commits(store, commits_beyond(store, reachable.commits)))
    found = walk_commits(walker, 0, History(0, beyond), wanted, partial(place_of, store), None).places
    placed = {place.blob for place in found}
    found += tuple(BlobPlace(blob, (len(beyond), b""), Place(b"")) for blob in sorted(wanted - placed))
    return [place._replace(place=place.place._replace(unreachable=True)) for place in found]


def has_borrowed(store: ObjectStore) -> bool:
    """Whether the store is that of a fork's mirror, whose packs also hold objects that the fork never had."""
    return len(store.folders) > 1 and (store.folders[0] / FETCHED_TIPS).exists()


def fetched_blobs(store: ObjectStore, reachable: Graph) -> set[bytes]:
    """The blobs that a mirror which has borrowed would have without borrowing."""
    walker, blobs = Walker(store), set[bytes]()
    for graph in (reachable, _fetched_beyond(store, {*reachable.commits, *reachable.tags})):
        blobs.update(graph.blobs, (blob for _, blob in files_in(walker, graph)))
    return blobs


def _fetched_beyond(store: ObjectStore, reachable: Container[bytes]) -> Graph:
    """The history of the earlier refs of a mirror that has borrowed, without the `reachable` commits."""
    lines = (store.folders[0] / FETCHED_TIPS).read_text("latin-1").split()
    tips = (bytes.fromhex(line) for line in dict.fromkeys(lines) if is_hex_id(line))
    graph = read_graph(store, ((tip, "") for tip in tips if tip not in reachable), frozenset())
    graph.commits = {name: commit for name, commit in graph.commits.items() if name not in reachable}
    return graph


def commits_beyond(store: ObjectStore, reachable: Container[bytes]) -> Graph:
    """Every readable commit of the store that is not in `reachable`."""
    if has_borrowed(store):
        return Graph(_fetched_beyond(store, reachable).commits)
    graph = Graph()
    for name in all_commits(store):
        if name in reachable or name in graph.commits:
            continue
        try:
            graph.commits[name] = parse_commit(store.read(name)[1])
        except PermanentError:
            continue
    return graph


def all_commits(store: ObjectStore) -> Iterator[bytes]:
    """The ids of all packed and loose commits, possibly with duplicates."""
    for file in store.packs.files:
        yield from _packed(store, file, (COMMIT,))
    for name in store.loose():
        if any(loose_kind(folder, name) == COMMIT for folder in store.folders):
            yield name


def messages_beyond(store: ObjectStore, reachable: Graph, loose: Iterable[bytes]) -> Iterator[bytes]:
    """The ids of the commits and tags that no ref leads to. `loose` lists the loose objects.

    Objects of alternates are left out, because they belong to other repositories.
    """
    own, kinds, commits = store.folders[0], (COMMIT, TAG), reachable.commits
    # The walk has reported the commits and tags that it could not read.
    seen = {*reachable.tags, *(bytes.fromhex(loss.where) for loss in reachable.losses)}
    if has_borrowed(store):
        yield from (name for name in _fetched_beyond(store, {*commits, *seen}).with_messages() if name not in seen)
        return
    packed = (_packed(store, file, kinds) for file in tuple(store.packs.files) if file.path.parent.parent == own)
    for name in chain(*packed, (name for name in loose if name not in commits and loose_kind(own, name) in kinds)):
        if name not in commits and name not in seen:
            seen.add(name)
            yield name


def _packed(store: ObjectStore, file: PackFile, wanted: tuple[int, ...]) -> Iterator[bytes]:
    """The ids of a pack's objects of some kinds. Headers suffice unless a delta's base is in another pack."""
    try:
        headers = file.headers
    except PermanentError:
        return  # the plan of the pack reports this
    order, name_of = headers.layout.order, file.index.name
    kinds = headers.kinds if headers.sound else _resolved_kinds(store, file)
    yield from map(name_of, compress(order, kinds.translate(bytes(kind in wanted for kind in range(256)))))


def _resolved_kinds(store: ObjectStore, file: PackFile) -> bytearray:
    """The kinds of a pack's entries, including deltas whose base comes later or lies elsewhere."""
    kinds, bases = file.headers.kinds[:], file.headers.bases
    for first in range(len(kinds)):
        place, deltas = first, []
        while kinds[place] == UNKNOWN:
            deltas.append(place)
            kinds[place] = _UNREADABLE  # ends the loop if deltas form a circle
            if bases[place] >= 0:
                place = bases[place]
            else:
                with suppress(PermanentError):
                    kinds[place] = store.read(file.index.name(file.headers.layout.order[place]))[0]
        for delta in deltas:
            kinds[delta] = kinds[place]
    return kinds
