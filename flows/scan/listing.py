"""The list that `gossip scan` shows on a terminal: each secret, and whether it is still in the files."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.connectors.report.base import CollectingReporter, Options, Output
from gossip.connectors.report.display import utf8
from gossip.connectors.report.folding import fold
from gossip.connectors.report.listing import ROWS_MAX, Style, listed
from gossip.connectors.report.rows import Row, row_of, urgency, with_lines
from gossip.connectors.report.today import by_secret

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary


class ListReporter(CollectingReporter):
    """Writes the list to stdout when the scan ends, because only then is the order known."""

    def __init__(self, options: Options, *, everything: bool) -> None:
        """`everything` lists all secrets, and not just those that fit a screen."""
        super().__init__(Output(None), options)
        self._everything = everything
        self.rows: list[Row] = []
        """All secrets in the order of the list, once the scan has ended."""
        self.shown = 0

    def pieces(self, findings: list[Finding], summary: Summary) -> Iterator[bytes]:
        """Yield the list, and an empty line before the summary."""
        if not findings:
            return
        secrets = by_secret(findings)
        states, lines, out = self._options.states(findings, summary), self._options.lines, self._output
        self.rows = sorted((row_of(places, states[name]) for name, places in secrets.items()), key=urgency)
        rows = fold(self.rows)[: None if self._everything else ROWS_MAX]
        if lines is not None:
            rows = with_lines(rows, lines(findings, summary))
        text, self.shown = listed(rows, Style.of(out, headings=len(summary.targets) > 1), brief=not self._everything)
        more = f"\nand {len(self.rows) - self.shown:,} more\n" if self.shown < len(self.rows) else ""
        yield utf8(text + more + ("\n" if out.is_terminal else ""))
