"""The mark of a store's head."""

from __future__ import annotations

from gossip.connectors.objects.source import ObjectSource
from gossip.engine.incremental.head import HeadVersion
from gossip.schemas.units import Target


def test_marks_of_earlier_releases_are_not_believed() -> None:
    """Those have the hash of the units alone, or `empty`, and may stand for findings that were falsely removed."""
    assert HeadVersion(ObjectSource(Target("objects", "memory://b", "b"))).text() == "asked"
