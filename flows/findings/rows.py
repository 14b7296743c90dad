"""Completes the findings of a lake from their targets, if these are on this machine: current paths and source lines."""

from __future__ import annotations

import os
from contextlib import suppress
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from gossip.connectors.git.detect import is_repository
from gossip.connectors.report.rows import Row, with_lines
from gossip.connectors.report.today import commit_time, presence_of
from gossip.connectors.state.folder import is_state, open_state
from gossip.engine.roles import role_of
from gossip.flows.findings.text import status_words
from gossip.flows.run.config import config_of
from gossip.flows.run.keys import given_key
from gossip.flows.run.lake_names import usual_state
from gossip.schemas.detection import Detection
from gossip.schemas.errors import GossipError
from gossip.schemas.finding import EXPIRES, LINK, LOCATION
from gossip.schemas.git_messages import is_message
from gossip.schemas.live import SecretPlace
from gossip.schemas.roles import ROLE_RANKS
from gossip.schemas.tables import NAME_HASH

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from gossip.connectors.git.modes.head import RepositoryHead
    from gossip.connectors.lake.found import Findings

_IN_FILES = {"present": True, "reappeared": True, "removed": False}
_HEADS_OPEN_MAX = 16
_NAMES_MAX = 3
"""The list shows this many owners and labels of a secret."""


class CurrentPaths:
    """Follows renamed files. The lake has a file's first name, and a local repository knows its current one."""

    def __init__(self) -> None:
        self._head = lru_cache(_HEADS_OPEN_MAX)(_head)

    def __call__(self, target: str, path: str, blob: str) -> str:
        """Return the path in HEAD of a blob that was found at `path`."""
        with suppress(GossipError, OSError):
            if path and blob and (head := self._head(target)):
                return head.path_of(blob, path) or path
        return path


def _head(target: str) -> RepositoryHead | None:
    if not (os.path.isdir(target) and is_repository(target)):
        return None
    from gossip.connectors.git.source import GitSource
    from gossip.schemas.units import Target

    return GitSource(Target("git", target, target)).head()


def list_rows(records: Iterable[Mapping[str, Any]]) -> list[Row]:
    """Convert `Findings.summaries` to rows of the list."""
    current_path = CurrentPaths()
    return [_row(record, current_path) for record in records]


def with_source_lines(rows: list[Row], found: Findings, values: Mapping[str, Any]) -> list[Row]:
    """Return the rows with their source lines, if the options name a state with its tenant key."""
    folder = None if values["uri"] else values["state"] or usual_state()
    if not (rows and folder and is_state(folder)):
        return rows
    try:
        key = open_state(folder, key=given_key(None)).tenant_key
    except GossipError:
        return rows
    from gossip.flows.scan.source_lines import LineReader
    from gossip.flows.verify.reading import Targets

    config, secrets = config_of(Detection(), tenant_key=key), found.secrets_in({row.place.target_id for row in rows})
    return with_lines(rows, LineReader(config, Targets.of_state(folder, local=True), secrets))


def _row(record: Mapping[str, Any], current_path: CurrentPaths) -> Row:
    places = [_facts(place) | place for place in record["main_places"]]
    unlisted = record["current_paths"] - len({place["value_path"] or place["path"] for place in places})
    present = [_today(place, record["target"], current_path) for place in places if place["presence"] == "present"]
    present.sort(key=lambda place: (bool(place["commit"]), place["path"], place["line"]))
    shown = min(present or places, key=lambda place: (bool(place["unreachable"]), ROLE_RANKS[place["role"]]))
    in_files = False if record["state"] == "open" and is_message(shown["path"]) else _IN_FILES.get(record["state"])
    remarks = [record["status"]] if record["status"] != "open" else []
    if record["state"] == "open" and record["at_head"] is False:
        remarks.append("on another branch")
    if record["reopened"]:
        remarks.append(f"open again: {record['reopened']}")
    if in_files is False and not (record["first_object_id"] or shown["object_id"]):
        in_files = None  # a plain file has no history
    if record["state"] == "reappeared" or (in_files is None and record["state"] != "open"):
        remarks.append(record["state"])
    return Row(
        _secret_place({**record, **shown}),
        record["level"],
        record["description"] or "",
        presence=presence_of(in_files=in_files, unreachable=record["unreachable"]),
        author=record["first_author"] or "",
        since=commit_time(record["first_date"]),
        commit=shown["commit"] or "",
        link=shown["link"],
        other_files=len({place["path"] for place in present} - {shown["path"]}) + max(unlisted, 0),
        status=", ".join(map(status_words, remarks)),
        live=record["live"] or "",
        notes=tuple(_notes(record)),
    )


def _notes(record: Mapping[str, Any]) -> Iterable[str]:
    if record["removed_date"]:
        yield f"removed on {record['removed_date'].partition('T')[0]}"
    for lead, names in (("owned by ", record["owners"]), ("", list(map("=".join, record["labels"].items())))):
        if names:
            more = f" and {len(names) - _NAMES_MAX:,} more" if len(names) > _NAMES_MAX else ""
            yield f"{lead}{' '.join(names[:_NAMES_MAX])}{more}"


def _facts(place: Mapping[str, Any]) -> dict[str, str]:
    facts = dict(fact.partition("=")[::2] for fact in place["facts"] or ())
    return {name: facts.get(name, "") for name in (LINK, LOCATION, NAME_HASH)}


def _today(place: dict[str, Any], target: str, current_path: CurrentPaths) -> dict[str, Any]:
    """Return a present occurrence under its current path. If only its value is there, the line is unknown."""
    if path := place["value_path"]:
        return place | {"path": path, "role": role_of(path), "line": 0, "link": "", "container_path": (), LOCATION: ""}
    path = current_path(target, place["path"], place["object_id"])
    return place | {"path": path, "role": role_of(path, tuple(place["container_path"] or ()))}


def _secret_place(fields: dict[str, Any]) -> SecretPlace:
    fields["facts"] = tuple((name, fields[name]) for name in (LOCATION, EXPIRES) if fields[name])
    fields |= {name: tuple(fields[name] or ()) for name in ("decode_path", "container_path", "tags")}
    return SecretPlace(**{name: fields[name] for name in SecretPlace._fields if name in fields})
