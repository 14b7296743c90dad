"""The terminal list of secrets: one line per secret, with as many columns as fit.

Paths are never truncated, so that an editor can open them. Other columns are shortened or dropped, and a path that
still does not fit gets its own line.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from typing import Final, Literal, NamedTuple

from rich.cells import cell_len

from gossip.connectors.report.display import visible
from gossip.connectors.report.terminal import styled
from gossip.schemas.finding import LEVELS
from gossip.schemas.live import RANKS

UNCOMMITTED: Final = datetime.max.replace(tzinfo=UTC)
"""Sort time of an uncommitted secret: newer than any commit."""
_NAME_CELLS_MAX: Final = 20
_TITLES: Final = {
    "short id": "id", "level": "", "live": "verdict", "date": "since", "author": "by", "name": "by", "presence": "now"
}  # fmt: skip
_PRESENCE: Final = {"files": "in files", "history": "only in history", "no ref": "unreachable", "": ""}

Presence = Literal["files", "history", "no ref", ""]
"""Current location of a secret: in the files, only in history, or only in unreachable objects; empty if unknown."""


class _Layout(NamedTuple):
    """The columns in front of the path."""

    gap: int
    aligned: tuple[str, ...]
    ragged: tuple[str, ...] = ()


_LAYOUTS: Final = (
    _Layout(2, ("id", "level", "live", "status", "presence", "date", "author", "rule", "secret")),
    _Layout(2, ("id", "level", "live", "status", "presence", "date", "author", "rule")),
    _Layout(2, ("short id", "level", "live", "status", "in", "date", "name", "rule")),
    _Layout(1, ("short id", "level", "live", "status", "in", "date", "name", "rule")),
    _Layout(1, ("short id", "level", "live", "status", "in", "age", "name", "rule")),
    _Layout(1, ("short id", "level", "live", "status", "in", "age"), ("name", "rule")),
)
"""Layouts to try, widest first."""


class Row(NamedTuple):
    """One secret."""

    level: str
    rule: str
    preview: str
    file: str
    """Path of an occurrence in the current files if there is one, else of the first occurrence."""
    line: int
    author: str
    since: datetime | None
    """Date of the first commit; None where no commit holds the secret."""
    presence: Presence
    finding_id: str = ""
    status: str = ""
    """Triage status or scan state to show; empty if the secret is simply open."""
    live: str = ""
    """The provider's verdict: `live`, `limited`, `unclear` or `revoked`; empty if the secret was not verified."""
    location: str = ""
    """Where in a structured document the secret is, such as `page 3`."""


def urgency(row: Row) -> tuple[int, int, float, str, int]:
    """Return the sort key of a row: live secrets first and revoked ones last, then by level, then newest first."""
    return RANKS[row.live], LEVELS.index(row.level), -(row.since or UNCOMMITTED).timestamp(), row.file, row.line


def presence_of(*, in_files: bool | None, unreachable: bool) -> Presence:
    """Return the `Presence` of a secret in a repository. `in_files` is None if it is unknown."""
    if in_files is None:
        return ""
    return "files" if in_files else "no ref" if unreachable else "history"


def commit_time(text: str | None) -> datetime | None:
    """Parse an ISO 8601 author date. Returns None if it is missing or invalid."""
    try:
        return datetime.fromisoformat(text or "").astimezone(UTC)
    except (ValueError, OverflowError):
        return None


def listed(rows: Sequence[Row], columns: int | None, *, color: bool, now: datetime) -> str:
    """Render the rows below a title line, with line ends. Returns an empty string if there are no rows."""
    if not rows:
        return ""
    cells = [_cells(row, now) for row in rows]
    paths = [visible(f"{row.file}:{row.line}{f' ({row.location})' if row.location else ''}") for row in rows]
    room = columns or sys.maxsize

    def too_long(layout: _Layout) -> int:
        _, *fronts = (used for _, used in _fronts(cells, layout, color=False))
        if max(fronts) > room:
            return len(rows)
        return sum(used + cell_len(path) > room for used, path in zip(fronts, paths, strict=True))

    # A few paths that fit no layout do not narrow the lines of all others.
    unavoidable = min(too_long(_LAYOUTS[-1]), len(rows) // 4)
    layout = next((layout for layout in _LAYOUTS if too_long(layout) <= unavoidable), _LAYOUTS[-1])
    (titles, used), *fronts = _fronts(cells, layout, color=color)
    lines = [titles + styled("where", "dim", color=color) if used + len("where") <= room else titles.rstrip()]
    for (front, used), path in zip(fronts, paths, strict=True):
        if used + cell_len(path) <= room:
            lines.append(front + path)
        else:
            lines += [front.rstrip(), " " * (room - cell_len(path)) + path]
    return "".join(f"{line}\n" for line in lines)


def _fronts(cells: list[dict[str, str]], layout: _Layout, *, color: bool) -> Iterator[tuple[str, int]]:
    """Yield the text before the path, and its width, for the titles and each row. Empty columns are left out."""
    filled = (name for name in layout.aligned + layout.ragged if any(row[name] for row in cells))
    titles = {name: _TITLES.get(name, name) for name in filled}
    widths = {name: max(cell_len(row[name]) for row in (titles, *cells)) for name in titles}
    for row in (titles, *cells):
        text, used = "", 0
        for name, width in widths.items():
            padding = layout.gap + (width - cell_len(row[name]) if name in layout.aligned else 0)
            text += styled(row[name], "dim" if row is titles else _style(name, row), color=color) + " " * padding
            used += cell_len(row[name]) + padding
        yield text, used


def _style(name: str, row: dict[str, str]) -> str:
    if name == "level" or (name in {"presence", "in"} and row["in"] == "files"):
        return row["level"].lower()
    if name == "live":
        return row["live"]
    return "bold" if name == "rule" else ""


def _cells(row: Row, now: datetime) -> dict[str, str]:
    """Return the text of every column of a row, in its long and short forms."""
    author = visible(row.author).strip()
    name = author.partition(" ")[0]
    return {
        "id": row.finding_id[:12],
        "short id": row.finding_id[:8],
        "level": row.level.upper(),
        "live": row.live,
        "rule": visible(row.rule),
        "status": row.status,
        "secret": visible(row.preview),
        "date": row.since.date().isoformat() if row.since else "",
        "age": _age((now - row.since).days) if row.since else "",
        "author": author if cell_len(author) <= _NAME_CELLS_MAX else name,
        "name": name,
        "presence": _PRESENCE[row.presence],
        "in": row.presence,
    }


def _age(days: int) -> str:
    if days < 30:
        return f"{max(days, 0)}d"
    return f"{days // 7}w" if days < 365 else f"{days // 365}y"
