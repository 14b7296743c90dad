"""Helpers for terminal output: width, word wrapping and colours."""

from __future__ import annotations

import os
from types import MappingProxyType
from typing import IO, Any, Final

from gossip.schemas import lazy

_COLUMNS_USUAL: Final = 80
_WORD: Final = lazy.regex(r"( *)((?:`[^`]*`|[^ ])+)")
"""A word and the spaces before it. A command in backticks counts as one word, so that it can be copied."""
_STYLES: Final = MappingProxyType(
    {"high": "1;31", "medium": "33", "low": "36", "bold": "1", "dim": "2", "path": "36", "heading": "1;4"}
    | {"live": "1;7;31", "limited": "1;31", "revoked": "32"}
)
"""Escape codes by style. They use only the eight basic colours, which every theme adapts (ECMA-48, 8.3.117)."""


def use_color(*, is_terminal: bool) -> bool:
    """Whether to use colour by default: on a terminal that is not dumb, unless NO_COLOR is set (no-color.org)."""
    return is_terminal and not os.environ.get("NO_COLOR") and os.environ.get("TERM") != "dumb"


def styled(text: str, style: str, *, color: bool) -> str:
    """Return text in a style of `_STYLES`, such as that of a level or a verdict; plain for any other style."""
    return f"\x1b[{_STYLES[style]}m{text}\x1b[0m" if color and text and style in _STYLES else text


def linked(text: str, url: str, *, color: bool) -> str:
    """Make text a hyperlink (OSC 8) where colours are used. The Linux console would print the URL instead."""
    safe = url.startswith(("https://", "http://")) and url.isascii() and url.isprintable()
    return f"\x1b]8;;{url}\x1b\\{text}\x1b]8;;\x1b\\" if color and safe and os.environ.get("TERM") != "linux" else text


def columns_of(stream: IO[Any] | None) -> int | None:
    """Return the width of a terminal, or None for a file or a pipe."""
    if stream is None or not stream.isatty():
        return None
    named = os.environ.get("COLUMNS", "")
    if named.isdecimal() and int(named):
        return int(named)
    try:
        return os.get_terminal_size(stream.fileno()).columns or _COLUMNS_USUAL
    except OSError:
        return _COLUMNS_USUAL


def wrapped(line: str, columns: int | None, indent: int = 0, start: int = 0) -> str:
    r"""Wrap a line that begins in column `start` between words. A word that is too long is not split.

    >>> wrapped("see `gossip rules list` for all", 12, indent=2)
    'see\n  `gossip rules list`\n  for all'
    """
    if columns is None or start + len(line) <= columns:
        return line
    parts: list[str] = []
    used = start
    for blanks, word in _WORD.findall(line.rstrip(" ")):
        # At the start of a line, `::` is a command to GitHub's runner, whose jobs may have a terminal.
        if parts and used + len(blanks + word) > columns and not word.lstrip().startswith("::"):
            parts.append(f"\n{' ' * indent}{word}")
            used = indent + len(word)
        else:
            parts.append(blanks + word)
            used += len(blanks + word)
    return "".join(parts)
