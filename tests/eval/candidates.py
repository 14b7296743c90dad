"""Every entry that the scorer is asked about in labelled files: `python -m tests.eval.candidates SHARED WORK [SOURCE]`.

Writes WORK/SOURCE.jsonl, a line for each file: its labels, its entries, and the lines of what other rules find. The
output holds the values: keep it out of repositories.
"""

from __future__ import annotations

import json
import sys
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from gossip.engine.detect.detector import Detector
from gossip.engine.detect.gates.candidate import Candidate
from gossip.engine.detect.gates.table import Gate
from gossip.engine.limits import BINARY_SNIFF_BYTES
from gossip.engine.roles import role_of
from gossip.engine.rules.compiler import compile_rules
from gossip.engine.rules.loader import load_builtin
from tests.eval.sources import SOURCES, Labelled, digest

MEDIUM = 4


class Collector:
    """A detector whose scorer lets everything pass."""

    def __init__(self) -> None:
        rules = load_builtin()
        self._passed: list[Candidate] = []
        self._detector = Detector(rules, compile_rules(rules), witness=self._see)
        self._detector.judge.instruments.scorer = SimpleNamespace(confidence=lambda _entry: 1)

    def _see(self, one: Candidate, rejecting: Gate | None) -> None:
        if rejecting is None and one.entry is not None:
            self._passed.append(one)

    def read(self, file: Labelled, data: bytes) -> dict[str, Any]:
        """The record of one file."""
        self._passed.clear()
        detector, path = self._detector, file.path.encode()
        matches = detector.scan([data]).matches
        rules = detector.rule_set.rules
        specific = [match for match in matches if not (match.rule in detector.generic or rules[match.rule].scorer)]
        entries = {}
        for one in self._passed:
            start, end = one.buffer.outer(*one.span)
            shadowed = any(match.start < end and start < match.end for match in specific)
            if not shadowed and not detector.place_rejects(one.number, one.pending, path, ""):
                entries[data.count(b"\n", 0, start) + 1, one.entry] = digest(one.secret)
        return {
            "group": file.group,
            "path": str(file.root / file.path),
            "role": role_of(file.path),
            "bytes": len(data),
            "labels": file.labels,
            "entries": [
                (line, key, [part.decode("latin-1") for part in entry]) for (line, entry), key in entries.items()
            ],
            "found": [
                (match.line, match.end_line, match.confidence, rules[match.rule].depends_on_role)
                for match in matches
                if match.confidence >= MEDIUM and not detector.place_rejects(match.rule, match.pending, path, "")
            ],
        }


def main(shared: Path, work: Path, sources: list[str]) -> None:
    """Write the candidates of these sources."""
    collector = Collector()
    for source in sources:
        with (work / f"{source}.jsonl").open("w") as lines:
            for file in SOURCES[source](shared, work):
                data = (file.root / file.path).read_bytes()
                text = b"" if b"\0" in data[:BINARY_SNIFF_BYTES] else data
                lines.write(json.dumps(collector.read(file, text)) + "\n")


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]).absolute(), sys.argv[3:] or list(SOURCES))
