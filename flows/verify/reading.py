"""Reads secrets again from the targets in which they were found, because the lake stores only their hashes.

Repositories are read as they are on this machine; they are not fetched. Each document is opened once per pass, for all
the secrets sought in it.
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
"""Most sources kept open; each holds file handles for its packs."""
PLACES_MAX = 8
"""Most occurrences that are read to recover one secret."""
_EVERYTHING = Policy(archives=True, binary=True)


class Targets:
    """Resolves occurrences to their targets. `named(name, target_id)` returns the targets that may be meant."""

    def __init__(self, named: Callable[[str, str], list[Target]]) -> None:
        self._named = cache(named)
        self._opened = lru_cache(_OPEN_MAX)(open_source)
        self._home = cache(_home)

    @classmethod
    def of_run(cls, targets: Iterable[Target]) -> Targets:
        """Resolve among the targets of the current scan or watch."""
        by_name = {target.name: target for target in targets}
        return cls(lambda name, _id: [by_name[name]] if name in by_name else [])

    @classmethod
    def of_state(cls, folder: str, *, local: bool = False) -> Targets:
        """Resolve among all targets that were ever scanned with the state in `folder`, or only the `local` ones."""
        named = _StateTargets(folder).named
        return cls(lambda name, target_id: [] if local and is_url(name) else named(name, target_id))

    def sources(self, place: SecretPlace) -> Iterator[RereadSource]:
        """Yield the sources that may contain `place`, skipping those that cannot be opened."""
        for target in self._named(place.target, place.target_id):
            try:
                source = self._opened(target)
            except (GossipError, OSError):
                continue
            if isinstance(source, RereadSource):
                yield source

    def is_elsewhere(self, place: SecretPlace) -> bool:
        """Return whether reading `place` requires contacting a server."""
        return any(map(is_elsewhere, self._named(place.target, place.target_id)))

    def homes(self, places: Iterable[SecretPlace]) -> set[str]:
        """Return the servers of the repositories that contain `places`, from their URL or a clone's `origin`."""
        return {self._home(target) for place in places for target in self._named(place.target, place.target_id)}


def _home(target: Target) -> str:
    with suppress(GossipError, OSError):
        root = enclosing(target.location) if target.kind in {"files", "git"} else None
        origin = root and Repository(root, target.name).git.setting("remote.origin.url")
        return normal_url(origin).partition("/")[0] if origin else ""
    return ""


class _StateTargets:
    """Resolves the target names stored in the lake of a state."""

    def __init__(self, folder: str) -> None:
        from gossip.connectors.state.folder import folders_of

        self._folder = folder
        self._folders = folders_of(folder)
        self._by_id = cache(self._targets_by_id)

    def named(self, name: str, target_id: str) -> list[Target]:
        """Return the recorded folders with this name and id, else what the name means now: folders can move."""
        try:
            if name not in self._folders and is_remote(name):
                return [self._mirror(name)]
            # Kafka messages cannot be read again: offsets advance and messages expire.
            if is_url(name):
                return [] if name.startswith("kafka://") else [url_target(name, 0)]
        except GossipError:
            return []
        return self._by_id(name).get(target_id) or [_local(name, name)]

    def _targets_by_id(self, name: str) -> dict[str, list[Target]]:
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


class Reader:
    """Reads secrets from their occurrences. `detectors` are tried in order for secrets found in encoded text."""

    def __init__(self, targets: Targets, key: TenantKey, detectors: Sequence[Callable[[], Detector]]) -> None:
        self.targets = targets
        self._rereaders = [Rereader(key, detector) for detector in detectors]

    def read(self, needed: Mapping[Candidate, tuple[Companion, ...]], *, local: bool) -> dict[Candidate, list[Reading]]:
        """Read each candidate's secret with the given companion values. With `local`, no server is contacted.

        One reading is enough for a secret without companions. For the others, all occurrences are read.
        """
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
        """Return the occurrences to read: local before remote, plain before decoded."""
        elsewhere = self.targets.is_elsewhere
        places = (place for place in candidate.places if not (local and elsewhere(place)))
        return sorted(places, key=lambda x: (elsewhere(x), bool(x.decode_path or x.container_path)))[:PLACES_MAX]

    def _in_document(self, sought: list[Sought]) -> Iterator[tuple[Sought, Reading]]:
        place, left = sought[0].place, set(sought)
        combinations = product(self._rereaders, file_names(place), self.targets.sources(place), raw_paths(place.path))
        for rereader, name, source, path in combinations:
            first = rereader is self._rereaders[0]
            wanted = [one for one in sought if one in left and (first or one.place.decode_path)]
            with suppress(GossipError, OSError):  # treated as if the occurrence were gone
                texts = contents_of(source, path, place.object_id, name)
                for one, reading in rereader.read(texts, wanted) if wanted else ():
                    left.remove(one)
                    yield one, reading


def file_names(place: SecretPlace) -> tuple[str, ...]:
    """Return the names to try. A compressed member is named after its file, whose name a history scan did not know."""
    return (place.path.rpartition("/")[2], "")[:: -1 if place.object_id else 1]


def contents_of(source: RereadSource, path: bytes, object_id: str, name: str) -> Iterator[Content]:
    """Open a document again, and yield its contents as they are read under the file name `name`."""
    for opened in source.reopen(path, object_id):
        if isinstance(opened, Document):
            yield from contents(name, opened.chunks, _EVERYTHING, time.monotonic, opened.seekable)
