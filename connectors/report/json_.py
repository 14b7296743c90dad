"""JSON output (one document with `findings` and `summary`) and JSON Lines output (the same records, one per line)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gossip.connectors.report.base import CollectingReporter
from gossip.connectors.report.display import json_utf8

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gossip.connectors.report.base import Options, Output
    from gossip.schemas.finding import Finding
    from gossip.schemas.summary import Summary


class JsonReporter(CollectingReporter):
    """Writes one JSON document with sorted findings, one per line, so that `diff` and `grep` work on it too."""

    def pieces(self, findings: list[Finding], summary: Summary) -> Iterator[bytes]:
        """Yield the document, one finding at a time."""
        from gossip.connectors.report.live import live_first

        yield b'{"findings":['
        for index, finding in enumerate(live_first(findings)):
            yield (b",\n" if index else b"\n") + json_utf8(finding.to_record())
        yield (b"\n" if findings else b"") + b'],\n"summary":' + json_utf8(summary.to_record()) + b"}\n"


class JsonlReporter:
    """Writes each finding when it comes and flushes it, so that a reader follows the scan as it runs.

    Findings come in the order of the scan, unsorted. A file is written in place: after a crash it holds whole lines
    (the last one may be cut) and no summary, which is how a reader tells an unfinished run from a finished one.
    """

    def __init__(self, output: Output, _options: Options | None = None) -> None:
        self._output = output

    def finding(self, finding: Finding, /) -> None:
        """Write one line."""
        self._output.write(json_utf8(finding.to_record()) + b"\n")
        self._output.flush()

    def close(self, summary: Summary) -> None:
        """Write the summary line."""
        self._output.write(json_utf8(summary.to_record()) + b"\n")
        self._output.commit()

    def abort(self) -> None:
        """Leave the lines as they are, without a summary."""
        self._output.abort()
