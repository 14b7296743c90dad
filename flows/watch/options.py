"""The options of `gossip watch`."""

from __future__ import annotations

from dataclasses import dataclass

from gossip.flows.service.options import ServiceOptions
from gossip.schemas.permits import Permits


@dataclass(frozen=True)
class WatchOptions(Permits, ServiceOptions):
    """One field per option; see `gossip watch --help`."""

    config: str
    state: str
    listen: str | None = None
    notify: tuple[str, ...] = ()
    verify: bool = False
    verify_every: str | None = None
    exclude: tuple[str, ...] = ()
    include: tuple[str, ...] = ()
    exclude_paths: str | None = None
    max_file_size: str | None = None
