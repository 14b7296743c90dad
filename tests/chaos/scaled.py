"""Lets a few hundred objects behave like a large target, and adds hooks to the steps of key ranges."""

from __future__ import annotations

import time
from collections.abc import Callable

from gossip.connectors.disk import units as file_units
from gossip.connectors.objects import source as objects
from gossip.connectors.share.range_leases import RangeLease
from gossip.engine.shards import sampling
from gossip.flows.share.ranges import owning, scanning
from gossip.flows.share.ranges.collecting import Collection
from gossip.operators import units

PAGE_KEYS = 30
_STEPS = {"split": (RangeLease, "split"), "checkpoint": (RangeLease, "checkpoint"), "ending": (Collection, "end")}


def shrink(set_attribute: Callable[[object, str, int], None] = setattr) -> None:
    """Make units and samples about twenty times smaller."""
    for module, name, value in (
        (file_units, "UNIT_FILES_MEAN", 6),
        (file_units, "UNIT_FILES_MAX", 12),
        (objects, "UNIT_OBJECTS_MEAN", 6),
        (objects, "UNIT_OBJECTS_MAX", 12),
        (sampling, "PAGE_KEYS", PAGE_KEYS),
        (scanning, "AHEAD_OBJECTS", 2 * PAGE_KEYS),
        (scanning, "SPLIT_WORK_MIN", scanning.SPLIT_WORK_MIN // 100),
        (owning, "LARGE_UNITS", 8),
    ):
        set_attribute(module, name, value)


def install(seconds: float, hook: Callable[[str], None]) -> None:
    """Shrink, let each unit take `seconds` more, and call `hook` with `before-STEP` and `after-STEP`."""
    shrink()
    for step, (owner, name) in _STEPS.items():
        setattr(owner, name, _between(getattr(owner, name), step, hook))
    units.scan_unit = _between(units.scan_unit, "unit", lambda point: (hook(point), time.sleep(seconds / 2)))


def _between(function, step, hook):
    def hooked(*arguments):
        hook(f"before-{step}")
        result = function(*arguments)
        hook(f"after-{step}")
        return result

    return hooked
