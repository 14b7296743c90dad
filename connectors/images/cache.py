"""Remembers what manifests and configurations say, by their digests, because registries count each download."""

from __future__ import annotations

import json
import os
import threading
from contextlib import suppress
from pathlib import Path

from gossip.connectors.images.manifests import Descriptor

FOLDER = "manifests"
FORMAT = 1
_HELD_MAX = 4096


class DescriptorCache:
    """Descriptors in memory and in a state folder. A file that is missing or damaged only costs a request."""

    def __init__(self) -> None:
        self.state = ""
        """The state folder, if the run has one. Set it before the run forks."""
        self._held: dict[str, list[Descriptor]] = {}

    def get(self, key: str) -> list[Descriptor] | None:
        """Return what was put under a key, if it is still there."""
        with suppress(OSError, LookupError, TypeError, ValueError):
            if self.state and (stored := json.loads(self._path(key).read_bytes()))["format"] == FORMAT:
                return [Descriptor(*fields) for fields in stored["descriptors"]]
        return self._held.get(key)

    def put(self, key: str, descriptors: list[Descriptor]) -> None:
        """Remember descriptors. The key must be fit to be the name of a file."""
        if len(self._held) >= _HELD_MAX:
            self._held.clear()
        self._held[key] = descriptors
        if self.state:
            with suppress(OSError):
                path = self._path(key)
                path.parent.mkdir(exist_ok=True)
                beside = path.with_suffix(f".{os.getpid()}-{threading.get_ident()}")
                beside.write_text(json.dumps({"format": FORMAT, "descriptors": descriptors}), "ascii")
                beside.replace(path)

    def _path(self, key: str) -> Path:
        return Path(self.state, FOLDER, f"{key.replace(':', '-')}.json")


CACHE = DescriptorCache()
"""A digest means the same in every registry, so one cache serves all sources of a process."""
