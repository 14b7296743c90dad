"""Counts the secrets that match a filter by label, owner, target and other keys."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack, closing
from types import MappingProxyType
from typing import TYPE_CHECKING

from gossip.connectors.lake.connection import Explained
from gossip.connectors.lake.filters import VERDICT, Wanted, matching_rows
from gossip.connectors.lake.views import Answer, connect
from gossip.schemas.errors import MisuseError
from gossip.schemas.rows import encodable

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location

_LABEL = "label:"
KEYS = MappingProxyType(
    {
        "label": "unnest(if(cardinality(labels) = 0, [''], [x.key || '=' || x.value FOR x IN map_entries(labels)]))",
        "owner": "unnest(if(owners = [], [''], list_distinct([lower(x) FOR x IN owners])))",
        "target": "target",
        "rule": "rule_id",
        "level": "level",
        "status": "status",
        "state": "if(state = 'open', 'unknown', state)",
        "role": "role",
        "author": "coalesce(nullif(first_email, ''), first_author)",
        "liveness": VERDICT,
        "secret": "secret_hash",
    }
)
"""The SQL of each key. A secret with several labels or owners is in the group of each."""
_COUNTS = """
count(*) AS secrets, count(*) FILTER (level = 'high') AS high, count(*) FILTER (live IN ('live', 'limited')) AS live,
count(DISTINCT target_id) AS targets, strftime(min(introduced), '%Y-%m-%d') AS oldest
"""


def grouped(place: Location, wanted: Wanted, keys: Sequence[str], limit: int | None = None) -> tuple[Answer, int]:
    """Return the largest groups, and the number of all groups. Raises MisuseError for a wrong key, and lake errors."""
    keys = list(dict.fromkeys(keys))
    rows, values = matching_rows(wanted)
    for number, key in enumerate(keys):
        if key.startswith(_LABEL) and key != _LABEL:
            values.insert(0, encodable(key.removeprefix(_LABEL)))
        elif key not in KEYS:
            raise MisuseError(f"--group-by {key}: give {_LABEL}NAME, or one of {', '.join(KEYS)}")
        # Each key has its own SELECT, because two lists in one would be paired instead of combined.
        rows = f"SELECT *, nullif({KEYS.get(key, 'labels[?]')}, '') AS key{number} FROM ({rows})"
    names = ", ".join(f"key{number}" for number in range(len(keys)))
    with ExitStack() as on_error, Explained():
        connection = on_error.enter_context(closing(connect(place, *wanted.views)))
        counting = f"CREATE TEMP TABLE counts AS SELECT {names}, {_COUNTS} FROM ({rows}) GROUP BY ALL"
        ((total,),) = connection.execute(counting, values).fetchall()
        relation = connection.sql(f"FROM counts ORDER BY secrets DESC, {names} LIMIT {min(limit or total, total)}")
        on_error.pop_all()
    return Answer((*keys, *relation.columns[len(keys) :]), relation, connection), total
