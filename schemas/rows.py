"""Converts findings, events, units and runs to columns of the lake's tables, without creating an object per row.

Text that is not valid UTF-8 (lone surrogates in a name) is stored with those characters escaped; it is not an error.
"""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import fields
from datetime import datetime
from operator import attrgetter
from typing import Any, NamedTuple

from gossip.schemas.credentials import without_credentials
from gossip.schemas.finding import FINDING_FIELDS, LINK, Finding, Part
from gossip.schemas.ledger import DETAIL_CHARS_MAX, LOSS_NAMES_MAX, Event, RunRecord, ShardContext, Status, UnitRecord
from gossip.schemas.live import CheckRow, Facts
from gossip.schemas.summary import Loss, Summary
from gossip.schemas.tables import FORMER_ID, KIND_FOUND, LEDGER, NAME_HASH, OCCURRENCES, RUNS, TABLES, arrow_schema
from gossip.schemas.triage import REOPENED, Verdict

_END, _ESCAPED_END = ": ", ":\\x20"
_LENGTH = re.compile(r"\((\d{1,18})\)\Z")
_EVENT_FIELDS = frozenset(f.name for f in fields(Event)) - {"kind"}
STORED_FIELDS = tuple(name for name in FINDING_FIELDS if name in {column.name for column in TABLES[OCCURRENCES]})
"""The fields of a finding that are also columns of the lake."""
FINDING_ROW = tuple(name for name in STORED_FIELDS if name != "parts")
_FINDING_COLUMNS = tuple(name for name in STORED_FIELDS if name != "target")

Columns = dict[str, list[Any]]


class Stamp(NamedTuple):
    """The context, shard, sequence number and time that all rows of one commit share."""

    context: ShardContext
    shard: str
    seq: int
    now: datetime


class Accepted(NamedTuple):
    """A unit as a shard will write it: the findings and events that the lake lacks, and its ledger values."""

    record: UnitRecord
    findings: Sequence[Finding]
    events: Sequence[Event]
    total: int
    """Occurrences of the unit in the lake once this is written."""
    status: Status
    attempts: int


def secret_bytes(preview: str) -> int | None:
    """Return the secret's length as given in its preview, or None if the preview has none."""
    found = _LENGTH.search(preview)
    return int(found[1]) if found else None


def occurrence_columns(units: Iterable[Accepted], stamp: Stamp) -> Columns:
    """Columns of `occurrences` for a commit, all of equal length. Each unit's findings come before its events."""
    owners: list[UnitRecord] = []
    items: list[Finding | Event] = []
    for unit in units:
        new: list[Finding | Event] = [*unit.findings, *unit.events]
        items.extend(new)
        owners.extend([unit.record] * len(new))
    columns = _shard_columns(owners, stamp)
    count = len(items)
    columns["seen_at"] = [stamp.now] * count
    columns["kind"] = [KIND_FOUND if type(item) is Finding else item.kind for item in items]  # type: ignore[union-attr]
    for name in _FINDING_COLUMNS:
        get: Callable[[Any], Any] = attrgetter(name)
        if name in _EVENT_FIELDS:
            columns[name] = [get(item) if type(item) is Finding else get(item) or None for item in items]
        else:
            columns[name] = [get(item) if type(item) is Finding else None for item in items]
    columns["facts"] = [_stored_facts(item) for item in items]
    columns["parts"] = [parts and [_part_text(part) for part in parts] for parts in columns["parts"]]
    columns[FORMER_ID] = [(item.former_id or None) if type(item) is Finding else None for item in items]
    columns["secret_bytes"] = [None if text is None else secret_bytes(text) for text in columns["preview"]]
    return columns


def stored_finding(row: Sequence[Any]) -> Finding:
    """Rebuild a finding from the columns FINDING_ROW. It lacks `parts` and the fields that the lake does not store."""
    given = {name: value for name, value in zip(FINDING_ROW, row, strict=True) if value is not None}
    facts = dict(text.partition("=")[::2] for text in given.get("facts", ()))
    given |= {name: tuple(value) for name, value in given.items() if isinstance(value, list)}
    given |= {LINK: facts.pop(LINK, ""), NAME_HASH: facts.pop(NAME_HASH, ""), "facts": tuple(facts.items())}
    return Finding(**given)


def _stored_facts(finding: Finding | Event) -> list[str] | None:
    if isinstance(finding, Event):
        return fact_texts(((REOPENED, finding.reopened),)) if finding.reopened else None
    more = (LINK, finding.link), (NAME_HASH, finding.name_hash)
    return fact_texts((*finding.facts, *(fact for fact in more if fact[1])))


def fact_texts(facts: Facts) -> list[str]:
    """Format facts as the lake stores them: `name=value`."""
    return [f"{name}={value}" for name, value in facts]


def _part_text(part: Part) -> str:
    return f"{part.rule_id}@{part.line}:{part.column}={part.secret_hash}"


