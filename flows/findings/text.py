"""The text that `gossip findings` and its subcommands print about a finding in the lake."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from gossip.connectors.report.cells import source_line
from gossip.connectors.report.display import visible
from gossip.connectors.report.live import time_told, verdict_told
from gossip.connectors.report.phrases import FORMS, expiry
from gossip.connectors.report.terminal import wrapped
from gossip.flows.process.command_line import command
from gossip.flows.run.lake_names import lake_words

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from gossip.connectors.report.rows import Row

_HEAD = {
    "open": "not known",
    "present": "yes",
    "removed": "no",
    "reappeared": "yes, again: it had been removed",
    "retracted": "not known: the current rules and options no longer find it",
}
_PRESENCE = {"present": "in the files", "absent": "not in the files"}
_STATUS_WORDS = {"false": "false positive", "retracted": "no longer matched"}
_LABEL_CHARS = 13
_REVOKE = "revoke the secret where it was issued and replace it; taking it out of the files is not enough"
_CLOSE = "make sure that it is revoked for good, and not only suspended; a refusal does not close the finding, you do"


def status_words(status: str) -> str:
    """Return a status or a state as lists and messages name it."""
    return _STATUS_WORDS.get(status, status)


def verify_command(values: Mapping[str, Any], *words: str) -> str:
    """Return a `gossip verify` command line. With `--lake` the state folder is unknown, and shown as DIR."""
    return command("verify", *(lake_words(values["state"]) if values["uri"] is None else ("--state", "DIR")), *words)


def finding_lines(
    row: Mapping[str, Any], listed: Row, columns: int | None, fix: str, verify: str = ""
) -> Iterable[str]:
    """Yield the lines that describe a finding. `fix` and `verify` are commands to suggest; `verify` may be empty.

    `listed` is its row in the list. Control characters are escaped, because paths, names and facts are untrusted.
    """

    def shown(lines: Iterable[str]) -> Iterable[str]:
        return (wrapped(visible(line), columns, _LABEL_CHARS) for line in lines)

    title, *details = shown(_lines(row))
    yield title
    if listed.excerpt is not None:
        yield f"  at         {visible('!'.join((listed.place.path, *listed.place.container_path)))}:{listed.place.line}"
        yield f"  line       {source_line(listed.excerpt, columns, _LABEL_CHARS)}"
    yield from details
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
    if row.get("labels"):
        yield f"  labels     {', '.join(map('='.join, row['labels'].items()))}"
    if row.get("owners"):
        yield f"  owners     {', '.join(row['owners'])}"
    if row["role"]:
        yield f"  role       {row['role']}"
    yield f"  status     {_status(row)}"
    if row["live"] is not None:
        yield from _verdict(row)
    yield from _presence(row)
    for other in row["also"]:
        yield f"  found as   {other['rule_id']}  {other['finding_id'][:12]}  {other['status']}, {other['state']}"
    introduced, first, last = (_time(row[name]) for name in ("introduced", "first_seen", "last_seen"))
    yield f"  introduced {introduced}"
    yield f"  seen       first {first}, last {last}"
    if row["validation"] in FORMS:
        yield f"  format     {FORMS[row['validation']]}"
    if expires := expiry(max(place["expires"] for place in row["occurrences"]), datetime.now(UTC)):
        yield f"  expiry     {expires}"
    yield f"  places     {row['places']}"
    for place in row["occurrences"]:
        yield from _place(place)


def _presence(row: Mapping[str, Any]) -> Iterable[str]:
    if ref := row.get("branch"):
        yield f"  in files   on another branch: {ref.removeprefix('refs/heads/').removeprefix('refs/remotes/')}"
        return
    removed = f", removed in {row['removed_commit']}" if row["removed_commit"] else ""
    yield f"  in files   {_HEAD[row['state']]}{removed}"
    if row["removed_date"]:
        yield f"  removed    {_time(row['removed_date'])}"


def _status(row: Mapping[str, Any]) -> str:
    if row["status"] == "retired":
        return "retired with its target"
    if row["decided_by"] is None:
        return str(row["status"])
    decided = f"{_time(row['decided_at'])} by {row['decided_by']}"
    text = f"{row['status']} since {decided}"
    if row["reopened"]:
        text = f"open again since {_time(row['reopened_at'])}, because {row['reopened']}; marked as fixed {decided}"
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
    known = place["role"], _PRESENCE.get(place["presence"] or ""), "unreachable" if place["unreachable"] else ""
    remarks = [text for text in known if text]
    yield f"    {where}{'  (' + ', '.join(remarks) + ')' if remarks else ''}"
    if place["value_path"]:
        yield f"      now in {place['value_path']}, where no rule matches it"
    if place["container_path"]:
        yield f"      inside {' > '.join(place['container_path'])}"
    if place["location"]:
        yield f"      in     {place['location']}"
    if place["decode_path"]:
        yield f"      decoded {' > '.join(place['decode_path'])}"
    if place["commit"]:
        yield f"      commit {place['commit']}"
        yield f"      by     {place['author']} <{place['email']}>  {place['date']}"
    if place["link"]:
        yield f"      {place['link']}"


def _rotation(row: Mapping[str, Any]) -> Iterable[str]:
    yield f"  to do      {_CLOSE if row['live'] == 'revoked' else _REVOKE}"
    revoke = row["revoke"] or {}
    if revoke.get("how") and row["live"] != "revoked":
        yield f"{'':{_LABEL_CHARS}}{revoke['how']}"
    if revoke.get("page"):
        yield f"    {revoke['page']}"
    if pages := [page for page in row["references"] if page != revoke.get("page")]:
        yield from ("  references", *(f"    {page}" for page in pages))


def _time(text: str | None) -> str:
    return "-" if text is None else time_told(text)
