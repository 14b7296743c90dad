"""Folds many values under one name in one file into one row, so that they do not push other secrets out of a list."""

from __future__ import annotations

from collections import Counter
from itertools import groupby
from typing import TYPE_CHECKING, Final

from gossip.schemas.finding import LEVELS, has_format

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gossip.connectors.report.rows import Row

FOLDED_MIN: Final = 4
_RANGES_MAX: Final = 5


def fold(rows: Sequence[Row]) -> list[Row]:
    """Return the rows with each group of similar ones as one row. Folding them again changes nothing."""
    return [row for _, row in fold_indexed(rows)]


def fold_indexed(rows: Sequence[Row]) -> list[tuple[int, Row]]:
    """Return the folded rows, each with the index of the row that it shows: the first of the group's highest level."""
    keys = [_likeness(row) for row in rows]
    groups: dict[object, list[int]] = {}
    for index, key in enumerate(keys):
        groups.setdefault(key, []).append(index)
    kept = []
    for index, key in enumerate(keys):
        group = groups[key]
        if len(group) < FOLDED_MIN:
            kept.append((index, rows[index]))
        elif index == group[0]:
            shown = min(group, key=lambda one: LEVELS.index(rows[one].level))
            kept.append((shown, rows[shown]._replace(others=tuple(rows[one] for one in group if one != shown))))
    return kept


def _likeness(row: Row) -> tuple[object, ...]:
    """Return what the rows of a group have in common. Keys of different formats never share a row."""
    place = row.place
    file = place.target, place.target_id, place.path or place.object_id, place.container_path
    rule = place.rule_id if has_format(place.tags) or not place.name_hash else ""
    return file, place.name_hash or "", rule, row.presence, row.status, row.live, row.expired


def values_told(row: Row) -> str:
    """Say how many values a folded row stands for, on which lines, and their levels if these differ."""
    rows = row, *row.others
    levels = Counter(one.level for one in rows)
    counts = ", ".join(f"{levels[level]:,} {level}" for level in LEVELS if levels[level])
    mixed = f" ({counts})" if len(levels) > 1 else ""
    lines = [one.place.line for one in rows]
    return f"one of {len(rows):,} values{mixed}" + (f" on {_lines(lines)}" if all(lines) else "")


def _lines(numbers: Iterable[int]) -> str:
    """Return line numbers as a few ranges.

    >>> _lines([7, 7]), _lines([9, 1, 2, 3]), _lines(range(1, 20, 2))
    ('line 7', 'lines 1-3, 9', '10 lines between 1 and 19')
    """
    lines = sorted(set(numbers))
    runs = [[line for _, line in run] for _, run in groupby(enumerate(lines), lambda pair: pair[1] - pair[0])]
    if len(runs) > _RANGES_MAX:
        return f"{len(lines):,} lines between {lines[0]} and {lines[-1]}"
    ranges = ", ".join(f"{run[0]}-{run[-1]}" if len(run) > 1 else str(run[0]) for run in runs)
    return f"{'lines' if len(lines) > 1 else 'line'} {ranges}"
