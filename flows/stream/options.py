"""The options of `gossip stream`, as given on the command line."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gossip.flows.service.options import ServiceOptions
from gossip.schemas.detection import Detection

if TYPE_CHECKING:
    from gossip.connectors.kafka.channel import Start


@dataclass(frozen=True)
class StreamOptions(ServiceOptions, Detection):
    """One field for each option; see `gossip stream --help`."""

    source: str
    to: str | None = None
    forward: str | None = None
    dead_letter: str | None = None
    field: str | None = None
    group: str = "gossip"
    start: Start = "earliest"
    window: str = "60s"
    once: bool = False
    kafka_options: tuple[str, ...] = ()
    state: str | None = None
    exit_zero: bool = False
