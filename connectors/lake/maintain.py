"""Maintenance of a lake: compacting small files, removing old ones, and verifying that its tables agree."""

from __future__ import annotations

import json
import tempfile
import time
import uuid
from bisect import bisect_right
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import dataclass
from operator import methodcaller
from typing import TYPE_CHECKING, Any, TypeVar

from gossip.connectors.lake.connection import Explained, connect_rows
from gossip.connectors.lake.location import open_tables
from gossip.connectors.lake.storage import LakeMissingError, guarded
from gossip.connectors.lake.table import COMMIT_RETRIES_MAX, LakeTable
from gossip.schemas.errors import MisuseError, RetryableError
from gossip.schemas.tables import DERIVED_TABLES, LEDGER, OCCURRENCES, TABLES, TARGET_HEALTH

if TYPE_CHECKING:
    from gossip.connectors.lake.location import Location

IDS_NAMED_MAX = 20

_UNIT = "tenant, policy_hash, unit_id"

CHECKS: tuple[tuple[str, str, str], ...] = (
    (
        "unit-missing",
        "an occurrence's unit is not in the ledger (after a scan was killed, the next scan repairs it)",
        (
            f"SELECT unit_id || '/' || coalesce(occurrence_id, rule_fingerprint, '') AS id FROM occurrence_rows "
            f"ANTI JOIN ledger_rows USING ({_UNIT})"
        ),
    ),
    (
        "unit-open",
        "an occurrence's unit is in the ledger, but not done, though nothing in it was lost (run the scan again)",
        (
            f"SELECT unit_id || '/' || coalesce(occurrence_id, rule_fingerprint, '') AS id FROM occurrence_rows "
            f"SEMI JOIN (SELECT * FROM ledger WHERE status = 'failed_retryable' AND losses = 0) USING ({_UNIT})"
        ),
    ),
    (
        "occurrence-twice",
        "an occurrence or event of a unit is there more than once",
        (
            f"SELECT any_value(coalesce(occurrence_id, rule_fingerprint, finding_id)) AS id FROM occurrence_rows "
            f"GROUP BY {_UNIT}, kind, coalesce(occurrence_id, rule_fingerprint, finding_id) HAVING count(*) > 1"
        ),
    ),
    (
        "unit-twice",
        "an attempt at a unit is in the ledger more than once",
        f"SELECT unit_id AS id FROM ledger_rows GROUP BY {_UNIT}, attempts HAVING count(*) > 1",
    ),
    (
        "unit-after-done",
        "a unit was done, and was written again",
        (
            f"SELECT unit_id AS id FROM ledger_rows WHERE status <> 'failed_retryable' "
            f"GROUP BY {_UNIT} HAVING count(*) > 1"
        ),
    ),
    (
        "count-differs",
        "the ledger counts other occurrences of a unit than there are",
        (
            f"SELECT unit_id AS id FROM "
            f"(SELECT {_UNIT}, arg_max(findings, attempts) AS counted FROM ledger_rows GROUP BY ALL) "
            f"LEFT JOIN (SELECT {_UNIT}, count(*) AS found FROM occurrence_rows WHERE kind = 'found' GROUP BY ALL) "
            f"USING ({_UNIT}) WHERE counted <> coalesce(found, 0)"
        ),
    ),
    (
        "status-shape",
        "a ledger row's status does not go with its count or its code",
        (
            "SELECT unit_id AS id FROM ledger_rows WHERE CASE status WHEN 'scanned_clean' THEN findings <> 0 "
            "WHEN 'scanned_with_findings' THEN findings < 1 WHEN 'skipped' THEN code IS NULL "
            "WHEN 'failed_permanent' THEN code IS NULL WHEN 'failed_retryable' THEN code IS NULL ELSE true END"
        ),
    ),
    (
        "seq-gap",
        "the commit numbers of a shard do not run from 1 without gaps",
        (
            "SELECT lane AS id FROM (SELECT lane, seq FROM occurrence_rows UNION SELECT lane, seq FROM ledger_rows) "
            "GROUP BY lane HAVING min(seq) <> 1 OR max(seq) <> count(*)"
        ),
    ),
    (
        "position-twice",
        "two rows of one commit have the same position",
        (
            "SELECT lane || '#' || seq || '.' || ordinal AS id FROM occurrence_rows GROUP BY lane, seq, ordinal "
            "HAVING count(*) > 1 UNION ALL SELECT lane || '#' || seq || '.' || ordinal FROM ledger_rows "
            "GROUP BY lane, seq, ordinal HAVING count(*) > 1"
        ),
    ),
    (
        "finding-conflict",
        "a finding id stands for two secrets or targets",
        (
            "SELECT finding_id AS id FROM occurrence_rows WHERE kind = 'found' GROUP BY tenant, finding_id "
            "HAVING count(DISTINCT secret_hash) > 1 OR count(DISTINCT target_id) > 1"
        ),
    ),
    (
        "kind-shape",
        "a row of occurrences has an unknown kind, or lacks what its kind needs",
        (
            "SELECT unit_id AS id FROM occurrence_rows WHERE CASE WHEN kind = 'found' THEN secret_hash IS NULL "
            "OR occurrence_id IS NULL OR finding_id IS NULL "
            "WHEN kind IN ('present', 'absent') THEN occurrence_id IS NULL OR finding_id IS NULL "
            "WHEN kind = 'removed' THEN occurrence_id IS NULL OR finding_id IS NULL OR path IS NOT NULL "
            "WHEN kind = 'on_branch' THEN occurrence_id IS NULL OR finding_id IS NULL OR path IS NULL "
            "WHEN kind = 'owned' THEN finding_id IS NULL "
            "WHEN kind IN ('retracted', 'restored') THEN rule_fingerprint IS NULL ELSE true END"
        ),
    ),
    (
        "triage-shape",
        "a verdict has an unknown status, no finding's id, or an end though it is no acceptance",
        (
            "SELECT finding_id AS id FROM triage_rows WHERE status NOT IN ('open', 'accepted', 'fixed', 'false') "
            "OR NOT regexp_full_match(finding_id, '[0-9a-f]{64}') OR (until IS NOT NULL AND status <> 'accepted')"
        ),
    ),
    (
        "triage-twice",
        "two verdicts on a finding have the same number, so that neither is the last",
        "SELECT finding_id AS id FROM triage_rows GROUP BY tenant, finding_id, seq HAVING count(*) > 1",
    ),
    (
        "preview-shape",
        "a preview shows more than four characters and a length, or a hash is no hash",
        (
            r"SELECT occurrence_id AS id FROM occurrence_rows WHERE kind = 'found' AND NOT ("
            r"regexp_full_match(preview, '(.{0,4}\.\.\.\([0-9]+\))?') "
            r"AND regexp_full_match(secret_hash, '[0-9a-f]{64}'))"
        ),
    ),
)
"""The invariants of a lake: (name, meaning of a violation, SQL that selects the `id` of each violating row)."""

