"""HTML output: the page of `gossip report`, built for a single scan."""

from __future__ import annotations

import os
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from gossip.connectors.report.base import CollectingReporter
from gossip.connectors.report.notes import sentences
from gossip.connectors.report.page.building import About, build_page

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary


class HtmlReporter(CollectingReporter):
    """One self-contained document."""

    def pieces(self, findings: list[Finding], summary: Summary) -> Iterator[bytes]:
        """Yield the whole page. Its content comes from the same SQL queries as the report of a lake."""
        from gossip.connectors.lake.connection import connect_rows
        from gossip.connectors.lake.filters import Wanted
        from gossip.connectors.lake.overview import VIEWS, overview
        from gossip.connectors.report.tables import scan_tables
        from gossip.engine.rules.cache import cached_builtin
        from gossip.engine.rules.loader import advice

        now = datetime.now(UTC)
        connection = connect_rows(scan_tables(findings, summary, now, self._options.states(findings, summary)), *VIEWS)
        try:
            found = overview(connection, Wanted(), now)
        finally:
            connection.close()
        rules = self._options.rules
        notes = tuple(text for _, text in sentences(summary.notes))
        names = (os.path.basename(os.getcwd()) if name == os.curdir else name for name in summary.targets)
        about = About(", ".join(names), now, summary.version, kept=False, notes=notes)
        yield build_page(found, about, *advice(Path(rules) if rules else None, partial(cached_builtin, None)))
