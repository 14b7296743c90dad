"""A column of a table in JSON, as pandas writes it by default: an object with the numbers of the rows as its names."""

from __future__ import annotations

from gossip.engine.structure.decorated import ESCAPES
from gossip.engine.structure.entry import Placed
from gossip.engine.structure.rows import Table
from gossip.schemas import lazy

FORM = b"json"
_HEADING = lazy.regex(rb'([^"\\\n]{1,96})": ?\{(?=\s*+"[0-9]++":)')
_CELL = lazy.regex(rb'\s*+"[0-9]++": ?(?:"([^"\\]*+(?:\\.[^"\\]*+)*)(?:"|\\?\Z)|[\w.+-]++)(,?)')
_NAME_BYTES_MAX = 96


def column_at(data: bytes, at: int) -> Table | None:
    """Return the column whose name holds `at`, or None."""
    quote = data.rfind(b'"', max(0, at - _NAME_BYTES_MAX), at)
    heading = _HEADING.match(data, quote + 1, at + 4 * _NAME_BYTES_MAX) if quote >= 0 else None
    if heading is None:
        return None
    column = _Column(FORM, heading.end())
    column.grid.head({0: heading[1]})
    return column if column.grid.columns else None


class _Column(Table):
    def row(self, data: bytes, end: int) -> list[Placed]:
        cell = _CELL.match(data, self.at, end)
        self.open = bool(cell and cell[2])
        if cell is None:
            return []
        self.at = cell.end()
        return self.entries({0: ESCAPES.applied(cell[1])} if cell[1] else {}, lambda _: cell.span(1), may_head=False)
