"""Finds tables and wrapped tokens in the positions of a PDF's text.

A PDF has no tables, only text at coordinates, and often no rules between the cells. But programs draw a table cell by
cell and row by row, so the order of the text and its gaps give the cells, and their alignment gives the columns.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import compress, pairwise
from typing import NamedTuple

COLUMNS_MAX = 100
"""A row with more cells is text with wide spaces, or a chart."""

_ALIGNED = 1.0
"""Edges that differ by less than this many points are aligned."""
_NEIGHBOURS = 24
"""The fragments on either side among which one is compared with others."""
_CELL_LINES_MAX = 30
_RECENT_TABLES = 3
"""The tables that a row may continue. Those of a page with several columns of text alternate."""
_MARGIN_ROWS = 6
"""The rows of headers, footers and footnotes that may stand between two pages of a table."""

_PLAIN_WORD = re.compile(r"[(\"']?(?:[^\W\d_][^\W\dA-Z_]*+[-'\u2019\ufffe/]?)[^\W\dA-Z_]*+[.,:;!?)\"']*+|[\d.,%()-]++")
_LAST_WORD = re.compile(r"(?:\A|\s)([!-~\ufffe]++)\Z")
_FIRST_WORD = re.compile(r"[!-~\ufffe]++")
_TOKEN_CHARS_MIN = 20


class Box(NamedTuple):
    """A rectangle in points. Coordinates grow to the right and downwards."""

    left: float
    top: float
    right: float
    bottom: float

    @property
    def edge(self) -> int:
        """The left edge in half points."""
        return round(2 * self.left)

    def joined(self, other: Box) -> Box:
        """Return the smallest rectangle that holds both."""
        left, top, right, bottom = other
        return Box(min(self.left, left), min(self.top, top), max(self.right, right), max(self.bottom, bottom))

    def overlap(self, other: Box) -> float:
        """Return the width that both share, which is negative if there is a gap between them."""
        return min(self.right, other.right) - max(self.left, other.left)

    def aligned(self, other: Box) -> bool:
        """Whether both have the same left edge, right edge or centre."""
        left, right = self.left - other.left, self.right - other.right
        return min(abs(left), abs(right), abs(left + right) / 2) < _ALIGNED

    def beside(self, other: Box) -> bool:
        """Whether both share some of their height."""
        return self.top < other.bottom and other.top < self.bottom

    def above(self, other: Box) -> bool:
        """Whether `other` could be the next line of the same paragraph."""
        height = other.bottom - other.top
        return -0.5 * height < other.top - self.bottom < 0.8 * height


class Fragment(NamedTuple):
    """Words that stand together on one line."""

    text: str
    box: Box
    sure: bool
    """False if the gap before it is so small that it may continue the fragment before."""


class _Cell:
    """One or more lines below each other."""

    def __init__(self, lines: list[Fragment]) -> None:
        self.lines: list[Fragment] = []
        self.box = lines[0].box
        self.extend(lines)

    def extend(self, lines: list[Fragment]) -> None:
        """Add lines below the others."""
        self.lines += lines
        for line in lines:
            self.box = self.box.joined(line.box)

    def text(self) -> str:
        """Return the lines as one. A single word that fills its line was broken there, and is joined to its rest."""
        pieces = [self.lines[0].text]
        for line, following in pairwise(self.lines):
            full = line.box.right - line.box.left > self.box.right - self.box.left - (line.box.bottom - line.box.top)
            words = _PLAIN_WORD.fullmatch(line.text) and _PLAIN_WORD.fullmatch(following.text.partition(" ")[0])
            broken = line.text.endswith(("-", "\ufffe")) or (full and " " not in line.text and not words)
            pieces += [following.text] if broken else [" ", following.text]
        return "".join(pieces)


def _settled(fragments: list[Fragment], columns: list[Box]) -> list[Fragment]:
    """Join each fragment that follows a small gap to the one before, unless it is aligned with one of its neighbours
    or with one of `columns`.
    """
    groups: list[list[Fragment]] = []
    lefts = [fragment.box.edge for fragment in fragments]
    known = [box.edge for box in columns]
    for index, (fragment, left) in enumerate(zip(fragments, lefts, strict=True)):
        near = [] if fragment.sure else lefts[max(0, index - _NEIGHBOURS) : index + _NEIGHBOURS] + known
        if fragment.sure or near.count(left) > 1 or left - 1 in near or left + 1 in near:
            groups.append([fragment])
        else:
            groups[-1].append(fragment)
    return [
        Fragment(" ".join(each.text for each in group), group[0].box.joined(group[-1].box), sure=True)
        if len(group) > 1
        else group[0]
        for group in groups
    ]


def _rows(fragments: list[Fragment]) -> list[list[_Cell]]:
    """Group fragments into cells and rows, by the order in which they are drawn. Rows go from top to bottom."""
    rows: list[list[_Cell]] = []
    for fragment in fragments:
        box = fragment.box
        if not rows:
            rows.append([_Cell([fragment])])
            continue
        row = rows[-1]
        cell, last = row[-1], row[-1].lines[-1].box
        height = box.bottom - box.top
        if box.left > last.right - _ALIGNED and abs(box.top - last.top) < _CELL_LINES_MAX * height:
            if len(row) == 1 and len(cell.lines) > 1 and box.top > cell.box.top + height / 2 and _level(last, box):
                # The lines before the last are a paragraph, and the last is the first cell of a table below it.
                rows[-1:] = [[_Cell(cell.lines[:-1])], [_Cell(cell.lines[-1:])]]
            rows[-1].append(_Cell([fragment]))
        elif last.above(box) and last.overlap(box) > 0 and (len(row) == 1 or box.left > row[-2].box.right):
            cell.extend([fragment])
        else:
            rows.append([_Cell([fragment])])
    rows = _with_late_cells([piece for row in rows for piece in _split(row)])
    # Browsers draw a table's heading before the text above it.
    return sorted(rows, key=lambda row: min(cell.box.top for cell in row))


def _split(row: list[_Cell]) -> list[list[_Cell]]:
    """Give each cell that is beside no other cell of its row a row of its own."""
    if not 1 < len(row) <= COLUMNS_MAX:
        return [row]
    beside = [any(cell is not other and cell.box.beside(other.box) for other in row) for cell in row]
    together = list(compress(row, beside))
    return ([together] if together else []) + [[cell] for cell, kept in zip(row, beside, strict=True) if not kept]


def _level(one: Box, other: Box) -> bool:
    return abs(one.bottom - other.bottom) < (one.bottom - one.top) / 3


def _with_late_cells(rows: list[list[_Cell]]) -> list[list[_Cell]]:
    """Move cells to an earlier row on the same line. The values of a form are often drawn after all its labels."""
    kept: list[list[_Cell]] = []
    by_height: dict[int, list[_Cell]] = {}
    for row in rows:
        box = row[0].box
        if len(row[0].lines) == 1:
            step = int(box.bottom // 3)
            near = (by_height[at] for at in (step, step - 1, step + 1) if at in by_height)
            earlier = next((each for each in near if each[-1].box.right < box.left and _level(each[0].box, box)), None)
            if earlier is not None:
                earlier += row
                continue
            by_height[step] = row
        kept.append(row)
    return kept


class _Table:
    """Rows whose cells lie in the same columns."""

    def __init__(self, page: int, row: list[_Cell]) -> None:
        self.rows: list[tuple[int, dict[int, _Cell]]] = [(page, dict(enumerate(row)))]
        self.columns = [cell.box for cell in row]
        """The latest cell of each column."""
        self.bottom = max(cell.box.bottom for cell in row)
        self._spacing: float | None = None
        self._heading = [cell.text() for cell in row]
        self._widths: dict[int, float] = {}
        """The width of each column in which the text of a cell has wrapped."""

    def take(self, page: int, row: list[_Cell]) -> bool:
        """Add a row if it continues the table, directly below it or on the next page. Returns whether it does."""
        line = row[0].lines[0].box
        height, gap = line.bottom - line.top, min(cell.box.top for cell in row) - self.bottom
        same_page = page == self.rows[-1][0]
        reach = 4 * height if self._spacing is None else 1.5 * self._spacing + height
        if same_page and not -height < gap < reach:
            return False
        if not same_page and [cell.text() for cell in row] == self._heading:
            self.rows.append((page, dict(enumerate(row))))
        elif (places := self._places(row)) is None or not self._fits(places, same_page=same_page):
            return False
        elif not same_page and self._is_rest(places):
            for at, cell in places.items():
                self.rows[-1][1][at].extend(cell.lines)
            self.rows.append((page, {}))
        elif not same_page and len(row) == 1:
            return False
        else:
            for at, cell in places.items():
                self.columns[at : at + 1] = [cell.box]
                if len(cell.lines) > 1:
                    self._widths[at] = cell.box.right - cell.box.left
            self.rows.append((page, places))
        self.bottom = max(cell.box.bottom for cell in row)
        if same_page:
            self._spacing = max(gap, self._spacing or 0)
        return True

    def _is_rest(self, places: dict[int, _Cell]) -> bool:
        """Whether the first cells on a page are the remaining lines of the last row on the page before."""
        last = self.rows[-1][1]
        if not places.keys() < last.keys() or not places.keys() <= self._widths.keys():
            return False
        ends = ((last[at].lines[-1].box, self._widths[at]) for at in places)
        return any(box.right - box.left > width - (box.bottom - box.top) for box, width in ends)

    def _fits(self, places: dict[int, _Cell], *, same_page: bool) -> bool:
        """Whether enough cells line up with their columns. A heading is often centred above cells that are not."""
        pairs = [(self.columns[at], cell.box) for at, cell in places.items() if at < len(self.columns)]
        if len(self.rows) == 1 and len(places) > 1:
            return any(column.overlap(box) > 0 for column, box in pairs)
        return 2 * sum(column.aligned(box) for column, box in pairs) >= len(places) + (not same_page)

    def _places(self, row: list[_Cell]) -> dict[int, _Cell] | None:
        """Return the cells by their columns, or None if they do not fit. A cell that is in none gets a new column."""
        places: dict[int, _Cell] = {}
        count = len(self.columns)
        for index, cell in enumerate(row):
            overlaps = [column.overlap(cell.box) for column in self.columns]
            if sum(overlap > 0 for overlap in overlaps) > 1:
                return None
            at = overlaps.index(max(overlaps))
            if overlaps[at] <= 0 and len(row) == len(self.columns) and len(self.rows) == 1:
                at = index
            elif overlaps[at] <= 0 and len(row) > len(self.columns):
                at, count = count, count + 1
            if at in places or count > COLUMNS_MAX:
                return None
            places[at] = cell
        return places


class Tables:
    """Collects the tables of a document, page by page."""

    def __init__(self) -> None:
        self._all: list[_Table] = []
        self._open: list[_Table] = []
        """The tables at the end of the previous page, which the next page may continue."""

    def add_page(self, page: int, fragments: list[Fragment]) -> None:
        """Find the rows of a page."""
        rows = _rows(_settled(fragments, [box for table in self._open for box in table.columns]))
        recent: list[_Table] = []
        owners: list[_Table | None] = []
        for index, row in enumerate(rows):
            if len(row) > COLUMNS_MAX:
                continue
            earlier = self._open if index < _MARGIN_ROWS else []
            candidates = [table for table in earlier if table.rows[-1][0] < page] + recent
            owner = next((table for table in candidates if table.take(page, row)), None)
            if owner is None and len(row) > 1:
                owner = _Table(page, row)
                self._all.append(owner)
            if owner is not None:
                recent = list(dict.fromkeys([owner, *recent]))[:_RECENT_TABLES]
            owners.append(owner)
        last = dict.fromkeys(filter(None, reversed(owners[-_MARGIN_ROWS:])))
        self._open = [table for table in last if len(table.rows) > 1 or len(table.columns) > 2]

    def finished(self) -> Iterator[tuple[list[int], list[list[tuple[int, str]]]]]:
        """Yield each table as the page of each row, and each row as its columns' numbers with their text."""
        for table in self._all:
            order = sorted((box.left, at) for at, box in enumerate(table.columns))
            ranks = {at: rank for rank, (_, at) in enumerate(order)}
            filled = [(page, cells) for page, cells in table.rows if cells]
            rows = [sorted((ranks[at], cell.text()) for at, cell in cells.items()) for _, cells in filled]
            yield [page for page, _ in filled], rows


def unwrapped(fragments: list[Fragment]) -> str:
    """Return the lines that end in the middle of a token, each with the rest of that token.

    A line may end there if it reaches the right edge of the text, and the next line does not begin with a plain word.
    """
    edge = max((fragment.box.right for fragment in fragments), default=0.0)
    found = []
    pieces: list[str] = []
    for line, following in pairwise([*fragments, Fragment("", Box(0, 0, 0, 0), sure=True)]):
        box, height = line.box, line.box.bottom - line.box.top
        full = box.right > edge - 3 * height and box.right - box.left > 10 * height
        rest = _FIRST_WORD.match(following.text) if full and box.above(following.box) else None
        if rest and not _PLAIN_WORD.fullmatch(rest[0]) and (start := _LAST_WORD.search(line.text)):
            if pieces or len(start[1]) + len(rest[0]) >= _TOKEN_CHARS_MIN:
                pieces += [rest[0]] if pieces else [line.text, rest[0]]
            if rest[0] == following.text:
                continue
        if pieces:
            found.append("".join(pieces) + "\n")
            pieces = []
    return "".join(found)
