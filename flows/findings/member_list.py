"""`gossip targets expand`: prints what the names of organisations and images stand for."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from typing import Any, NamedTuple

from gossip.connectors.git.remote.urls import organisation_advice
from gossip.connectors.hosts.listing import checked_name
from gossip.connectors.report.display import visible
from gossip.flows.findings.query import default_format, write_answer
from gossip.flows.process.stdio import say
from gossip.flows.targets.naming import is_organisation
from gossip.flows.targets.organisations import Expansion, checked_expansion, listings_of
from gossip.flows.targets.repository_parts import name_with_pull_refs, pull_options
from gossip.flows.targets.urls import is_image
from gossip.flows.targets.waits import say_waits
from gossip.schemas.credentials import without_credentials
from gossip.schemas.errors import MisuseError
from gossip.schemas.repositories import Repository
from gossip.schemas.summary import ANONYMOUS, EXIT_CLEAN, EXIT_INCOMPLETE, Loss

_FIELDS = ("host", *(name for name in Repository._fields if name != "api"))
_TABLE_FIELDS = ("path", "visibility", "fork", "archived", "language", "size", "pushed")
_TAG_FIELDS = ("name", "host", "repository", "tag", "digest")
_UNKNOWN = "not the name of an organisation or of images, such as org://github.com/acme or oci://HOST/app?tags=*"


class _Rows(NamedTuple):
    """Rows in memory, in the form that `write_answer` takes."""

    columns: tuple[str, ...]
    records: list[dict[str, Any]]

    def rows(self) -> Iterator[tuple[Any, ...]]:
        return (tuple(record[name] for name in self.columns) for record in self.records)

    def close(self) -> None:
        self.records.clear()


def list_members(names: Sequence[str], fmt: str | None, output: str | None) -> int:
    """Write the repositories or tags of the names, or in a format their fields. Returns the exit code."""
    for name in names:
        if not (is_organisation(name) or is_image(name)):
            raise MisuseError(f"{name}: {organisation_advice(name) or _UNKNOWN}")
    if len(set(map(is_image, names))) > 1:
        raise MisuseError("organisations and images have different fields; list them separately")
    if fmt is None and os.path.splitext(output or "")[1].lower() not in ("", ".txt", ".list"):
        fmt = default_format(output)
    if fmt == "parquet":
        raise MisuseError(f"{output}: a listing is written as .txt, .jsonl or .csv")
    say_waits()
    if is_image(names[0]):
        return _list_tags(names, fmt, output)
    expansion = checked_expansion(names, (), listings_of(names))
    write_answer(_rows(expansion, fmt), fmt or "lines", output)
    remarks = [f"{one.name}: {ANONYMOUS}" for one in expansion.listings if one.anonymous and one.repositories]
    return _end(expansion.losses, remarks)


def _list_tags(names: Sequence[str], fmt: str | None, output: str | None) -> int:
    from gossip.connectors.images.listing import ImageListing
    from gossip.connectors.images.names import parse_name

    records, losses = dict[str, dict[str, Any]](), list[Loss]()
    for text, name in {text: parse_name(text) for text in names}.items():
        listing = ImageListing(name, tags_only=True)
        losses += [Loss(listing.error.loss_kind, text, str(listing.error))] if listing.error else listing.losses
        for repository, tag, digest in listing.images:
            one = name.of_tag(repository, tag)
            records[one] = dict(zip(_TAG_FIELDS, (one, name.host, repository, tag, digest), strict=True))
    write_answer(_Rows(_TAG_FIELDS if fmt else ("name",), list(records.values())), fmt or "lines", output)
    return _end(losses)


def _end(losses: Sequence[Loss], remarks: Sequence[str] = ()) -> int:
    for remark in (*remarks, *(f"{loss.where}: {loss.detail}" for loss in losses)):
        say(f"gossip: {visible(remark)}\n")
    return EXIT_INCOMPLETE if losses else EXIT_CLEAN


def _rows(expansion: Expansion, fmt: str | None) -> _Rows:
    if fmt is None:
        return _Rows(("name",), [{"name": one} for one in dict.fromkeys(_lines(expansion))])
    records = {
        one.url: {"host": listing.host, **one._asdict(), "created": _time(one.created), "pushed": _time(one.pushed)}
        for listing in expansion.listings
        for one in listing.repositories
    }
    return _Rows(_TABLE_FIELDS if fmt == "table" else _FIELDS, list(records.values()))


def _lines(expansion: Expansion) -> Iterator[str]:
    """Yield the targets as a list can name them."""
    named = ((checked_name(listing.name), listing.repositories) for listing in expansion.listings)
    with_pulls = {one: name_with_pull_refs(name, one) for name, its in named if pull_options(name) for one in its}
    for entry in expansion.listed:
        yield without_credentials(with_pulls.get(entry.repository, entry.name) if entry.repository else entry.name)


def _time(seconds: float | None) -> datetime | None:
    return None if seconds is None else datetime.fromtimestamp(seconds, UTC)
