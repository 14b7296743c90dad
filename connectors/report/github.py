"""Workflow commands that GitHub Actions shows as annotations.

The escapes and limits are those of actions/runner (ActionCommand.cs and ExecutionContext.cs).
"""

from __future__ import annotations

import os
from types import MappingProxyType
from typing import TYPE_CHECKING, Final

from gossip.connectors.report.base import ADVICE, CollectingReporter
from gossip.connectors.report.display import counted, role_told, visible
from gossip.connectors.report.entries import Entry, brief, entries_of, gaps, headline
from gossip.connectors.report.phrases import COMMIT_SHORT_CHARS
from gossip.schemas.live import WORKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary

_COMMANDS: Final = MappingProxyType({"high": "error", "medium": "warning", "low": "notice"})
_ROOM: Final = MappingProxyType({"error": 10, "warning": 7, "notice": 9})
"""The runner keeps 10 annotations of each type in a step. One warning is reserved for losses, two for the action's own
warnings, and one notice for the count of the rest.
"""
_MESSAGE: Final = MappingProxyType({ord(char): f"%{ord(char):02X}" for char in "%\r\n"})
_PROPERTY: Final = MappingProxyType({ord(char): f"%{ord(char):02X}" for char in "%\r\n:,"})


class GithubReporter(CollectingReporter):
    """Writes an annotation for each of the most urgent entries, and a plain line with the totals. Holds no secrets."""

    def pieces(self, findings: list[Finding], summary: Summary) -> Iterator[bytes]:
        """Yield one line at a time."""
        entries = entries_of(findings, summary, self._options)
        room, rest = dict(_ROOM), 0
        for entry in entries:
            said = entry.finding.liveness
            name = "error" if said and said.live in WORKING else _COMMANDS[entry.finding.level]
            if room[name]:
                room[name] -= 1
                title = f"{brief(entry.kind)} ({entry.finding.level})"
                yield _command(name, _details(entry), **_position(entry), title=title)
            else:
                rest += 1
        if lines := gaps(summary):
            yield _command("warning", map(brief, lines), title="Gossip's scan is incomplete")
        if rest:
            text = f"GitHub's limit leaves {counted(rest, 'more finding')} without an annotation."
            yield _command("notice", [text], title="Gossip")
        yield f"{headline(entries, summary, self._options)}.\n".encode()


def _position(entry: Entry) -> dict[str, str]:
    """Return the file and line to mark. A line of an old version or of a remote target would mark unrelated code."""
    finding = entry.finding
    if not entry.current or not os.path.lexists(finding.target) or visible(entry.path) != entry.path:
        return {}
    if finding.container_path or finding.end == finding.start:
        return {"file": entry.path}
    return {"file": entry.path, "line": str(finding.line)}


def _details(entry: Entry) -> Iterator[str]:
    first = entry.first
    # The log shows the message alone, so it repeats the kind and the place.
    state = f", {entry.state}" if entry.state else ""
    yield f"{brief(entry.kind)} {brief(entry.finding.preview)} at {brief(entry.place)}{state}."
    if role := role_told(entry.finding.role):
        yield f"The file's role is {role}."
    if entry.verdict:
        yield f"The verdict is {entry.verdict}."
    if first.commit:
        author = f" by {brief(first.author)}" if first.author else ""
        yield f"Added in commit {first.commit[:COMMIT_SHORT_CHARS]}{author}."
    if entry.link:
        yield visible(entry.link)
    yield ADVICE


def _command(name: str, lines: Iterable[str], **properties: str) -> bytes:
    given = ",".join(f"{key}={value.translate(_PROPERTY)}" for key, value in properties.items())
    message = "\n".join(lines).translate(_MESSAGE)
    return f"::{name} {given}::{message}\n".encode()
