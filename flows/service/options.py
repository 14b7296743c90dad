"""The options that `gossip watch` and `gossip stream` share, as given on the command line."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True)
class ServiceOptions:
    """One field for each option; see the help of either command."""

    lake: str | None = None
    storage_options: tuple[str, ...] = ()
    jobs: int | None = None
    fmt: str | None = None
    outputs: tuple[str, ...] = ()
    tenant_key_file: str | None = None
    metrics: str | None = None
    log_format: str = "text"
    quiet: bool = False
    debug: bool = False
