"""Appending to a table that has no shards, beside whatever else writes to the lake.

All its rows share one Delta transaction id, whose number rises by one a commit. Of two writers at once one loses the
race, looks again and takes the next number: the rows of both are kept, and everybody sees the same last one, whatever
their clocks say. A process that ends in the middle has either committed or not.
"""

from __future__ import annotations

import random
import time
from collections.abc import Callable
from typing import TYPE_CHECKING

from gossip.schemas.errors import RetryableError

if TYPE_CHECKING:
    from gossip.connectors.lake.table import LakeTable
    from gossip.schemas.rows import Columns

TURNS_MAX = 50
"""How often a writer lets others go first. Each of them has committed then, so somebody always gets on."""
_PAUSE_SECONDS_MAX = 0.05


def append_in_turn(
    table: LakeTable, columns_of: Callable[[int], Columns], hook: Callable[[str], None] = lambda _point: None
) -> int:
    """Commit the columns for the next number, and return that; durable when this returns.

    Raises RetryableError where others kept coming first, and errors of the storage. `hook` is called at `before` and
    `after` the commit, for tests.
    """
    from deltalake.exceptions import CommitFailedError

    for turn in range(TURNS_MAX):
        seq = table.shard_version(table.name) + 1
        columns = columns_of(seq)
        hook("before")
        try:
            table.write(columns, {table.name: seq})
        except CommitFailedError:
            time.sleep(random.uniform(0, _PAUSE_SECONDS_MAX) * min(turn + 1, 10))  # noqa: S311 - no secret is drawn
            table.refresh()
            continue
        hook("after")
        return seq
    raise RetryableError(f"{table.shown}: other writers came first {TURNS_MAX} times; try again")