TEXT_COLUMNS: tuple[tuple[str, str, str], ...] = (
    ("occurrence_rows", "target", "occurrence_id"),
    ("occurrence_rows", "description", "occurrence_id"),
    ("occurrence_rows", "author", "occurrence_id"),
    ("occurrence_rows", "email", "occurrence_id"),
    ("occurrence_rows", "preview", "occurrence_id"),
    ("occurrence_rows", "date", "occurrence_id"),
    ("ledger_rows", "target", "unit_id"),
    ("ledger_rows", "version", "unit_id"),
    ("ledger_rows", "detail", "unit_id"),
    ("ledger_rows", "array_to_string(loss_names, ' ')", "unit_id"),
    ("target_health_rows", "target", "target_id"),
    ("target_health_rows", "error", "target_id"),
    ("triage_rows", "reason", "finding_id"),
    ("triage_rows", "author", "finding_id"),
    ("liveness_rows", "endpoint", "secret_hash"),
    ("liveness_rows", "reason", "secret_hash"),
    ("liveness_rows", "array_to_string(facts, ' ')", "secret_hash"),
    ("run_rows", "array_to_string(targets, ' ')", "run_id"),
    ("run_rows", "array_to_string(loss_names, ' ')", "run_id"),
)
"""(table, text column, id column) that a secret could leak into. Paths may legitimately hold one; ids are digests."""


SMALL_FILE_BYTES = 32 * 1024 * 1024
SMALL_FILES_MAX = 64
"""A table with more small files than this is worth a compaction; each costs a query an open and a read."""
COMPACT_TARGET_BYTES = 128 * 1024 * 1024
SETTLED_ROWS_MIN = 2048

