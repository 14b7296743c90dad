"""`gossip targets expand`: prints what the names of organisations stand for."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from typing import Any, NamedTuple

from gossip.connectors.git.remote.urls import organisation_advice
from gossip.connectors.report.display import visible
from gossip.flows.findings.query import default_format, write_answer
from gossip.flows.process.stdio import say
from gossip.flows.targets.naming import is_organisation
from gossip.flows.targets.organisations import Expansion, checked_expansion, listings_of
from gossip.flows.targets.waits import say_waits
from gossip.schemas.credentials import without_credentials
from gossip.schemas.errors import MisuseError
from gossip.schemas.repositories import Repository
from gossip.schemas.summary import ANONYMOUS, EXIT_CLEAN, EXIT_INCOMPLETE

_FIELDS = ("host", *(name for name in Repository._fields if name != "api"))
_TABLE_FIELDS = ("path", "visibility", "fork", "archived", "language", "size", "pushed")


class _Rows(NamedTuple):
    """Rows in memory, in the form that `write_answer` takes."""

    columns: tuple[str, ...]
    records: list[dict[str, Any]]

    def rows(self) -> Iterator[tuple[Any, ...]]:
        return (tuple(record[name] for name in self.columns) for record in self.records)

    def close(self) -> None:
        self.records.clear()


def list_members(names: Sequence[str], fmt: str | None, output: str | None) -> int:
    """Write the targets of the names, or in a format the fields of their repositories. Returns the exit code."""
    for name in names:
        if not is_organisation(name):
            advice = organisation_advice(name) or "not the name of an organisation, such as org://github.com/acme"
            raise MisuseError(f"{name}: {advice}")
    if fmt is None and os.path.splitext(output or "")[1].lower() not in ("", ".txt", ".list"):
        fmt = default_format(output)
    if fmt == "parquet":
        raise MisuseError(f"{output}: a listing is written as .txt, .jsonl or .csv")
    say_waits()
    expansion = checked_expansion(names, (), listings_of(names))
    write_answer(_rows(expansion, fmt), fmt or "lines", output)
    remarks = [f"{one.name}: {ANONYMOUS}" for one in expansion.listings if one.anonymous and one.repositories]
    for remark in (*remarks, *(f"{loss.where}: {loss.detail}" for loss in expansion.losses)):
        say(f"gossip: {visible(remark)}\n")
    return EXIT_INCOMPLETE if expansion.losses else EXIT_CLEAN


def _rows(expansion: Expansion, fmt: str | None) -> _Rows:
    if fmt is None:
        return _Rows(("name",), [{"name": one} for one in dict.fromkeys(map(without_credentials, expansion.names))])
    records = {
        one.url: {"host": listing.host, **one._asdict(), "created": _time(one.created), "pushed": _time(one.pushed)}
        for listing in expansion.listings
        for one in listing.repositories
    }
    return _Rows(_TABLE_FIELDS if fmt == "table" else _FIELDS, list(records.values()))


def _time(seconds: float | None) -> datetime | None:
    return None if seconds is None else datetime.fromtimestamp(seconds, UTC)
