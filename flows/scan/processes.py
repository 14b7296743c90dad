"""How many processes a scan is worth."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from gossip.flows.process.tuning import usable_cpus
from gossip.flows.targets.naming import STDIN
from gossip.flows.targets.urls import is_elsewhere

if TYPE_CHECKING:
    from gossip.schemas.config import ScanConfig

ONE_PROCESS_BYTES_MAX = 8 * 1024 * 1024
"""Smaller inputs are done before a second process has started."""
_PACK_INFLATION = 6
"""Content bytes in a byte of pack, at least; to tell small repositories from others."""


def processes_for(config: ScanConfig) -> int:
    """One a processor, and one in all for inputs that are done before a second one has started."""
    cpus = usable_cpus()
    if cpus == 1 or any(target.location == STDIN for target in config.targets):
        return 1
    if any(map(is_elsewhere, config.targets)):
        return cpus
    left = ONE_PROCESS_BYTES_MAX
    for target in config.targets:
        left -= _size_up_to(target.location, left) * (_PACK_INFLATION if target.kind == "git" else 1)
        if left <= 0:
            return cpus
    return 1


def _size_up_to(path: str, enough: int) -> int:
    """Bytes of the files at a path, counted only until there are `enough`."""
    if not os.path.isdir(path):
        return os.path.getsize(path) if os.path.exists(path) else 0
    total = 0
    for folder, _, names in os.walk(path):
        for name in names:
            try:
                total += os.lstat(os.path.join(folder, name)).st_size
            except OSError:
                continue
        if total >= enough:
            break
    return total
