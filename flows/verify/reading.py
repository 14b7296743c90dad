"""Reading the secrets of candidates again. A document is opened once for all that are sought in it at that time."""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import product
from typing import TYPE_CHECKING

from gossip.connectors.disk.presence import raw_paths
from gossip.engine.decode.content import Content, Policy, contents
from gossip.engine.rereading import Reading, Rereader, Sought
from gossip.schemas.errors import GossipError
from gossip.schemas.protocols import Document, RereadSource

if TYPE_CHECKING:
    from gossip.engine.detect.detector import Detector
    from gossip.engine.identity import TenantKey
    from gossip.engine.live.model import Companion
    from gossip.flows.verify.candidates import Candidate
    from gossip.flows.verify.targets import Targets
    from gossip.schemas.live import SecretPlace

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
