"""Fits text into the width of a terminal, which is counted in cells: a Chinese character takes two."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from rich.cells import cell_len, chop_cells

from gossip.connectors.report.display import shell_line, visible
from gossip.connectors.report.terminal import styled

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gossip.schemas.excerpts import Excerpt

ROOM_MIN: Final = 16
"""The cells that text takes on a terminal that has fewer left."""
_COLUMNS_OF_FILES: Final = 120
_CHARS_PER_CELL_MAX: Final = 8
"""Combining marks take no cell, so a line may have more characters than cells."""
_CUT: Final = "..."


def folded(text: str, room: int) -> Iterator[str]:
    """Yield a text in lines of at most `room` cells, broken after a slash or a space where that is possible."""
    text, chars_max = visible(text), room * _CHARS_PER_CELL_MAX
    while len(text) > chars_max or cell_len(text) > room:
        line = chop_cells(text[:chars_max], room)[0]
        end = max(map(line.rfind, "/! ")) + 1
        end = end if end > len(line) // 3 else len(line)
        yield text[:end].rstrip()
        text = visible(text[end:])  # the start of a new line may be a command to a CI runner
    yield text


def source_line(excerpt: Excerpt, columns: int | None, start: int, style: str = "", *, color: bool = False) -> str:
    """Return a masked line that begins in column `start`. What precedes the secret is cut last, because it names it."""
    room = max((columns or _COLUMNS_OF_FILES) - start, ROOM_MIN)
    before, mask, after = map(visible, excerpt)
    if cell_len(before + mask + after) > room:
        mask = mask[: min(room // 2, 12)]
    room -= len(mask)
    after = _cut(after, max(room // 4, room - cell_len(before)))
    return _cut(before[::-1], room - cell_len(after))[::-1] + styled(mask, style, color=color) + after


def _cut(text: str, room: int) -> str:
    if cell_len(text) <= room:
        return text
    return (chop_cells(text, room - len(_CUT))[0] if room > len(_CUT) + 1 else "") + _CUT[:room]


def command_lines(choices: Sequence[Sequence[str]], room: int) -> list[str]:
    """Return the first of some commands that fits a line, or else the last in lines that a shell joins."""
    for words in choices:
        if cell_len(line := shell_line(*words)) <= room:
            return [line]
    first, *others = map(shell_line, choices[-1])
    lines = [first]
    for word in others:
        joined = f"{lines[-1]} {word}"
        lines[-1:] = [joined] if cell_len(joined) + 2 <= room else [f"{lines[-1]} \\", word]
    return lines
