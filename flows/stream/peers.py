"""With whom a stream shares its partitions: with those whose results go where its own go, under the same key."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from gossip.connectors.lake.location import LAKE_FOLDER, location
from gossip.engine.identity import TAG_DISPLAY, derive, tenant_key_id
from gossip.flows.process.child import run_in_child

if TYPE_CHECKING:
    from gossip.flows.run.session import Session
    from gossip.flows.stream.settings import StreamPlan

_DIGITS = 12


def why_alone(session: Session | None, *, key_given: bool) -> str | None:
    """What keeps a stream with this state from sharing partitions; None where nothing does."""
    if session is None:
        return None
    if session.state.lake.uri == location(os.path.join(session.state.folder, LAKE_FOLDER)).uri:
        return "its lake lies in its state folder (see --lake)"
    return None if key_given else "its tenant key is that of its state folder (see --tenant-key-file)"


def members_group(plan: StreamPlan, session: Session | None) -> str:
    """The name of the group in which it meets them. Raises ClusterError where the lake cannot be opened.

    A lake is told by its id: one path on two machines may be two lakes, each of which would lack what the other got.
    """
    route, outputs = plan.route, plan.route.outputs
    topics = (route.source, outputs.findings, outputs.forward, outputs.dead)
    same = [topic.address.topic if topic else "" for topic in topics]
    same.append(tenant_key_id(plan.config.tenant_key).hex())
    if session is not None:
        from gossip.connectors.lake.stream import lake_id

        same.append(run_in_child(lambda: lake_id(session.state.lake)))
    return f"{route.group}-members-{derive(TAG_DISPLAY, ' '.join(same).encode()).hex()[:_DIGITS]}"
