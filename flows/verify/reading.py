"""Reading the secrets of candidates again. A document is opened once for all that are sought in it at that time.

The targets in which secrets were found, as they lie on this machine. Nothing is fetched.
"""

from __future__ import annotations

import os
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cache, lru_cache
from itertools import product
from typing import TYPE_CHECKING

from gossip.connectors.disk.presence import raw_paths
from gossip.connectors.git.detect import enclosing, is_repository
from gossip.connectors.git.remote.urls import is_remote, normal_url, parse_remote
from gossip.connectors.git.repository import Repository
from gossip.connectors.state.folder import folders_of
from gossip.engine.decode.content import Content, Policy, contents
from gossip.engine.findings import item_of
from gossip.engine.rereading import Reading, Rereader, Sought
from gossip.flows.targets.mirrors import MIRRORS_FOLDER
from gossip.flows.targets.sources import open_source
from gossip.flows.targets.urls import is_elsewhere, is_url, url_target
from gossip.schemas.errors import GossipError
from gossip.schemas.live import SecretPlace
from gossip.schemas.protocols import Document, RereadSource
from gossip.schemas.units import Target

if TYPE_CHECKING:
    from gossip.engine.detect.detector import Detector
    from gossip.engine.identity import TenantKey
    from gossip.engine.live.model import Companion
    from gossip.flows.verify.candidates import Candidate

_OPEN_MAX = 8
"""Sources that stay open: each holds the files of its packs."""


class Targets:
    """Finds the target of a place. `named` gives those that a name and a target's id may mean."""

    def __init__(self, named: Callable[[str, str], list[Target]]) -> None:
        self._named = cache(named)
        self._opened = lru_cache(_OPEN_MAX)(open_source)
        self._home = cache(_home)

    @classmethod
    def of_run(cls, targets: Iterable[Target]) -> Targets:
        """Those of a scan or a watch."""
        by_name = {target.name: target for target in targets}
        return cls(lambda name, _id: [by_name[name]] if name in by_name else [])

    @classmethod
    def of_state(cls, folder: str) -> Targets:
        """Those that were ever scanned with a state folder."""
        return cls(_Remembered(folder).named)

    def sources(self, place: SecretPlace) -> Iterator[RereadSource]:
        """The sources that may have a place, of those that can be opened."""
        for target in self._named(place.target, place.target_id):
            try:
                source = self._opened(target)
            except (GossipError, OSError):
                continue
            if isinstance(source, RereadSource):
                yield source

    def is_elsewhere(self, place: SecretPlace) -> bool:
        """Whether a server has to be asked for a place."""
        return any(map(is_elsewhere, self._named(place.target, place.target_id)))

    def homes(self, places: Iterable[SecretPlace]) -> set[str]:
        """The servers of the repositories in which some places lie: that of the URL, or a clone's `origin`."""
        return {self._home(target) for place in places for target in self._named(place.target, place.target_id)}


def _home(target: Target) -> str:
    with suppress(GossipError, OSError):
        root = enclosing(target.location) if target.kind in {"files", "git"} else None
        origin = root and Repository(root, target.name).git.setting("remote.origin.url")
        return normal_url(origin).partition("/")[0] if origin else ""
    return ""


class _Remembered:
    """What the names in a lake mean."""

    def __init__(self, folder: str) -> None:
        self._folder = folder
        self._folders = folders_of(folder)
        self._by_id = cache(self._identified)

    def named(self, name: str, target_id: str) -> list[Target]:
        """Of folders with one name those with the id; else what the name means here, for a folder may have moved."""
        try:
            if name not in self._folders and is_remote(name):
                return [self._mirror(name)]
            # Positions in a topic move on, and its messages go.
            if is_url(name):
                return [] if name.startswith("kafka://") else [url_target(name, 0)]
        except GossipError:
            return []
        return self._by_id(name).get(target_id) or [_local(name, name)]

    def _identified(self, name: str) -> dict[str, list[Target]]:
        found: dict[str, list[Target]] = {}
        for path in self._folders.get(name, ()):
            # A repository may have been scanned as a plain folder.
            for target in {_local(name, path), Target("files", path, name)}:
                with suppress(GossipError, OSError):
                    source = open_source(target)
                    found.setdefault(item_of(source.connector, source.instance).hex(), []).append(target)
        return found

    def _mirror(self, name: str) -> Target:
        from gossip.connectors.git.remote.mirror import mirror_name

        return Target("git", os.path.join(self._folder, MIRRORS_FOLDER, mirror_name(parse_remote(name))), name)


def _local(name: str, path: str) -> Target:
    return Target("git" if is_repository(path) else "files", path, name)


PLACES_MAX = 8
"""Of one secret, that are tried."""
_EVERYTHING = Policy(archives=True, binary=True)


class Reader:
    """Reads places. `detectors` are tried in turn for what was found in encoded text."""

    def __init__(self, targets: Targets, key: TenantKey, detectors: Sequence[Callable[[], Detector]]) -> None:
        self.targets = targets
        self._rereaders = [Rereader(key, detector) for detector in detectors]

    def read(self, needed: Mapping[Candidate, tuple[Companion, ...]], *, local: bool) -> dict[Candidate, list[Reading]]:
        """What places give: one for a secret that is enough by itself, else all. `local`: no server is asked."""
        readings: dict[Candidate, list[Reading]] = {candidate: [] for candidate in needed}
        left = {candidate: self._in_order(candidate, local=local) for candidate in needed}
        while left := {candidate: places for candidate, places in left.items() if places}:
            documents: defaultdict[tuple[str, ...], dict[Sought, Candidate]] = defaultdict(dict)
            for candidate, places in left.items():
                companions = needed[candidate]
                count = len(places) if companions else 1
                for place in places[:count]:
                    document: tuple[str, ...] = (place.target, place.target_id, place.path, place.object_id)
                    documents[document][Sought(place, companions)] = candidate
                del places[:count]
            for document in sorted(documents):
                for one, reading in self._in_document(list(documents[document])):
                    candidate = documents[document][one]
                    readings[candidate].append(reading)
                    left.pop(candidate, None)
        return readings

    def _in_order(self, candidate: Candidate, *, local: bool) -> list[SecretPlace]:
        """Local ones before remote ones, plain before decoded."""
        elsewhere = self.targets.is_elsewhere
        places = (place for place in candidate.places if not (local and elsewhere(place)))
        return sorted(places, key=lambda x: (elsewhere(x), bool(x.decode_path or x.container_path)))[:PLACES_MAX]

    def _in_document(self, sought: list[Sought]) -> Iterator[tuple[Sought, Reading]]:
        place, left = sought[0].place, set(sought)
        # In a history the scan did not know the file's name, from which that of a compressed member is made.
        names = (place.path.rpartition("/")[2], "")[:: -1 if place.object_id else 1]
        ways = product(self._rereaders, names, self.targets.sources(place), raw_paths(place.path))
        for rereader, name, source, path in ways:
            first = rereader is self._rereaders[0]
            wanted = [one for one in sought if one in left and (first or one.place.decode_path)]
            with suppress(GossipError, OSError):  # as if the place were gone
                for one, reading in rereader.read(_contents(source, path, place, name), wanted) if wanted else ():
                    left.remove(one)
                    yield one, reading


def _contents(source: RereadSource, path: bytes, place: SecretPlace, name: str) -> Iterator[Content]:
    for opened in source.reopen(path, place.object_id):
        if isinstance(opened, Document):
            yield from contents(name, opened.chunks, _EVERYTHING, time.monotonic, opened.seekable)
