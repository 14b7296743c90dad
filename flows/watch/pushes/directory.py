"""Finds the targets of a watch that an event is about."""

from __future__ import annotations

import os
import threading
from collections import defaultdict
from contextlib import suppress
from typing import TYPE_CHECKING

from gossip.connectors.git.remote.hosts import one_spelling
from gossip.connectors.git.remote.urls import normal_url
from gossip.connectors.share.pushes import target_key
from gossip.flows.targets.sources import opened
from gossip.schemas.errors import GossipError
from gossip.schemas.units import CONTINUES

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from gossip.connectors.git.remote.urls import Remote
    from gossip.operators.target_list import TargetList
    from gossip.schemas.units import Target


class Directory:
    """Maps repositories to targets: by URL (a clone's origin), or by the last parts of a URL or path.

    It follows the changes of the list, and any thread may use it.
    """

    def __init__(self, targets: TargetList, remote: Callable[[int], Remote | None]) -> None:
        self._targets, self._remote = targets, remote
        self._by_url, self._by_ending, self._by_key = (defaultdict[str, list[int]](list) for _ in range(3))
        self._known, self._lock = 0, threading.Lock()
        self._add_new()

    def find(self, urls: tuple[str, ...], names: tuple[str, ...]) -> set[int]:
        """Return the indexes of the matching targets. `names` are used only if no URL matches."""
        found = self._current(self._by_url, (one_spelling(normal_url(url)) for url in urls))
        return found or self._current(self._by_ending, (name.lower().removesuffix(".git") for name in names))

    def with_key(self, key: str) -> set[int]:
        """Return the indexes of the targets that have a `target_key`."""
        return self._current(self._by_key, (key,))

    def _current(self, table: dict[str, list[int]], keys: Iterable[str]) -> set[int]:
        with self._lock:
            self._add_new()
            return {index for key in keys for index in table.get(key, ()) if self._targets.is_current(index)}

    def _add_new(self) -> None:
        for target in self._targets[self._known :]:
            self._known += 1
            if target.kind == "git" and self._targets.is_current(target.index):
                self._add(target)

    def _add(self, target: Target) -> None:
        self._by_key[target_key(target.name)].append(target.index)
        identity, paths = "", set()
        if (remote := self._remote(target.index)) is not None:
            identity = normal_url(remote.url) if target.option(CONTINUES) else remote.identity  # it may be renamed
        else:
            paths.add(os.path.realpath(target.location).removesuffix("/.git").removesuffix(".git"))
            with suppress(GossipError, OSError), opened(target) as source:  # polling it will report the error
                identity = os.fsdecode(source.instance)
        if identity:
            self._by_url[spelled := one_spelling(identity)].append(target.index)
            # Keep the original spelling too: on another server, a group may have the name of a part that was removed.
            paths |= {spelled, identity}
        for parts in (path.lower().split("/") for path in paths):
            for start in range(len(parts) - 1):
                self._by_ending["/".join(parts[start:])].append(target.index)