RUN_ROWS = 32_768
"""Rows that are sorted at once. Sorting holds several copies of them."""
PIECE_ROWS = 512
"""Rows that are read at once from each sorted run during the merge. Up to twice as many are in memory."""
_TRANSACTION = "compaction"
_ORDER = ("lane", "target_id")
"""Sort order of a merged file, so that row group statistics lead a reader to one shard's rows."""
_GROUPS = 128
"""Row groups per file, within the limits below. More would skip few rows, and every reader reads the list of all."""
_GROUP_ROWS_MIN, _GROUP_ROWS_MAX = 2048, 16_384
_FOOTERS_AT_ONCE = 8
_T = TypeVar("_T")

RETENTION_HOURS = 168
"""Hours that a file stays after no table refers to it. No reader or writer takes that long."""
DERIVED_RETENTION_HOURS = 24
"""The most for a derived table and for `target_health`, whose files are replaced all the time."""


@dataclass(frozen=True, slots=True)
class Compacted:
    """The number of files in one table before and after a compaction."""

    table: str
    files_before: int
    files_after: int


@dataclass(frozen=True, slots=True)
class Violation:
    """A check of `verify` that does not hold."""

    check: str
    meaning: str
    rows: int
    ids: tuple[str, ...]
    """The first IDS_NAMED_MAX of the rows' ids."""


@dataclass(frozen=True, slots=True)
class Verified:
    """The counts that `verify` checked, and the violations that it found."""

    occurrences: int
    units: int
    checks: int
    violations: tuple[Violation, ...]


def tables(place: Location) -> list[LakeTable]:
    """Open the event tables that exist. Raises LakeMissingError if there is none."""
    return [table for _, table in sorted(open_tables(place).items())]


def derived_tables(place: Location) -> list[LakeTable]:
    """Open the derived tables that exist."""
    found = []
    for name in DERIVED_TABLES:
        with suppress(LakeMissingError):
            found.append(place.table(name))
    return found


def needs_compaction(table: LakeTable, small_files_max: int | None = None) -> bool:
    """Whether a table, as of its last refresh, has more small files than allowed: by default SMALL_FILES_MAX."""
    return sum(size < SMALL_FILE_BYTES for size in table.sizes().values()) > (small_files_max or SMALL_FILES_MAX)


def sizes(place: Location) -> tuple[int, int]:
    """Return the number of data files and their total bytes. Raises LakeMissingError if there is no lake."""
    found = [size for table in tables(place) for size in table.sizes().values()]
    return len(found), sum(found)


def compact(place: Location, *, only_if_needed: bool = False, small_files_max: int | None = None) -> list[Compacted]:
    """Merge small files. Scans may go on meanwhile: they only add, and old files stay until `vacuum`.

    Raises RetryableError where another compaction came first.
    """
    from deltalake.exceptions import CommitFailedError

    done: list[Compacted] = []
    for table in tables(place):
        before = len(table.files())
        if not only_if_needed or needs_compaction(table, small_files_max):
            try:
                merge_files(table, COMPACT_TARGET_BYTES, _settled(table) if only_if_needed else ())
            except CommitFailedError as err:
                raise RetryableError(f"{table.shown}: another compaction came first; try again") from err
        done.append(Compacted(table.name, before, len(table.files())))
    return done


def _settled(table: LakeTable) -> list[str]:
    """The files that have more rows than all smaller ones together.

    Regular compactions leave them alone, so that they rewrite a row only a few times in its life, and not each time.
    """
    files = sorted((file.rows or 0, file.name) for file in table.data_files())
    rest, settled = sum(rows for rows, _ in files), []
    for rows, name in reversed(files):
        rest -= rows
        if rows <= max(rest, SETTLED_ROWS_MIN):
            break
        settled.append(name)
    return settled


