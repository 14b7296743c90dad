"""Updates the lake's derived tables at the end of a command that has written events."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.connectors.report.display import visible
from gossip.flows.process.stdio import say
from gossip.schemas.errors import GossipError

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location

UPDATE_SECONDS = 60.0
"""The shortest time between two updates during a run."""


def update_tables(lake: Location) -> None:
    """Update the tables. A failure is only a warning: the events are stored, and Gossip's own answers stay exact."""
    from gossip.connectors.lake.derived.updating import update

    try:
        update(lake)
    except GossipError as err:
        say(f"gossip: warning: the tables for analysts stay behind until the next write: {visible(str(err))}\n")
