"""Recognises the signed links in a state of an earlier version, which identified them with their signatures."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from gossip.connectors.objects.access import keep_identity, with_login
from gossip.connectors.objects.names import parse_url
from gossip.connectors.objects.source import ObjectSource, instance_of
from gossip.engine.findings import item_of
from gossip.flows.process.child import run_in_child
from gossip.flows.process.errors import ClusterError

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gossip.connectors.lake.memory import LakeMemory
    from gossip.schemas.units import Target


def keep_identities(targets: Iterable[Target], memory: LakeMemory) -> None:
    """Identify each link that the ledger knows by its whole URL in that way again."""
    places = (with_login(parse_url(target.location)) for target in targets if target.kind == "objects")
    signed = {
        item_of(ObjectSource.connector, instance_of(place, place.url)).hex(): place
        for place in places
        if place.query != place.selecting
    }
    if not signed:
        return
    # A child asks, because this process must not use the Delta library before it forks. The scan reports its errors.
    with suppress(ClusterError):
        for target_id in run_in_child(lambda: list(filter(memory.has_target, signed))):
            keep_identity(signed[target_id])
