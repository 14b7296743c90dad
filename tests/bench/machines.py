"""A share of generated repositories on one machine and on four: CPU time, balance, and requests to the store.

    python -m tests.bench.machines [--repositories 1000] [--machines 4] [--folder DIR]

Machines are processes with folders of their own, one worker each. They fetch from `git daemon`, and their lake lies on
an S3 server that counts; the CPU time of these two is not in the figures.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from random import Random
from statistics import mean

from tests.support.cli import command, environment
from tests.support.fleet import make_fleet
from tests.support.lake_store import BUCKET, LakeStore, storage_options
from tests.support.s3 import free_port
from tests.support.tokens import github

MEDIAN_BYTES = 300_000


@contextmanager
def served(folder: Path, count: int) -> Iterator[Path]:
    """The file that lists so many repositories; they are made if the folder lacks them."""
    repositories, port = folder / f"git-{count}", free_port()
    if not repositories.exists():
        make_fleet(repositories, count, MEDIAN_BYTES, lambda number: github(Random(number)))
    listed = folder / "targets.txt"
    listed.write_text("".join(f"git://127.0.0.1:{port}/{name}\n" for name in sorted(os.listdir(repositories))))
    line = ["git", "daemon", f"--base-path={repositories}", "--export-all", "--listen=127.0.0.1", f"--port={port}"]
    with subprocess.Popen([*line, "--max-connections=0"]) as daemon:
        try:
            time.sleep(0.5)
            yield listed
        finally:
            daemon.terminate()


def run(what: str, store: LakeStore, states: list[Path], *more: str) -> None:
    """Let a machine scan for each state, all at once, and print a line about them."""
    store.requests.clear()
    began, started = time.monotonic(), []
    for state in states:
        line = command("scan", "-q", "-j1", "--state", str(state), "-o", f"{state}.jsonl", *more)
        started.append(subprocess.Popen([*line, *storage_options(store.port)], env=environment()))
    seconds = []
    for process in started:
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        seconds.append(usage.ru_utime + usage.ru_stime)
        if process.returncode > 1:
            sys.exit(f"{what}: exit code {process.returncode}")
    summaries = [json.loads(Path(f"{state}.jsonl").read_bytes().splitlines()[-1]) for state in states]
    sizes, count = [each["bytes"] for each in summaries], len(summaries[0]["targets"])
    leases = Counter("/_share/" in key for _, key in store.requests)[True]
    print(
        f"{what:<26}{time.monotonic() - began:5.0f}{sum(seconds):7.1f}{max(seconds) / mean(seconds):6.2f}"
        f"{max(sizes) / (mean(sizes) or 1):6.2f}{sum(sizes) / 1e6:6.0f}{sum(s['findings'] for s in summaries):6}"
        f"{len(store.requests) / count:7.2f}{leases / count:7.2f}",
        flush=True,
    )


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--repositories", type=int, default=1000)
    parser.add_argument("--machines", type=int, default=4)
    parser.add_argument("--folder", type=Path, help="keeps the repositories for the next time")
    given = parser.parse_args()
    with tempfile.TemporaryDirectory() as name, served(given.folder or Path(name), given.repositories) as listed:
        print(f"{'':26}{'wall':>5}{'CPU':>7}{'busiest/mean':>13}{'':11}{'requests a rep.':>15}")
        print(f"{'':26}{'s':>5}{'s':>7}{'CPU':>6}{'bytes':>6}{'MB':>6}{'found':>6}{'all':>7}{'share':>7}")
        for machines in (0, 1, given.machines):
            states = [Path(name) / f"{machines}-{number}" for number in range(machines or 1)]
            what = f"{machines} in a share" if machines else "1 without a share"
            with LakeStore() as store:
                for share, label in (("first", what), ("second", "  second run")):
                    shared = ("--share", share) if machines else ()
                    run(label, store, states, "--lake", f"s3://{BUCKET}/lake", "--targets", str(listed), *shared)


if __name__ == "__main__":
    main()
