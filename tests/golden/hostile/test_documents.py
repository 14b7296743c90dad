"""Every hostile document is answered: in time, in bounded memory, without an exception."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

from gossip.engine.decode.documents.limits import OUTPUT_BYTES_MAX, PARTS_MAX
from tests.golden.hostile.make_documents import cases

ROOT = Path(__file__).resolve().parents[3]
SECONDS_MAX = 15
"""Of CPU time, for one document. The slowest takes seven on a slow machine."""

PEAK_KIB_MAX = 300 * 1024

# In a process of its own, because memory is measured as its peak. What the maker itself needs is measured before.
PROGRAM = """
import json, time
from gossip.engine.decode.documents import extract
from tests.support.memory import high_water_kib
from tests.golden.hostile.make_documents import cases
found = []
for what, kind, name, data in cases():
    began = time.process_time()
    got = extract(kind, name, data)
    took = time.process_time() - began
    texts = [len(part.text) for part in got.parts]
    spans = all(0 <= part.start <= part.end <= len(data) for part in got.parts)
    labels = all(part.label.isprintable() for part in got.parts)
    found.append([f"{kind}: {what}", took, sum(texts), len(texts), min(texts, default=1), spans and labels, got.kind == kind])
print(json.dumps([found, high_water_kib()]))
"""


def test_hostile_documents_are_answered_within_bounds() -> None:
    """All caps hold for all documents; the peak of the whole process stays below 300 MiB, their making included."""
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM], cwd=ROOT, capture_output=True, text=True, check=False, timeout=300
    )
    assert (done.returncode, done.stderr) == (0, "")
    found, peak = json.loads(done.stdout)
    bad = [
        row
        for row in found
        if row[1] > SECONDS_MAX
        or row[2] > OUTPUT_BYTES_MAX
        or row[3] > PARTS_MAX
        or row[4] < 1
        or row[5:] != [True, True]
    ]
    assert bad == []
    assert len(found) > 100
    assert peak < PEAK_KIB_MAX


def test_hostile_documents_are_the_same_every_time() -> None:
    """Two runs of the maker give the same bytes."""
    assert [hash(case) for case in cases()] == [hash(case) for case in cases()]
