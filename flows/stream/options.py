"""The options of `gossip stream`, as typed."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gossip.schemas.detection import Detection

if TYPE_CHECKING:
    from gossip.connectors.kafka.channel import Start


@dataclass(frozen=True)
class StreamOptions(Detection):
    """One field an option; see `gossip stream --help`."""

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
    lake: str | None = None
    storage_options: tuple[str, ...] = ()
    jobs: int | None = None
    fmt: str | None = None
    outputs: tuple[str, ...] = ()
    tenant_key_file: str | None = None
    metrics: str | None = None
    log_format: str = "text"
    exit_zero: bool = False
    quiet: bool = False
    debug: bool = False
