"""The cost of listing findings, and of a scan that adds one, in a large lake, beside an earlier Gossip.

python -m tests.bench.findings [--occurrences N] [--places N] [--peer GOSSIP] [--keep FOLDER]
"""

from __future__ import annotations

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from random import Random
from statistics import median

from gossip.connectors.lake.location import location
from gossip.connectors.lake.maintain import compact, vacuum
from gossip.connectors.lake.triage import record_verdicts
from gossip.schemas.triage import Verdict
from tests.support import tokens
from tests.support.lake import START, digest, finding, shard, unit
from tests.support.lake_store import BUCKET, LakeStore, storage_options

OWN = (sys.executable, "-m", "gossip")
PER_TARGET, SHARDS, DECISIONS, ROUNDS = 1000, 16, 100, 15
SLOW_SECONDS = 5
"""A command that takes longer is run only once."""
LISTS = (("-f", "table"), ("-f", "table", "--path", "src/*7.py", "--author", "ann"), ("-f", "jsonl", "--limit", "100"))


def fill(folder: Path, occurrences: int, places: int) -> None:
    """Write a compacted lake in which each secret has `places` occurrences."""
    for lane in range(SHARDS):
        writer = shard(folder, f"lane-{lane:04d}")
        for number in range(lane, occurrences // PER_TARGET, SHARDS):
            found = [finding(n, secret=n // places) for n in range(number * PER_TARGET, (number + 1) * PER_TARGET)]
            writer.add(unit(number, found, target=f"repo-{number}", target_id=digest("repo", number)))
        writer.commit()
    compact(location(str(folder)))
    vacuum(location(str(folder)), retention_hours=0, force=True)


def seconds(*command: str) -> float:
    """Run a command and return its wall time."""
    begun = time.perf_counter()
    done = subprocess.run(command, capture_output=True, check=False)
    assert done.returncode in {0, 1}, done.stderr
    return time.perf_counter() - begun


def compare(title: str, sides: dict[Path, tuple[str, ...]], *words: str, adding: Path | None = None) -> None:
    """Print the median time of a command on each side. The sides take turns; `adding` gets a new secret each round."""
    times: dict[Path, list[float]] = {state: [] for state in sides}
    for _ in range(ROUNDS):
        if adding is not None:
            number = len(os.listdir(adding))
            (adding / f"{number}.ini").write_bytes(b"token = " + tokens.github(Random(number)))
        for state, program in sides.items():
            if max(times[state], default=0) < SLOW_SECONDS:
                times[state].append(seconds(*program, *words, "--state", str(state)))
    print(f"{title}:", ", ".join(f"{state.name} {median(own):.2f} s" for state, own in times.items()), flush=True)


def requests(state: Path, program: tuple[str, ...]) -> None:
    """Print what the list costs with the same lake in a bucket."""
    with LakeStore() as store:
        files = (path for path in (state / "lake").rglob("*") if path.is_file())
        store.objects.update({str(path.relative_to(state)): path.read_bytes() for path in files})
        took = seconds(*program, "findings", *LISTS[0], "--lake", f"s3://{BUCKET}/lake", *storage_options(store.port))
        print(f"bucket: {state.name} {len(store.requests)} requests, {took:.2f} s", flush=True)


def main(folder: Path, occurrences: int, places: int, peer: str | None) -> None:
    """Print a line for each measurement."""
    files, own = folder / "files", folder / "this"
    files.mkdir(parents=True)
    seconds(*OWN, "scan", str(files), "--state", str(own))
    fill(own / "lake", occurrences, places)
    sides = {own: OWN, **({Path(shutil.copytree(own, folder / "peer")): (peer,)} if peer else {})}
    print(f"rebuild: {seconds(*OWN, 'lake', 'rebuild', str(own)):.1f} s", flush=True)
    compare("scan -f jsonl", sides, "scan", str(files), "-f", "jsonl", adding=files)
    compare("scan -f text", sides, "scan", str(files), "-f", "text", adding=files)
    decisions = [Verdict(digest("finding", n), "accepted", "Ann", START, "known") for n in range(DECISIONS)]
    for state in sides:
        record_verdicts(location(str(state / "lake")), decisions)
    print(f"update after {DECISIONS} decisions: {seconds(*OWN, 'lake', 'update', str(own)):.2f} s")
    compare("scan -f jsonl, with decisions", sides, "scan", str(files), "-f", "jsonl", adding=files)
    for words in LISTS:
        compare(f"findings {' '.join(words)}", sides, "findings", *words)
    for state, program in sides.items():
        requests(state, program)


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--occurrences", type=int, default=1_000_000)
    parser.add_argument("--places", type=int, default=20, help="occurrences of each secret")
    parser.add_argument("--peer", help="the command of an earlier Gossip")
    parser.add_argument("--keep", help="a new folder for the lakes, which is not deleted")
    given = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        main(Path(given.keep or scratch), given.occurrences, given.places, given.peer)
