"""Maintenance of a lake: compacting small files, removing old ones, and verifying that its tables agree."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.merging import merge_files
from gossip.connectors.lake.storage import guarded
from gossip.connectors.lake.table import LakeTable
from gossip.connectors.lake.views import Explained, connect, open_tables
from gossip.schemas.errors import MisuseError, RetryableError
from gossip.schemas.tables import LEDGER, OCCURRENCES, TABLES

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
            f"SELECT any_value(coalesce(occurrence_id, rule_fingerprint)) AS id FROM occurrence_rows "
            f"GROUP BY {_UNIT}, kind, coalesce(occurrence_id, rule_fingerprint) HAVING count(*) > 1"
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

RETENTION_HOURS = 168
"""Hours that a file stays after no table refers to it. No reader or writer takes that long."""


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
    """Open the tables that exist. Raises LakeMissingError if there is none."""
    return [table for _, table in sorted(open_tables(place).items())]


def needs_compaction(table: LakeTable) -> bool:
    """Whether a table has more than SMALL_FILES_MAX small files. Reads the log as it was at the last refresh."""
    return sum(size < SMALL_FILE_BYTES for size in table.sizes().values()) > SMALL_FILES_MAX


def sizes(place: Location) -> tuple[int, int]:
    """Return the number of data files and their total bytes. Raises LakeMissingError if there is no lake."""
    found = [size for table in tables(place) for size in table.sizes().values()]
    return len(found), sum(found)


def compact(place: Location, *, only_if_needed: bool = False) -> list[Compacted]:
    """Merge small files. Scans may go on meanwhile: they only add, and old files stay until `vacuum`.

    Raises RetryableError where another compaction came first.
    """
    from deltalake.exceptions import CommitFailedError

    done: list[Compacted] = []
    for table in tables(place):
        before = len(table.files())
        if not only_if_needed or needs_compaction(table):
            try:
                merge_files(table, COMPACT_TARGET_BYTES)
            except CommitFailedError as err:
                raise RetryableError(f"{table.shown}: another compaction came first; try again") from err
        done.append(Compacted(table.name, before, len(table.files())))
    return done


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
    for table in tables(place):
        with guarded("vacuum it", table.shown):
            names = table.delta.vacuum(
                retention_hours=retention_hours, dry_run=dry_run, enforce_retention_duration=False, full=True
            )
            if not dry_run:
                table.delta.cleanup_metadata()
        removed[table.name] = len(names)
    return removed


def verify(place: Location, holds_secret: Callable[[str], bool] | None = None) -> Verified:
    """Check that ledger and occurrences agree, that ids are unique, and that no column holds a secret.

    `holds_secret` is called with every distinct text except ids and paths. No scan should be running: its half-written
    commit would be reported. Raises `GossipError` if the lake cannot be read.
    """
    found = {table.name: table for table in tables(place)}
    damaged = [_files_damaged(table, names) for table in found.values() if (names := _damaged(table))]
    if damaged:
        return Verified(0, 0, 1, tuple(damaged))  # the other checks need all rows
    violations: list[Violation] = [_columns_unknown(table) for table in found.values() if _extra_columns(table)]
    with closing(connect(place)) as connection, Explained():
        for check, meaning, text in CHECKS:
            count, ids = _one(connection, f"SELECT count(*), list(id ORDER BY id)[:{IDS_NAMED_MAX}] FROM ({text})")
            if count:
                violations.append(Violation(check, meaning, count, tuple(map(str, ids))))
        if holds_secret is not None:
            violations.extend(_texts_with_secrets(connection, holds_secret))
        violations.extend(_shards_ahead(connection, found))
        (occurrences,) = _one(connection, "SELECT count(*) FROM occurrences")
        (units,) = _one(connection, "SELECT count(*) FROM ledger")
    return Verified(occurrences, units, len(CHECKS) + 4, tuple(violations))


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
    return Violation(
        "file-damaged",
        f"files of {table.name} are gone or were cut short; put them back from a backup",
        len(names),
        tuple(names[:IDS_NAMED_MAX]),
    )


def _extra_columns(table: LakeTable) -> list[str]:
    return sorted({field.name for field in table.delta.schema().fields} - {c.name for c in TABLES[table.name]})


def _columns_unknown(table: LakeTable) -> Violation:
    extra = _extra_columns(table)
    return Violation(
        "column-unknown",
        f"{table.name} has columns that Gossip does not write and cannot vouch for",
        len(extra),
        tuple(extra[:IDS_NAMED_MAX]),
    )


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
