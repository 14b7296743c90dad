"""The terminal list: a block of a few lines for each secret.

    HIGH    GitLab access token                  in files, added 9 months ago by Ada
            config/app.ini:2                                              gitlab-pat
            token = glpa**********************

What has no room at the right edge moves to a line of notes. A path is never shortened: it continues on the next line.
"""

from __future__ import annotations

import sys
from collections import Counter
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final, NamedTuple

from rich.cells import cell_len

from gossip.connectors.report.cells import ROOM_MIN, command_lines, folded, source_line
from gossip.connectors.report.display import counted, role_told, visible
from gossip.connectors.report.folding import fold, values_told
from gossip.connectors.report.kinds import kind_of
from gossip.connectors.report.phrases import ago, expiry, git_show
from gossip.connectors.report.places import file_of, from_here
from gossip.connectors.report.terminal import linked, styled, use_color
from gossip.connectors.report.today import PRESENCE
from gossip.engine.masking import mask_of
from gossip.schemas.excerpts import Excerpt
from gossip.schemas.finding import BLOB_SHORT_CHARS, EXPIRES, LOCATION

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gossip.connectors.report.base import Output
    from gossip.connectors.report.rows import Row
    from gossip.schemas.live import SecretPlace

LINES_MAX: Final = 43
"""Most lines of a brief list. Two more give the number of the other secrets."""
ROWS_MAX: Final = LINES_MAX // 3
"""Most rows that can fit a brief list."""
_INDENT: Final = " " * 8
_GAP: Final = 2
_EDGE_MAX: Final = 100
"""The column of the right edge on wider terminals, on which the eye would lose the line."""
_ID_CHARS: Final = 12
_IDS_BRIEF: Final = 4
_ENCODINGS: Final = frozenset({"base64", "hex"})


class Style(NamedTuple):
    """How a list is rendered."""

    columns: int | None
    color: bool
    now: datetime
    headings: bool = False
    """Whether the secrets of each target stand under its name."""
    ids: bool = False
    """Whether to show finding ids, which only the commands on a lake take."""

    @classmethod
    def of(cls, out: Output, *, headings: bool, ids: bool = False) -> Style:
        """Return the style for an output."""
        return cls(out.columns, use_color(is_terminal=out.is_terminal), datetime.now(UTC), headings, ids)


def listed(rows: Sequence[Row], style: Style, *, brief: bool = False) -> tuple[str, int]:
    """Return the folded list with line ends, and the number of secrets in it. A `brief` one fits a screen."""
    targets = Counter(name for name, _ in {_target(row.place) for row in rows})
    groups: dict[tuple[str, str], list[str]] = {}
    used, count = -1, 0
    for row in fold(rows):
        name, target_id = key = _target(row.place)
        lines = [*_Block(row, style).lines(brief=brief), ""]
        if style.headings and name and key not in groups:
            title = from_here(name) + (f" (target {target_id[:8]})" if targets[name] > 1 else "")
            lines[:0] = (styled(one, "heading", color=style.color) for one in folded(title, _room(style)))
        used += len(lines)
        if brief and count and used > LINES_MAX:
            break
        groups.setdefault(key, []).extend(lines)
        count += 1 + len(row.others)
    # Single files come first, where no heading stands above them.
    return "\n".join(line for key in sorted(groups, key=lambda key: bool(key[0])) for line in groups[key]), count


def _target(place: SecretPlace) -> tuple[str, str]:
    """Return the name and the id of the target to which a path is relative. Both are empty for a single file."""
    alone = file_of(place.target, place.path, ()) == place.target if place.path else not place.object_id
    return ("", "") if alone else (place.target, place.target_id)


def _room(style: Style) -> int:
    return max((style.columns or sys.maxsize) - len(_INDENT), ROOM_MIN)