def merge_files(table: LakeTable, target_bytes: int, kept: Collection[str] = ()) -> None:
    """Replace small files, except `kept`, by files of up to about `target_bytes`, in one commit that changes no row.

    The Delta library's own compaction is avoided: from 1.7 on, it marks text columns as Arrow string views, which
    readers based on pyarrow cannot filter. Files written here have the same types as those of every other commit.

    Raises CommitFailedError if another writer removed one of them meanwhile, and `GossipError`.
    """
    import pyarrow as pa
    from deltalake import CommitProperties, Transaction
    from deltalake.exceptions import CommitFailedError
    from deltalake.transaction import RemoveAction

    sizes, delta = {name: size for name, size in table.sizes().items() if name not in kept}, table.delta
    with guarded("compact it", table.shown):
        # deltalake 1.6.6 lets two compactions of the same files both commit, and then their rows are there twice. Of
        # two commits with one transaction id it refuses the second.
        alone = CommitProperties(
            app_transactions=[Transaction(_TRANSACTION, delta.version())], max_commit_retries=COMMIT_RETRIES_MAX
        )
        if not table.is_plain:
            delta.optimize.compact(target_size=target_bytes, commit_properties=alone)
            return
        groups = [group for group in _groups(sizes, target_bytes) if len(group) > 1]
        if not groups:
            return
        schema, now = pa.schema(delta.schema().to_arrow()), int(time.time() * 1000)
        added = [action for group in groups for action in _written(table, group, schema, now)]
        merged = [name for group in groups for name in group]
        table.refresh()  # other programs do not use that id
        if not table.sizes().keys() >= set(merged):
            raise CommitFailedError("its files were replaced meanwhile")
        removed = [RemoveAction(name, data_change=False, deletion_timestamp=now, size=sizes[name]) for name in merged]
        delta.create_write_transaction([*added, *removed], "append", delta.schema(), commit_properties=alone)
    table.refresh()


def _groups(sizes: Mapping[_T, int], target: int) -> Iterator[list[_T]]:
    """Yield groups whose sizes add up to at most `target`. The smallest come first, so large ones stay alone."""
    group: list[_T] = []
    total = 0
    for name in sorted(sizes, key=sizes.__getitem__):
        if total + sizes[name] > target:
            yield group
            group, total = [], 0
        group.append(name)
        total += sizes[name]
    yield group


