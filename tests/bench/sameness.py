"""Whether the fast ways of a scan find what the plain ones do."""

from __future__ import annotations

import hashlib
import json
import tempfile
from dataclasses import replace
from pathlib import Path

from tests.bench.scanners import SCANNERS, Scanner, gossip_with, run_once

PLAIN = (
    gossip_with("--whole-blobs", "--whole-blobs"),
    replace(SCANNERS[0], name="GOSSIP_NATIVE=0", variables=(("GOSSIP_NATIVE", "0"),)),
)


def differing(target: Path, timeout: float) -> list[str]:
    """Names of the plain ways whose findings are not those of the default, in any field. Raises BenchError."""
    usual = _digest(SCANNERS[0], target, timeout)
    return [scanner.name for scanner in PLAIN if _digest(scanner, target, timeout) != usual]


def verdict(others: list[str]) -> str:
    """What `differing` gave, in words."""
    return f"DIFFER from {' and '.join(others)}" if others else "identical"


def _digest(scanner: Scanner, target: Path, timeout: float) -> bytes:
    with tempfile.TemporaryDirectory(prefix="gossip-bench-") as folder:
        run_once(scanner, target, Path(folder), timeout, memory=False)
        lines = Path(folder, f"{scanner.name}.out").read_bytes().splitlines()
    return hashlib.sha256(b"\n".join(sorted(line for line in lines if scanner.is_finding(json.loads(line))))).digest()
