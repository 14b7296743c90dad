"""Notices changes of a watch's settings, and keeps the old settings in force if the new ones cannot be used."""

from __future__ import annotations

import math
import time
from collections.abc import Callable

from gossip.flows.service.log import log
from gossip.flows.watch.options import WatchOptions
from gossip.flows.watch.settings import WatchSettings, load_settings
from gossip.schemas.errors import GossipError, MisuseError

RELOAD_SECONDS = 30.0
"""Time between two reloads of the settings, which expand globs again. Edited files are noticed within a second."""


class Reloader:
    """Holds the settings that are in force. Raises MisuseError if the first ones are invalid."""

    def __init__(self, options: WatchOptions, tenant_key: bytes) -> None:
        self._load = lambda: load_settings(options.config, tenant_key=tenant_key, given=options)
        self.settings = self._load()
        self.rejections = 0
        self._loaded = self._seen = self.settings.signature()
        """The signatures of the files at the last reload, and at the last tick."""
        self._rejected: object = None
        """The signature of the last settings that failed to load, so that the warning is logged once."""
        self._due = time.monotonic() + RELOAD_SECONDS

    def reload_soon(self) -> None:
        """Reload at the next tick."""
        self._due = 0.0

    def tick(self, now: float, apply: Callable[[WatchSettings], None]) -> None:
        """Reload the settings if that is due. They are put in force unless `apply` raises GossipError or OSError."""
        before, self._seen = self._seen, self.settings.signature()
        # A file that has changed since the last tick may be only half written.
        if before != self._seen or (now < self._due and before == self._loaded):
            return
        self._loaded, self._due = before, now + RELOAD_SECONDS
        try:
            found = self._checked(self._load())
            apply(found)
        except (GossipError, OSError) as err:
            if self._rejected != before:
                self._rejected, self.rejections = before, self.rejections + 1
                log(f"settings are kept as they were: {err}", "warning")
            return
        self.settings, self._rejected = found, None
        if not found.has_paths:
            self._due = math.inf

    def _checked(self, found: WatchSettings) -> WatchSettings:
        if (found.lake, found.share) != (self.settings.lake, self.settings.share):
            raise MisuseError("lake, share, lease and same_paths change only when the watch is restarted")
        if found.listen != self.settings.listen:
            raise MisuseError("listen changes only when the watch is restarted")
        return found