def ledger_columns(units: Sequence[Accepted], stamp: Stamp) -> Columns:
    """Columns of `ledger` for a commit: one row per unit."""
    records = [unit.record for unit in units]
    columns = _shard_columns(records, stamp)
    for name in ("kind", "version", "documents", "bytes", "started_at"):
        columns[name] = [getattr(record, name) for record in records]
    columns["status"] = [unit.status.label for unit in units]
    columns["code"] = [record.code or None for record in records]
    columns["detail"] = [without_credentials(record.detail[:DETAIL_CHARS_MAX]) or None for record in records]
    columns["attempts"] = [unit.attempts for unit in units]
    columns["findings"] = [unit.total for unit in units]
    columns["rules_digest"] = [stamp.context.rules_digest] * len(records)
    columns["recorded_at"] = [stamp.now] * len(records)
    columns["skipped"] = [counts_text(record.skipped) for record in records]
    columns["suppressed"] = [counts_text(record.suppressed) for record in records]
    columns["losses"] = [len(record.losses) for record in records]
    columns["loss_counts"] = [counts_text(Counter(loss.kind for loss in record.losses)) for record in records]
    columns["loss_names"] = [loss_names(record.losses[:LOSS_NAMES_MAX]) for record in records]
    return columns


def run_columns(run: RunRecord, summary: Summary) -> Columns:
    """Columns of `runs` for one run: its record, and the totals that users saw."""
    row = {
        "run_id": run.run_id,
        "tenant": run.tenant,
        "status": summary.status,
        "config_digest": run.config_digest,
        "policy_hash": summary.policy_hash,
        "rules_digest": run.rules_digest,
        "rules": summary.rules,
        "rule_fingerprints": sorted(f"{rule}={fingerprint}" for rule, fingerprint in run.rule_fingerprints),
        "targets": [without_credentials(target) for target in summary.targets],
        "units": summary.units,
        "documents": summary.documents,
        "bytes": summary.bytes,
        "findings": summary.findings,
        "skipped": counts_text(summary.skipped),
        "suppressed": counts_text(summary.suppressed),
        "losses": sum(summary.losses.values()),
        "loss_counts": counts_text(summary.losses),
        "loss_names": loss_names(summary.losses_named),
        "started_at": run.started_at,
        "finished_at": run.finished_at,
        "duration_ms": round(summary.seconds * 1000),
        "gossip_version": summary.version,
    }
    return {name: [value] for name, value in row.items()}


def triage_columns(verdicts: Sequence[Verdict], tenant: str, seq: int) -> Columns:
    """Columns of `triage` for a commit: one row per triage decision."""
    columns: Columns = {f.name: [getattr(verdict, f.name) for verdict in verdicts] for f in fields(Verdict)}
    columns["reason"] = [verdict.reason or None for verdict in verdicts]
    columns["tenant"] = [tenant] * len(verdicts)
    columns["seq"] = [seq] * len(verdicts)
    return columns


def liveness_columns(rows: Sequence[CheckRow], seq: int) -> Columns:
    """Columns of `liveness` for a commit: one row per verification."""
    columns: Columns = {f.name: [getattr(row, f.name) for row in rows] for f in fields(CheckRow)}
    said = columns.pop("said")
    return columns | {
        "seq": [seq] * len(rows),
        "status": [one.status for one in said],
        "reason": [one.reason or None for one in said],
        "code": [one.code for one in said],
        "facts": [fact_texts(one.facts) for one in said],
    }


def arrow_table(table: str, columns: Columns) -> Any:
    """Build a `pyarrow.Table` from all columns of a table, given in any order."""
    import pyarrow as pa

    schema = arrow_schema(table)
    if columns.keys() != set(schema.names):
        odd = sorted(columns.keys() ^ set(schema.names))
        msg = f"columns given and columns of {table} differ in {odd}"
        raise AssertionError(msg)
    arrays = []
    for field in schema:
        try:
            arrays.append(pa.array(columns[field.name], field.type))
        except UnicodeEncodeError:
            arrays.append(pa.array([encodable(value) for value in columns[field.name]], field.type))
    return pa.Table.from_arrays(arrays, schema=schema)


def counts_text(counts: Counter[str]) -> str:
    """Counters as a JSON object with sorted names."""
    return json.dumps(dict(sorted(counts.items())), separators=(",", ":"))


def loss_names(losses: Iterable[Loss]) -> list[str]:
    """Format losses as `kind: where: why`. A `: ` inside `where` is escaped, so that `loss_of` can parse the text."""
    return [
        without_credentials(
            _END.join(part for part in (loss.kind, loss.where.replace(_END, _ESCAPED_END), loss.detail) if part)
        )
        for loss in losses
    ]


def loss_of(text: str) -> Loss:
    """Parse a text of `loss_names` back into a loss."""
    kind, _, rest = text.partition(_END)
    where, _, detail = rest.partition(_END)
    return Loss(kind, where.replace(_ESCAPED_END, _END), detail)


def _shard_columns(owners: Sequence[UnitRecord], stamp: Stamp) -> Columns:
    count = len(owners)
    context = stamp.context
    return {
        "tenant": [context.tenant] * count,
        "lane": [stamp.shard] * count,
        "seq": [stamp.seq] * count,
        "ordinal": list(range(count)),
        "run_id": [context.run_id] * count,
        "policy_hash": [owner.policy or context.policy_hash for owner in owners],
        "unit_id": [owner.unit_id for owner in owners],
        "target": [without_credentials(owner.target) for owner in owners],
        "target_id": [owner.target_id for owner in owners],
    }


def encodable(value: Any) -> Any:
    """Return the value as the lake stores it, with characters that UTF-8 cannot encode escaped."""
    if isinstance(value, str):
        return value.encode("utf-8", "backslashreplace").decode()
    return [encodable(part) for part in value] if isinstance(value, (list, tuple)) else value


_ALL = {column.name for column in TABLES[OCCURRENCES]}
assert set(_FINDING_COLUMNS) <= _ALL, "a field of Finding has no column"
assert "secret" not in {c.name for table in (OCCURRENCES, LEDGER, RUNS) for c in TABLES[table]}