def _written(table: LakeTable, names: list[str], schema: Any, now: int) -> list[Any]:
    """Write the rows of some files into a new one. Returns its add action, or no action if there are no rows."""
    import pyarrow.dataset as ds
    import pyarrow.parquet as pq
    from deltalake.transaction import AddAction

    source = table.dataset_of(names, schema)
    with ThreadPoolExecutor(_FOOTERS_AT_ONCE) as pool:
        parts = [part for file in pool.map(methodcaller("split_by_row_group"), source.get_fragments()) for part in file]
    sizes = {part: part.row_groups[0].num_rows for part in parts}
    count = sum(sizes.values())
    if not count:
        return []
    group_rows = min(max(count // _GROUPS, _GROUP_ROWS_MIN), _GROUP_ROWS_MAX)
    # A few row groups at a time: whatever its settings, Arrow reads ahead of a slow reader until all is in memory.
    portions = (ds.FileSystemDataset(some, schema, source.format) for some in _groups(sizes, _GROUP_ROWS_MAX))
    batches = (batch for portion in portions for batch in portion.to_batches(batch_size=_GROUP_ROWS_MAX))
    order = [name for name in _ORDER if name in schema.names and not schema.field(name).nullable]
    system, folder = table.location.filesystem(table.name)
    name = f"part-0-{uuid.uuid4()}.zstd.parquet"
    stats: dict[str, Any] = {"numRecords": count}
    with system.open_output_stream(folder + name) as file:
        with pq.ParquetWriter(file, schema, compression="zstd") as writer:
            for rows in in_tables(ordered(batches, schema, order), group_rows):
                writer.write_table(rows)
                if "lane" in order:
                    stats.setdefault("minValues", {"lane": rows["lane"][0].as_py()})
                    stats |= {"maxValues": {"lane": rows["lane"][-1].as_py()}, "nullCount": {"lane": 0}}
        size = file.tell()
    return [AddAction(name, size, {}, modification_time=now, data_change=False, stats=json.dumps(stats))]


def in_tables(batches: Iterable[Any], rows: int) -> Iterator[Any]:
    """Regroup `pyarrow.RecordBatch`es into tables of `rows` rows; the last one may have fewer."""
    import pyarrow as pa

    held: list[Any] = []
    count = 0
    for batch in batches:
        held.append(batch)
        count += batch.num_rows
        while count >= rows:
            table = pa.Table.from_batches(held)
            yield table.slice(0, rows)
            held, count = table.slice(rows).to_batches(), count - rows
    if count:
        yield pa.Table.from_batches(held)


def ordered(batches: Iterable[Any], schema: Any, columns: Sequence[str]) -> Iterator[Any]:
    """Yield the rows sorted by non-null text columns: sorted runs go to a temporary file and are then merged."""
    import pyarrow as pa

    if not columns:
        yield from batches
        return
    order = [(name, "ascending") for name in columns]
    with tempfile.TemporaryFile() as file:
        spans: list[range] = []
        with pa.ipc.new_file(file, schema, options=pa.ipc.IpcWriteOptions(compression="zstd")) as writer:
            for table in in_tables(batches, RUN_ROWS):
                first = writer.stats.num_record_batches
                writer.write_table(table.sort_by(order), max_chunksize=PIECE_ROWS)
                spans.append(range(first, writer.stats.num_record_batches))
        reader = pa.ipc.open_file(file)
        runs = [_Run(map(reader.get_batch, span), schema, columns) for span in spans]
        while runs := [run for run in runs if run.keys]:
            # No row that is still in the file comes before this one.
            bound = min(run.keys[-1] for run in runs)
            yield from pa.concat_tables([run.up_to(bound) for run in runs]).sort_by(order).to_batches()


class _Run:
    """A sorted run whose next rows are in memory. `keys` are the sort keys of those rows; empty at the end."""

    def __init__(self, pieces: Iterator[Any], schema: Any, columns: Sequence[str]) -> None:
        self._pieces, self._columns = pieces, columns
        self._rows = schema.empty_table()
        self.keys: list[tuple[str, ...]] = []
        self._fill()

    def up_to(self, bound: tuple[str, ...]) -> Any:
        """Take the rows in memory that do not come after a key."""
        count = bisect_right(self.keys, bound)
        taken, self._rows = self._rows.slice(0, count), self._rows.slice(count)
        del self.keys[:count]
        self._fill()
        return taken

    def _fill(self) -> None:
        """Refill early: the run with the fewest rows in memory limits how many all runs yield in one step."""
        import pyarrow as pa

        if len(self.keys) < PIECE_ROWS and (piece := next(self._pieces, None)) is not None:
            self._rows = pa.Table.from_batches([*self._rows.to_batches(), piece])
            self.keys += zip(*(piece[name].to_pylist() for name in self._columns), strict=True)


def vacuum(
    place: Location, *, retention_hours: int = RETENTION_HOURS, dry_run: bool = False, force: bool = False
) -> dict[str, int]:
    """Remove expired log entries, and files unreferenced for `retention_hours`, including those of dead writers.

    Returns the number of files by table. Raises MisuseError for less than RETENTION_HOURS without `force`: a running
    query or scan may need the files.
    """
    if retention_hours < 0:
        raise MisuseError(f"retention of {retention_hours} hours: give 0 or more")
    if retention_hours < RETENTION_HOURS and not force:
        raise MisuseError(
            f"retention of {retention_hours} hours: queries and scans that run now may need files younger than "
            f"{RETENTION_HOURS} hours; end them all and force it, or keep more"
        )
    removed: dict[str, int] = {}
    for table in (*tables(place), *derived_tables(place)):
        replaced = table.name in (*DERIVED_TABLES, TARGET_HEALTH)
        hours = min(retention_hours, DERIVED_RETENTION_HOURS) if replaced else retention_hours
        with guarded("vacuum it", table.shown):
            names = table.delta.vacuum(
                retention_hours=hours, dry_run=dry_run, enforce_retention_duration=False, full=True
            )
            if not dry_run:
                table.delta.cleanup_metadata()
        removed[table.name] = len(names)
    return removed


def verify(place: Location, holds_secret: Callable[[str], bool] | None = None) -> Verified:
    """Check that the tables agree, that ids are unique, and that no column holds a secret.

    `holds_secret` is called with every distinct text except ids and paths. No scan should be running: its half-written
    commit would be reported. Raises `GossipError` if the lake cannot be read.
    """
    place = place.cached()
    found = open_tables(place)
    damaged = [_files_damaged(table, names) for table in found.values() if (names := _damaged(table))]
    if damaged:
        return Verified(0, 0, 1, tuple(damaged))  # the other checks need all rows
    violations: list[Violation] = [_columns_unknown(table) for table in found.values() if _extra_columns(table)]
    with closing(connect_rows({name: table.dataset() for name, table in found.items()})) as connection, Explained():
        for check, meaning, text in CHECKS:
            count, ids = _one(connection, f"SELECT count(*), list(id ORDER BY id)[:{IDS_NAMED_MAX}] FROM ({text})")
            if count:
                violations.append(Violation(check, meaning, count, tuple(map(str, ids))))
        if holds_secret is not None:
            violations.extend(_texts_with_secrets(connection, holds_secret))
        violations.extend(_shards_ahead(connection, found))
        (occurrences,) = _one(connection, "SELECT count(*) FROM occurrences")
        (units,) = _one(connection, "SELECT count(*) FROM ledger")
    violations.extend(_derived_differing(place))
    return Verified(occurrences, units, len(CHECKS) + 5, tuple(violations))


def _derived_differing(place: Location) -> Iterator[Violation]:
    from gossip.connectors.lake.comparison import differing_ids

    for table in derived_tables(place):
        if ids := _damaged(table) or differing_ids(place, table):
            meaning = f"the table {table.name} differs from its view; run `gossip lake rebuild`"
            yield Violation("table-differs", meaning, len(ids), tuple(ids[:IDS_NAMED_MAX]))


def _one(connection: Any, text: str) -> tuple[Any, ...]:
    row: tuple[Any, ...] = connection.execute(text).fetchone()
    return row


def _damaged(table: LakeTable) -> list[str]:
    """Data files that are gone, or have another size than when they were written."""
    written = table.sizes()
    with guarded("list its files", table.shown):
        system, folder = table.location.filesystem(table.name)
        found = system.get_file_info([folder + name for name in written])
    return sorted(name for (name, size), file in zip(written.items(), found, strict=True) if file.size != size)


def _files_damaged(table: LakeTable, names: list[str]) -> Violation:
    meaning = f"files of {table.name} are gone or were cut short; put them back from a backup"
    return Violation("file-damaged", meaning, len(names), tuple(names[:IDS_NAMED_MAX]))


def _extra_columns(table: LakeTable) -> list[str]:
    return sorted({field.name for field in table.delta.schema().fields} - {c.name for c in TABLES[table.name]})


def _columns_unknown(table: LakeTable) -> Violation:
    extra = _extra_columns(table)
    meaning = f"{table.name} has columns that Gossip does not write and cannot vouch for"
    return Violation("column-unknown", meaning, len(extra), tuple(extra[:IDS_NAMED_MAX]))


def _texts_with_secrets(connection: Any, holds_secret: Callable[[str], bool]) -> list[Violation]:
    """Return a violation for each column with a secret-like text. It names the rows, never the text."""
    found: list[Violation] = []
    for rows, column, identity in TEXT_COLUMNS:
        cursor = connection.execute(
            f"SELECT {column}, min({identity}), count(*) FROM {rows} WHERE {column} <> '' GROUP BY 1"
        )
        ids: list[str] = []
        count = 0
        while batch := cursor.fetchmany(1024):
            for text, row, number in batch:
                if holds_secret(text):
                    ids.append(str(row))
                    count += number
        if count:
            meaning = f"column {column} of {rows} holds what a rule takes for a secret"
            found.append(Violation("secret-like", meaning, count, tuple(sorted(ids)[:IDS_NAMED_MAX])))
    return found


def _shards_ahead(connection: Any, found: dict[str, LakeTable]) -> list[Violation]:
    """Return a violation for shards whose rows have a later commit number than the log."""
    wrong: list[str] = []
    for name, rows in ((OCCURRENCES, "occurrence_rows"), (LEDGER, "ledger_rows")):
        if name not in found:
            continue
        for shard, last in connection.execute(
            f"SELECT lane, max(seq) FROM {rows} GROUP BY lane ORDER BY lane"
        ).fetchall():
            if found[name].shard_version(shard) < last:
                wrong.append(f"{name}:{shard}")
    meaning = "the rows of a shard have a commit number that its log does not have"
    return [Violation("seq-unlogged", meaning, len(wrong), tuple(wrong[:IDS_NAMED_MAX]))] if wrong else []
