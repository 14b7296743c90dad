"""The cost of deciding on all secrets of a large lake, and of undoing that.

python -m tests.bench.decisions [SECRETS]
"""

from __future__ import annotations

import resource
import sys
import tempfile
from pathlib import Path

from tests.bench.findings import OWN, fill, seconds

COMMANDS = ("--group-by target", "fix --level high --dry-run", "fix --level high --yes", "undo --yes", "history")


def measure(words: str, *lake: str) -> None:
    """Print the times of a command, and the most memory that any command has used so far."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    wall = seconds(*OWN, *words.split(), *lake)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    cpu = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    print(f"{words}: {wall:.1f} s, {cpu:.1f} s of CPU, {after.ru_maxrss // 1024} MiB", flush=True)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        fill(Path(folder), int(sys.argv[1]) if sys.argv[1:] else 100_000, 1)
        measure("lake update", folder)
        for command in COMMANDS:
            measure(f"findings {command}", "--lake", folder)
