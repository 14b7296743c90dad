"""The list that `gossip scan` shows on a terminal: each secret, and whether it is still in the files."""

from __future__ import annotations

import os
from collections import defaultdict
from contextlib import suppress
from datetime import UTC, datetime
from itertools import groupby
from operator import attrgetter
from typing import TYPE_CHECKING

from gossip.connectors.report.base import CollectingReporter, Output
from gossip.connectors.report.display import utf8
from gossip.connectors.report.listing import UNCOMMITTED, Row, commit_time, listed, presence_of, urgency
from gossip.connectors.report.places import file_of, from_here
from gossip.connectors.report.terminal import ROWS_SHOWN, use_color
from gossip.schemas.errors import GossipError
from gossip.schemas.live import RANKS

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.connectors.lake.location import Location
    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary
    from gossip.schemas.units import Target


class ListReporter(CollectingReporter):
    """Writes the list to stdout when the scan ends, because only then is the order known."""

    def __init__(self, targets: tuple[Target, ...], lake: Location | None, *, everything: bool) -> None:
        """`lake` is the lake of an incremental scan. `everything` lists all secrets, not just the first."""
        super().__init__(Output(None))
        self._targets = {target.name: target for target in targets}
        self._lake = lake
        self._limit = None if everything else ROWS_SHOWN
        self.rows: list[Row] = []
        """All secrets in the order of the list, once the scan has ended."""

    def pieces(self, findings: list[Finding], summary: Summary) -> Iterator[bytes]:
        """Yield the list, and an empty line before the summary."""
        if not findings:
            return
        secrets: defaultdict[str, list[Finding]] = defaultdict(list)
        current: dict[str, Finding] = {}
        seen_whole = set()
        for name, group in groupby(findings, key=attrgetter("target")):
            found = list(group)
            for finding in found:
                secrets[finding.finding_id].append(finding)
            with suppress(GossipError, OSError):  # the scan has already reported an unreadable HEAD
                current |= {place.finding_id: place for place in reversed(_in_files(self._targets[name], found))}
                if _sees_head(self._targets[name]) and "interrupted" not in summary.losses:
                    seen_whole.add(name)
        # An incremental scan sees only new occurrences; the files may hold an older one of the same secret.
        in_lake = _at_head(self._lake) if self._lake is not None and len(current) < len(secrets) else {}
        for name, places in secrets.items():
            otherwise = in_lake.get(name, False) if places[0].target in seen_whole else None
            self.rows.append(self._row(places, current.get(name), in_files=name in current or otherwise))
        self.rows.sort(key=urgency)
        shown, out = self.rows[: self._limit], self._output
        text = listed(shown, out.columns, color=use_color(is_terminal=out.is_terminal), now=datetime.now(UTC))
        more = f"and {len(self.rows) - len(shown):,} more\n" if len(shown) < len(self.rows) else ""
        yield utf8(text + more + ("\n" if out.is_terminal else ""))

    def _row(self, places: list[Finding], current: Finding | None, *, in_files: bool | None) -> Row:
        first = min(places, key=lambda place: commit_time(place.date) or UNCOMMITTED)
        shown = current or first
        # Editors cannot open a URL, so omit it if it is the only target.
        target = "" if len(self._targets) == 1 and not os.path.lexists(shown.target) else shown.target
        presence = presence_of(in_files=in_files, unreachable=all(place.unreachable for place in places))
        return Row(
            level=max(places, key=attrgetter("confidence")).level,
            rule=first.rule_id,
            preview=first.preview,
            file=from_here(file_of(target, shown.shown_path, shown.container_path)),
            line=shown.line,
            location=shown.location,
            author=first.author,
            since=commit_time(first.date),
            presence=presence if self._targets[first.target].kind == "git" else "",
            live=min((place.liveness.live for place in places if place.liveness), key=RANKS.__getitem__, default=""),
        )


def _in_files(target: Target, found: list[Finding]) -> list[Finding]:
    """Return the occurrences in a target's current files: uncommitted ones, then HEAD's under their current paths."""
    if target.kind != "git" or target.option("mode") in {"staged", "checkout"}:
        return found
    from gossip.connectors.git.source import GitSource

    head = GitSource(target).head()
    current = [place for place in found if not place.commit and not place.unreachable and place.path]
    for place in found:
        path = place.object_id and head.path_of(place.object_id, place.path, by_content=place.end > place.start)
        if path:
            current.append(place._replace(path=path))
    return current


def _sees_head(target: Target) -> bool:
    """Return whether the scan covered HEAD, so that a secret not found in HEAD is known to be absent from it."""
    from gossip.connectors.git.refs.selection import RefSelection

    return RefSelection.of(target).everything and not target.option("whole_files")


def _at_head(lake: Location) -> dict[str, bool | None]:
    """Return `at_head` by finding id, except for findings known to be gone from the files. Raises lake errors."""
    from gossip.connectors.lake.views import query

    answer = query(lake, "SELECT finding_id, at_head FROM findings WHERE at_head IS NOT false")
    try:
        return dict(answer.rows())
    finally:
        answer.close()
