"""How long the scorer takes for a match: `python -m tests.bench.scorer [FOLDER]`, run by hand.

FOLDER holds source code; without it, Python's own library is read. Prints microseconds for each match that a scored
rule brings before the model, and how many of them it lets pass.
"""

from __future__ import annotations

import sys
import sysconfig
import time
from pathlib import Path

from gossip.engine.detect.detector import Detector
from gossip.engine.rules.compiler import compile_rules
from gossip.engine.rules.loader import load_builtin
from gossip.engine.scorer.model import load_scorer
from gossip.engine.structure.entry import Entry

FILES_MAX = 2000
ROUNDS = 5


class _Recorder:
    def __init__(self) -> None:
        self.cases: list[Entry] = []

    def confidence(self, entry: Entry) -> int:
        self.cases.append(entry)
        return 0


def main(folder: Path) -> None:
    """Collect the matches of a folder, then judge them a few times, each with a scorer that remembers nothing."""
    rules = load_builtin()
    detector = Detector(rules, compile_rules(rules))
    recorder = _Recorder()
    detector.judge.instruments.scorer = recorder  # type: ignore[assignment]
    for path in sorted(folder.rglob("*.py"))[:FILES_MAX]:
        detector.scan([path.read_bytes()])
    best = float("inf")
    for _ in range(ROUNDS):
        scorer = load_scorer()
        start = time.perf_counter()
        passed = sum(scorer.confidence(case) > 0 for case in recorder.cases)
        best = min(best, time.perf_counter() - start)
    count = len(recorder.cases)
    print(f"{count} matches, {best / count * 1e6:.1f} microseconds each, {passed} pass")


if __name__ == "__main__":
    main(Path(sys.argv[1] if len(sys.argv) > 1 else sysconfig.get_path("stdlib")))
