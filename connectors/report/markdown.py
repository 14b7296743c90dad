"""Markdown for a job summary, or for a comment on a pull request."""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Final
from urllib.parse import quote

from gossip.connectors.report.base import ADVICE, CollectingReporter
from gossip.connectors.report.display import counted, role_told
from gossip.connectors.report.entries import REMARKS_MAX, Entry, brief, entries_of, gaps, headline
from gossip.connectors.report.folding import fold_indexed, values_told
from gossip.connectors.report.notes import sentences
from gossip.connectors.report.phrases import COMMIT_SHORT_CHARS
from gossip.schemas import lazy

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gossip.connectors.report.rows import Row
    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary

_BYTES_MAX: Final = 60_000
"""GitHub refuses a comment of more than 65,536 characters, and a job summary of more than 1 MiB."""
_ROWS_MAX: Final = 200
_WORDS: Final = lazy.regex(r"(?:[^\W_]|[ ,;']|: |-(?=-?[a-z]))*")
"""Text in which neither Markdown nor a Git host finds markup, a link or a mention."""


class MarkdownReporter(CollectingReporter):
    """Writes the totals, a table of the most urgent entries, losses and notes. Holds no secrets."""

    def pieces(self, findings: list[Finding], summary: Summary) -> Iterator[bytes]:
        """Yield the document."""
        entries = entries_of(findings, summary, self._options)
        notes = islice((sentence for _, sentence in sentences(summary.notes)), REMARKS_MAX)
        remarks = _section("The scan is incomplete", gaps(summary)) + _section("Notes", notes)
        yield f"## {headline(entries, summary, self._options)}\n".encode()
        if entries:
            yield from _table(entries, _BYTES_MAX - len(remarks))
            yield f"\n{ADVICE}\n".encode()
        yield remarks


def _table(entries: list[Entry], room: int) -> Iterator[bytes]:
    """Yield the rows that fit into `room` bytes, and count the others. Empty columns are left out."""
    folded = fold_indexed([entry.row for entry in entries])[:_ROWS_MAX]
    rows = [_cells(entries[index], row) for index, row in folded]
    columns = [name for name in rows[0] if any(row[name] for row in rows)]
    yield b"\n" + _row(columns) + _row("---" for _ in columns)
    rest = len(entries)
    for cells, (_, row) in zip(rows, folded, strict=True):
        line = _row(cells[name] for name in columns)
        room -= len(line)
        if room < 0:
            break
        rest -= 1 + len(row.others)
        yield line
    if rest:
        yield f"\nThis table leaves out {counted(rest, 'more finding')}. The formats text and json list all.\n".encode()
    elif len(rows) < len(entries):
        yield b"\nSimilar values in one file share a row. The formats text and json list each.\n"


def _cells(entry: Entry, row: Row) -> dict[str, str]:
    place = _code(entry.place)
    if entry.link:
        place = f"[{place}]({quote(entry.link, safe='%/:?#&=[]')})"
    return {
        "Level": entry.finding.level,
        "Verdict": _text(entry.verdict),
        "Kind": _text(entry.kind),
        "Preview": _code(entry.finding.preview),
        "Place": f"{place}, {values_told(row)}" if row.others else place,
        "Role": role_told(entry.finding.role),
        "State": entry.state,
        "Commit": _code(entry.first.commit[:COMMIT_SHORT_CHARS]),
        "Author": _text(entry.first.author),
    }


def _row(cells: Iterable[str]) -> bytes:
    return f"| {' | '.join(cells)} |\n".encode()


def _section(title: str, lines: Iterable[str]) -> bytes:
    items = "".join(f"- {_text(line)}\n" for line in lines)
    return f"\n### {title}\n\n{items}".encode() if items else b""


def _text(text: str) -> str:
    return brief(text) if _WORDS.fullmatch(brief(text)) else _code(text)


def _code(text: str) -> str:
    """Return a code span. Backslash escapes would not do, because hosts look for mentions after they remove these.

    The two characters that could end the span or its table cell are written as `visible` writes controls.
    """
    inner = brief(text).replace("`", r"\x60").replace("|", r"\x7c")
    return f"`{inner}`" if inner else ""
