"""The options of `gossip watch`, as typed."""

from __future__ import annotations

from dataclasses import dataclass

from gossip.flows.service.options import ServiceOptions


@dataclass(frozen=True)
class WatchOptions(ServiceOptions):
    """One field an option; see `gossip watch --help`."""

    config: str
    state: str
