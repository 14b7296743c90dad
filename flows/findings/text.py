"""Text forms of a finding in the lake: its row in the list, and the output of `gossip findings show`."""

from __future__ import annotations

import os
from contextlib import suppress
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from gossip.connectors.git.detect import is_repository
from gossip.connectors.report.display import visible
from gossip.connectors.report.listing import Row, commit_time, presence_of
from gossip.connectors.report.live import time_told, verdict_told
from gossip.connectors.report.places import file_of, from_here
from gossip.connectors.report.terminal import ROWS_SHOWN, wrapped
from gossip.schemas.errors import GossipError
from gossip.schemas.finding import BLOB_SHORT_CHARS

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from gossip.connectors.git.modes.head import RepositoryHead

_HEAD = {
    "open": "not known",
    "present": "yes",
    "removed": "no",
    "reappeared": "yes, again: it had been removed",
    "retracted": "no matter: the rule no longer finds it",
}
_PRESENCE = {"present": "in the files", "absent": "not in the files"}
_IN_FILES = {"present": True, "reappeared": True, "removed": False}
_LABEL_CHARS = 13
_REVOKE = "revoke the secret where it was issued and replace it; taking it out of the files is not enough"
_CLOSE = "make sure that it is revoked for good, and not only suspended; a refusal does not close the finding, you do"


def list_row(row: Mapping[str, Any]) -> Row:
    """Convert a finding to a row of the list."""
    places = row["occurrences"]
    first = places[0]
    shown = next((place for place in places if place["presence"] == "present"), first)
    path = _path(row["target"], shown)
    in_files = _IN_FILES.get(row["state"])
    remarks = [row["status"]] if row["status"] != "open" else []
    if in_files is False and not any(place["object_id"] for place in places):
        in_files = None  # a plain file has no history
    if row["state"] == "reappeared" or (in_files is None and row["state"] != "open"):
        remarks.append(row["state"])
    return Row(
        level=row["level"],
        rule=row["rule_id"],
        preview=row["preview"],
        file=from_here(file_of(row["target"], path, shown["container_path"] or ())),
        line=shown["line"],
        author=first["author"] or "",
        since=commit_time(row["introduced"]),
        presence=presence_of(in_files=in_files, unreachable=row["unreachable"]),
        finding_id=row["finding_id"],
        status=",".join(remarks),
        live=row["live"] or "",
        location=shown["location"],
    )


def _path(target: str, place: Mapping[str, Any]) -> str:
    """Return an occurrence's path. The lake has a file's first name; a local checkout gives its current one."""
    path, blob = place["path"], place["object_id"]
    if not path:
        return f"<blob {blob[:BLOB_SHORT_CHARS]}>" if blob else target
    if blob and place["presence"] == "present" and not os.path.lexists(f"{target}/{path}") and is_repository(target):
        with suppress(GossipError, OSError):
            return _head(target).path_of(blob, path) or path
    return path


@lru_cache(ROWS_SHOWN)
def _head(repository: str) -> RepositoryHead:
    from gossip.connectors.git.source import GitSource
    from gossip.schemas.units import Target

    return GitSource(Target("git", repository, repository)).head()


def finding_lines(row: Mapping[str, Any], columns: int | None, fix: str, verify: str = "") -> Iterable[str]:
    """Yield the lines that describe a finding. `fix` and `verify` are commands to suggest; `verify` may be empty.

    Control characters are escaped, because paths, names and a provider's facts are untrusted.
    """

    def shown(lines: Iterable[str]) -> Iterable[str]:
        return (wrapped(visible(line), columns, _LABEL_CHARS) for line in lines)

    yield from shown(_lines(row))
    if verify and row["live"] is None:
        yield "  verdict    not verified; to check with its provider, run:"
        yield f"    {verify}"
    yield from shown(_rotation(row))
    yield f"  then       {fix}"


def _lines(row: Mapping[str, Any]) -> Iterable[str]:
    yield f"{row['level'].upper():6}  {row['rule_id']}  {row['description'] or ''}"
    yield f"  finding    {row['finding_id']}"
    yield f"  secret     {row['preview']}  {row['secret_hash']}"
    yield f"  target     {row['target']}"
    yield f"  status     {_status(row)}"
    if row["live"] is not None:
        yield from _verdict(row)
    removed = f", removed in {row['removed_commit']}" if row["removed_commit"] else ""
    yield f"  in files   {_HEAD[row['state']]}{removed}"
    for other in row["also"]:
        yield f"  found as   {other['rule_id']}  {other['finding_id'][:12]}  {other['status']}, {other['state']}"
    introduced, first, last = (_time(row[name]) for name in ("introduced", "first_seen", "last_seen"))
    yield f"  introduced {introduced}"
    yield f"  seen       first {first}, last {last}"
    if row["validation"] not in {None, "none"}:
        yield f"  validation {row['validation']}"
    yield f"  places     {row['places']}"
    for place in row["occurrences"]:
        yield from _place(place)


def _status(row: Mapping[str, Any]) -> str:
    if row["decided_by"] is None:
        return str(row["status"])
    text = f"{row['status']} since {_time(row['decided_at'])} by {row['decided_by']}"
    if row["until"] is not None:
        text += f", accepted until {_time(row['until'])}{', which is over' * (row['status'] == 'open')}"
    return f"{text}: {row['reason']}" if row["reason"] else text


def _verdict(row: Mapping[str, Any]) -> Iterable[str]:
    check, reason = row["live_check"], row["live_reason"] or ""
    yield f"  verdict    {verdict_told(row['live'], reason)}"
    at = f", at {check['endpoint']}" if check["endpoint"] else ""
    yield f"  asked      {_time(row['live_at'])} by the check of {check['rule_id']}{at}"
    for number, (name, value) in enumerate(row["live_facts"].items()):
        yield f"  {'' if number else 'facts':11}{name}={value}"
    if reason and row["live"] != "unclear":
        yield f"  later      {_time(check['asked_at'])}, {verdict_told('unclear', reason)}"


def _place(place: Mapping[str, Any]) -> Iterable[str]:
    where = f"{place['path'] or place['object_id'] or '-'}:{place['line']}:{place['column']}"
    remarks = [
        text for text in (_PRESENCE.get(place["presence"] or ""), "unreachable" if place["unreachable"] else "") if text
    ]
    yield f"    {where}{'  (' + ', '.join(remarks) + ')' if remarks else ''}"
    if place["container_path"]:
        yield f"      inside {' > '.join(place['container_path'])}"
    if place["location"]:
        yield f"      in     {place['location']}"
    if place["decode_path"]:
        yield f"      decoded {' > '.join(place['decode_path'])}"
    if place["commit"]:
        yield f"      commit {place['commit']}"
        yield f"      by     {place['author']} <{place['email']}>  {place['date']}"


def _rotation(row: Mapping[str, Any]) -> Iterable[str]:
    yield f"  to do      {_CLOSE if row['live'] == 'revoked' else _REVOKE}"
    revoke = row["revoke"] or {}
    if revoke.get("how") and row["live"] != "revoked":
        yield f"{'':{_LABEL_CHARS}}{revoke['how']}"
    pages = dict.fromkeys(filter(None, (revoke.get("page"), *row["references"])))
    yield from (f"    {page}" for page in pages)
    if not pages:
        yield "    the rule names no page of its provider"


def _time(text: str | None) -> str:
    return "-" if text is None else time_told(text)