class _Block:
    """The lines of one secret."""

    def __init__(self, row: Row, style: Style) -> None:
        self._row, self._style, self._place = row, style, row.place
        self._kind = kind_of(row.place.rule_id, row.description)
        self._room = _room(style)
        self._edge = min(self._room, _EDGE_MAX - len(_INDENT))
        self._notes: list[str] = []

    def lines(self, *, brief: bool) -> list[str]:
        first, *others = (*self._title(), *self._path(), *self._details(), *self._others(brief=brief))
        level = self._row.level
        return [self._styled(level.upper(), level) + _INDENT[len(level) :] + first, *(_INDENT + x for x in others)]

    def _styled(self, text: str, style: str) -> str:
        return styled(text, style, color=self._style.color)

    def _beside(self, left: str, parts: Sequence[tuple[str, str]]) -> str:
        """Return texts with their styles, padded to end at the right edge after `left`; empty if they do not fit."""
        padding = self._edge - cell_len(left) - cell_len(", ".join(text for text, _ in parts))
        return " " * padding + ", ".join(self._styled(*part) for part in parts) if parts and padding >= _GAP else ""

    def _title(self) -> Iterator[str]:
        row = self._row
        *above, kind = folded(self._kind, self._room)
        presence = PRESENCE[row.presence], row.level if row.presence == "files" else ""
        state = [part for part in ((row.live, row.live), (row.status, ""), presence) if part[0]]
        origins = self._origins()
        right = next(filter(None, (self._beside(kind, [*state, (text, "dim")]) for text in origins)), "")
        if not right:
            right = self._beside(kind, state)
            self._notes += [*(() if right else (text for text, _ in state)), *origins[:1]]
        yield from (self._styled(line, "bold") for line in above)
        yield self._styled(kind, "bold") + right

    def _origins(self) -> list[str]:
        """Return who added the secret and when, in ever shorter forms."""
        row = self._row
        author = visible(row.author).strip()
        if row.since is None and not author:
            return []
        added = f"added {ago(row.since, self._style.now)}" if row.since else "added"
        return [f"{added} by {name}" for name in (author, author.partition(" ")[0])] if author else [added]

    def _path(self) -> Iterator[str]:
        place = self._place
        path = place.path or f"<blob {place.object_id[:BLOB_SHORT_CHARS]}>"
        file = "!".join((path if _target(place)[0] else from_here(place.target), *place.container_path))
        *above, last = folded(f"{file}:{place.line}" if place.line else file, self._room)
        name = f"id {place.finding_id[:_ID_CHARS]}" if self._style.ids else ""
        rule = "" if self._kind == place.rule_id else visible(place.rule_id)
        role = visible(role_told(place.role))
        # The rule is dropped where there is no room, whereas the role and the id move to the notes.
        choices = ([(text, "dim") for text in texts if text] for texts in ((role, rule, name), (role, name)))
        right = next(filter(None, (self._beside(last, parts) for parts in choices)), "")
        if not right:
            self._notes += [role, name]
        lines = [linked(self._styled(x, "path"), self._row.link, color=self._style.color) for x in (*above, last)]
        yield from (*lines[:-1], lines[-1] + right)

    def _others(self, *, brief: bool) -> Iterator[str]:
        """Yield the lines on the secrets that are folded into the row."""
        row = self._row
        if not row.others:
            return
        if not self._style.ids:
            texts = [f"{values_told(row)}; -v shows each"]
        elif brief and len(row.others) > _IDS_BRIEF:
            texts = [f"{values_told(row)}; --all lists their ids"]
        else:
            places = sorted((one.place for one in row.others), key=lambda place: (place.line, place.start))
            texts = [values_told(row), f"other ids, by line: {' '.join(one.finding_id[:_ID_CHARS] for one in places)}"]
        yield from (line for text in texts for line in folded(text, self._edge))

    def _details(self) -> Iterator[str]:
        row, place, facts = self._row, self._place, dict(self._place.facts)
        if place.preview:
            excerpt = row.excerpt or Excerpt("", mask_of(place.preview), "")
            yield source_line(excerpt, self._style.columns, len(_INDENT), row.level, color=self._style.color)
        notes = (
            expiry(facts.get(EXPIRES, ""), self._style.now),
            facts.get(LOCATION, ""),
            *(f"{step}-encoded" for step in dict.fromkeys(place.decode_path) if step in _ENCODINGS),
            f"also in {counted(row.other_files, 'other file')}" if row.other_files else "",
        )
        if text := ", ".join(filter(None, (*self._notes, *notes, *row.notes))):
            yield from (self._styled(line, "dim") for line in folded(text, self._room))
        if row.presence in {"history", "no ref"} and place.object_id:
            yield from (self._styled(line, "dim") for line in command_lines(git_show(place, row.commit), self._room))
