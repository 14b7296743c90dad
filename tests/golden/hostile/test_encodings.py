"""Hostile encoded texts through the whole path: in time, in bounded memory, and every budget that stops work shows."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

from tests.golden.hostile.make_encodings import cases
from tests.support.scanning import builtin_detector

ROOT = Path(__file__).resolve().parents[3]
YARDSTICKS_MAX = 120
"""CPU time of all scans, as a multiple of a plain loop's between them, for machines differ threefold; 50 is usual."""

PEAK_KIB_MAX = 300 * 1024
PROGRAM = """
import json, sys, time
from tests.support.memory import high_water_kib
from pathlib import Path
from tests.support.scanning import scan_folder
seconds, yardstick, losses, documents = 0, 0, [], 0
for folder in sorted(Path(sys.argv[1]).iterdir()):
    began = time.process_time()
    got = scan_folder(folder)
    scanned = time.process_time()
    sum(number % 7 for number in range(500_000))
    seconds, yardstick = seconds + scanned - began, yardstick + time.process_time() - scanned
    losses += [[loss.where, loss.kind] for loss in got.losses]
    documents += got.totals.documents
print(json.dumps([seconds / yardstick, high_water_kib(), losses, documents]))
"""


def test_hostile_encodings_are_answered_within_bounds(tmp_path: Path) -> None:
    """Exactly the budgets that each case says, in a process of its own, because memory is measured as its peak."""
    builtin_detector()  # compiled here, read from the cache there
    wanted = []
    count = 0
    for name, data, stopped in cases():
        (tmp_path / name).mkdir()
        (tmp_path / name / name).write_bytes(data)
        wanted += [[name, f"budget-{budget}"] for budget in stopped]
        count += 1
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM, str(tmp_path)],
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
        timeout=900,
    )
    assert (done.returncode, done.stderr) == (0, "")
    yardsticks, peak, losses, documents = json.loads(done.stdout)
    assert sorted(losses) == sorted(wanted)
    assert (documents, count > 40) == (count, True)
    assert yardsticks < YARDSTICKS_MAX
    assert peak < PEAK_KIB_MAX
