"""Finding ids of format 2 of the lake, which changed with every definition of a rule, become those that last.

One commit replaces all rows of the table and brings the column that keeps the old ids. So whoever reads, or comes back
to an earlier version because this was killed, has the table as it was, or as it is to be.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Any

from gossip.engine.identity import finding_id, tenant_id
from gossip.schemas.tables import FORMER_ID, OCCURRENCES, arrow_schema

NAMING = ("finding_id", "tenant", "target_id", "rule_id", "secret_hash")


def renamed(names: Iterable[tuple[Any, ...]], batches: Callable[[], Iterable[Any]]) -> Any:
    """A reader of all occurrences with the ids that last, and the old ones beside them.

    `names`: the columns NAMING of the rows of findings; `batches` gives all rows of the table.
    """
    import pyarrow as pa

    found: dict[str, str] = {}
    for old, tenant, target, rule, secret in names:
        if old not in found:
            item, hashed = bytes.fromhex(target), bytes.fromhex(secret)
            found[old] = finding_id(tenant_id(tenant.encode()), item, rule, hashed).hex()
    old_ids, new_ids = pa.array(found, pa.string()), pa.array(found.values(), pa.string())
    del found  # it is as large as all that follows
    return pa.RecordBatchReader.from_batches(arrow_schema(OCCURRENCES), _renamed(batches, old_ids, new_ids))


def _renamed(batches: Callable[[], Iterable[Any]], old_ids: Any, new_ids: Any) -> Iterator[Any]:
    import pyarrow.compute as pc

    schema = arrow_schema(OCCURRENCES)
    id_at, former_at = schema.get_field_index("finding_id"), schema.get_field_index(FORMER_ID)
    for batch in batches():
        former = batch["finding_id"]
        changed = batch.set_column(id_at, schema.field(id_at), new_ids.take(pc.index_in(former, value_set=old_ids)))
        yield changed.set_column(former_at, schema.field(former_at), former)
