"""The options of `gossip hook` and `gossip install-hook`."""

from __future__ import annotations

from dataclasses import dataclass

from gossip.schemas.detection import Detection


@dataclass(frozen=True)
class HookOptions(Detection):
    """One field per option; see `gossip hook --help`."""

    tenant_key_file: str | None = None
    baseline: str | None = None
    max_objects: int | None = None
    max_mib: int | None = None
    whole_files: bool = False
    accept_incomplete: bool = False
    report_only: bool = False
