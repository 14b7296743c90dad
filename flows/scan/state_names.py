"""Gives the local targets of an incremental scan names that tell them apart within their state."""

from __future__ import annotations

import os
from dataclasses import replace
from typing import TYPE_CHECKING

from gossip.connectors.state.folder import folders_of, is_state
from gossip.schemas.rows import encodable

if TYPE_CHECKING:
    from gossip.schemas.config import ScanConfig
    from gossip.schemas.units import Target


def with_distinct_names(config: ScanConfig, state: str) -> ScanConfig:
    """Return the settings with the real path in place of each name that may mean another target. Raises GossipError.

    Such a name is `.` or `..`, or a relative path that the state knows for another folder. All others stay as they
    were typed, because filters and queries refer to them.
    """
    folders = folders_of(state) if is_state(state) else {}

    def named(target: Target) -> Target:
        if target.kind not in {"files", "git"} or os.path.isabs(target.name) or not os.path.lexists(target.name):
            return target
        real = os.path.realpath(target.name)
        owner = next(filter(os.path.exists, folders.get(encodable(target.name), ())), real)
        vague = os.path.basename(os.path.normpath(target.name)) in {os.curdir, os.pardir}
        return replace(target, name=real) if vague or os.path.realpath(owner) != real else target

    return replace(config, targets=tuple(map(named, config.targets)))
