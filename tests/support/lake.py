"""Findings, units and shards of the lake tests, made from numbers."""

from __future__ import annotations

import hashlib
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING, Any

from gossip.connectors.lake.location import location
from gossip.connectors.lake.shard import CommitShard
from gossip.connectors.lake.table import append_next
from gossip.schemas.finding import Finding
from gossip.schemas.ledger import ShardContext, UnitRecord
from gossip.schemas.live import CheckRow, VerificationResult
from gossip.schemas.rows import liveness_columns
from gossip.schemas.tables import FORMER_ID, LEDGER, LIVENESS, META_VERSION, OCCURRENCES

if TYPE_CHECKING:
    from pathlib import Path

    from gossip.connectors.lake.location import Location

START = datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC)
RULE_FINGERPRINT = hashlib.sha256(b"rule").hexdigest()


def digest(*parts: object) -> str:
    """64 hex digits made of `parts`."""
    return hashlib.sha256(repr(parts).encode()).hexdigest()


def context(run: str = "run-1", policy: str = "policy") -> ShardContext:
    """A shard's context."""
    return ShardContext("default", digest(policy), digest("rules"), run)


def finding(number: int, *, secret: int | None = None, **changes: Any) -> Finding:
    """Occurrence `number`, of secret `secret` (default: its own)."""
    which = number if secret is None else secret
    values: dict[str, Any] = {
        "finding_id": digest("finding", which),
        "occurrence_id": digest("occurrence", number),
        "rule_id": "token",
        "description": "Token of the tests.",
        "confidence": 8,
        "level": "high",
        "secret_hash": digest("secret", which),
        "preview": "GSPT...(20)",
        "target": "repo",
        "path": f"src/file{number}.py",
        "start": 10 * number,
        "end": 10 * number + 20,
        "line": number + 1,
        "column": 1,
        "end_line": number + 1,
        "end_column": 21,
        "object_id": digest("blob", number)[:40],
        "commit": digest("commit", number)[:40],
        "author": "Ann",
        "email": "ann@example.com",
        "date": f"2025-01-{1 + number % 28:02d}T00:00:00+00:00",
        "rule_fingerprint": RULE_FINGERPRINT,
    }
    return Finding(**(values | changes))


def unit(number: int, findings: list[Finding] | None = None, **changes: Any) -> UnitRecord:
    """Unit `number`; without findings given, it has `number % 3` of its own."""
    own = [finding(10 * number + k) for k in range(number % 3)] if findings is None else findings
    values: dict[str, Any] = {
        "unit_id": f"unit-{number}",
        "target": "repo",
        "target_id": digest("repo"),
        "kind": "pack",
        "version": f"{number}..{number + 1}",
        "findings": own,
        "documents": 1,
        "bytes": 100,
    }
    return UnitRecord(**(values | changes))


def asking(secret: int, said: VerificationResult, hour: int = 0, **changes: Any) -> CheckRow:
    """What a provider has said of secret `secret`, so many hours after START."""
    at = START + timedelta(hours=hour)
    values: dict[str, Any] = {
        "tenant": "default",
        "secret_hash": digest("secret", secret),
        "run_id": "verify-1",
        "check_key": digest("check", secret),
        "with_key": "",
        "rule_id": "token",
        "check_digest": digest("check"),
        "endpoint": "api.example.com",
        "said": said,
        "asked_at": at,
        "due_at": at + timedelta(days=1),
    }
    return CheckRow(**(values | changes))


def record_askings(folder: Path, *rows: CheckRow) -> None:
    """One commit to the table `liveness` of the lake at a folder."""
    append_next(location(str(folder)).table(LIVENESS, create=True), partial(liveness_columns, rows))


class Clock:
    """A clock that goes on by a second whenever it is asked."""

    def __init__(self) -> None:
        self.now = START

    def __call__(self) -> datetime:
        """The next second."""
        self.now += timedelta(seconds=1)
        return self.now


def shard(place: Path | Location, name: str = "lane-00", **options: Any) -> CommitShard:
    """A commit shard of the lake at a folder."""
    where = place if not hasattr(place, "joinpath") else location(str(place))
    options.setdefault("context", context())
    options.setdefault("clock", Clock())
    return CommitShard(where, name, **options)  # type: ignore[arg-type]


def age(place: Location, version: int = 2) -> None:
    """Give a lake format 2 or 3. Its findings keep their ids."""
    from deltalake import write_deltalake

    for name in (OCCURRENCES, LEDGER):
        table = place.table(name)
        if name == OCCURRENCES:
            rows = table.dataset().to_table().drop_columns(["role", FORMER_ID] if version == 2 else ["role"])
            write_deltalake(table.delta, rows, mode="overwrite", schema_mode="overwrite")
        table.delta.alter.set_table_properties({META_VERSION: str(version)}, raise_if_not_exists=False)
