"""False alarms and recall of Gossip and its peers on the recent repositories: `python -m tests.bench.wild WORK`.

WORK holds what `tests.eval.candidates` wrote, and the trees that it checked out. Gossip's row is that of the shipped
weights, which were fitted to these labels too; `tests.eval.train` prints that of weights which were not.
"""

from __future__ import annotations

import json
import sys
from collections import defaultdict
from pathlib import Path
from tempfile import TemporaryDirectory

from gossip.engine.evaluation.readers import read_hits
from tests.bench.accuracy import MEDIUM, found_by
from tests.bench.scanners import SCANNERS
from tests.eval.figures import tally, wild_figures


def main(work: Path) -> None:
    """A line for each scanner that is installed: with all that it reports, and from level medium on."""
    files = [json.loads(line) | {"found": []} for line in (work / "wild.jsonl").read_text("utf-8").splitlines()]
    for scanner in SCANNERS:
        with TemporaryDirectory(prefix="gossip-wild-") as scratch:
            ran = found_by(scanner.name, work / "wild", Path(scratch))
        if ran is None:
            continue
        found = defaultdict(list)
        for hit in read_hits(ran[0], scanner.name):
            found[str(work / "wild" / hit.path)].append((hit.first, hit.last, hit.confidence))
        for levels, least in (("all levels", 0), ("medium", MEDIUM)):
            print(f"{scanner.name}, {levels}: {wild_figures(tally(files, found, least))}", flush=True)


if __name__ == "__main__":
    main(Path(sys.argv[1]).absolute())
