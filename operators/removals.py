"""Adds to the mark that ends a scan what became of the secrets that are not in the current files."""

from __future__ import annotations

from typing import TYPE_CHECKING, cast

from gossip.engine.incremental.head import secret_place
from gossip.engine.incremental.removals import GoneSecrets
from gossip.schemas.errors import GossipError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gossip.operators.worker import Worker
    from gossip.schemas.ledger import UnitRecord
    from gossip.schemas.memory import Shard
    from gossip.schemas.protocols import Head, Seen
    from gossip.schemas.removals import RemovalHistory


def add_removals(worker: Worker, shard: Shard, record: UnitRecord, head: Head, seen: Sequence[Seen]) -> bool:
    """Append events to a `head` mark that has all its events of presence. Returns False if this must be repeated."""
    if not getattr(head, "refs_version", ""):
        return True
    history, gone = cast("RemovalHistory", head), GoneSecrets(seen, record.events)
    if gone.secrets:
        from gossip.operators.presence import ValueFinder

        by_content = ((secret, own) for secret, own in gone.occurrences.items() if own[0].end > own[0].start)
        places = {secret: list(map(secret_place, own)) for secret, own in by_content}
        finder = ValueFinder(worker.config, lambda: worker.tools.detector, history.current_files, places)
        searched_tips = shard.searched_tips(record.target_id)
        try:
            record.events += gone.events(history.removals(gone.secrets, searched_tips, finder.secrets_in))
        except (GossipError, OSError):
            return False
    return history.refs_version in record.version  # a ref may have moved since the plan was made
