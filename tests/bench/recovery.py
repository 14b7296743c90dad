"""Checks recovery on real inputs, and measures what it costs.

python -m tests.bench.recovery kills TARGET... [--topic kafka://HOST/TOPIC]
python -m tests.bench.recovery repeated REPOSITORY
python -m tests.bench.recovery speed TARGET --earlier PYTHON
"""

from __future__ import annotations

import argparse
import json
import os
import random
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import suppress
from pathlib import Path

import pyarrow.parquet as pq
from bytewax.recovery import init_db_dir

from gossip.connectors.lake.location import location
from gossip.connectors.lake.views import query
from gossip.flows.process.cluster import free_ports
from tests.bench.measure import machine, measure

FLOW = """
import json, os
from bytewax import operators as op
from bytewax.dataflow import Dataflow
from gossip.dataflow import LakeSink, ParquetSink, Scan, TargetSource, TopicSink, scan

targets, ledger, topic = json.loads(os.environ["SETTINGS"])
flow = Dataflow("kills")
run = Scan(targets, state="state", tenant_key=bytes(32))
out = scan("scan", op.input("targets", flow, TargetSource(run)), run)
op.output("lake", out.results if ledger else out.findings, LakeSink(run))
if not ledger:
    op.output("parquet", out.findings, ParquetSink("found"))
if topic and not ledger:
    op.output("topic", out.findings, TopicSink(topic))
"""
TRACED = """
import os, time
from gossip.flows.cli.main import main
from gossip.operators import units

def traced(tools, unit, scan=units.scan_unit):
    result = scan(tools, unit)
    with open(os.environ["TRACE"], "a") as file:
        file.write(f"{unit.id} {time.monotonic()}\\n")
    return result

units.scan_unit = traced
main()
"""
PLACE = ("occurrence_id", "target", "path", "commit")
KEY = {"GOSSIP_TENANT_KEY": bytes(32).hex()}


def in_lake(state: Path) -> Counter[tuple[str, ...]]:
    """The stored rows of occurrences, with any repeats."""
    columns = ", ".join(f'"{name}"' for name in PLACE)
    rows = query(location(str(state / "lake")), f"SELECT {columns} FROM occurrence_rows WHERE kind = 'found'")
    return Counter(tuple(value or "" for value in row) for row in rows.rows())


def reference(targets: list[str], folder: Path) -> Counter[tuple[str, ...]]:
    """The occurrences that `gossip scan` reports."""
    (folder / "key").write_bytes(bytes(32))
    line = [sys.executable, "-m", "gossip", "scan", "-qf", "jsonl", "--tenant-key-file", str(folder / "key"), *targets]
    records = map(json.loads, subprocess.run(line, capture_output=True, check=False).stdout.splitlines())
    return Counter(tuple(record[name] for name in PLACE) for record in records if record["type"] == "finding")


def run_flow(folder: Path, settings: object, processes: int, seconds: float) -> bool:
    """Run the flow, and kill its processes after some seconds. Returns whether it had ended by then."""
    line = [sys.executable, "-m", "bytewax.run", "kills:flow", "-r", "recovery", "-s", "1", "-b", "0"]
    addresses = ";".join(f"127.0.0.1:{port}" for port in free_ports(processes))
    lines = [[*line, "-a", addresses, "-i", str(number)] for number in range(processes)] if processes > 1 else [line]
    environment = os.environ | {"SETTINGS": json.dumps(settings)}
    running = [subprocess.Popen(each, cwd=folder, env=environment, stdout=subprocess.DEVNULL) for each in lines]
    deadline = time.monotonic() + seconds
    with suppress(subprocess.TimeoutExpired):
        for process in running:
            assert process.wait(max(deadline - time.monotonic(), 0)) == 0, "the flow failed"
        return True
    for process in running:
        process.send_signal(signal.SIGSTOP)  # all stop at one moment, before any sees another one die
    for process in running:
        process.kill()
        process.wait()
    return False


def kills(targets: list[str], folder: Path, arguments: argparse.Namespace) -> None:
    """Kill flows at random until enough kills are counted, and compare the outputs of each with `gossip scan`."""
    wanted, draw, killed = reference(targets, folder), random.Random(arguments.seed), 0
    while killed < arguments.kills:
        place = Path(tempfile.mkdtemp(dir=folder))
        (place / "kills.py").write_text(FLOW)
        (place / "recovery").mkdir()
        init_db_dir(place / "recovery", 1)
        before, settings = killed, (targets, arguments.ledger, arguments.topic)
        while not run_flow(place, settings, draw.randint(1, 3), draw.uniform(1, arguments.seconds + killed - before)):
            killed += 1
        outputs = {"lake": in_lake(place / "state")}
        if not arguments.ledger:
            rows = pq.read_table(place / "found", columns=list(PLACE)).to_pylist()
            outputs["Parquet"] = Counter(tuple(row[name] or "" for name in PLACE) for row in rows)
        for name, found in outputs.items():
            extra, lacking = (found - wanted).total(), (wanted - found).total()
            print(f"{killed - before} kills, {name}: {found.total()} rows, {extra} too many, {lacking} missing")
        if arguments.topic:
            keys = _topic_keys(arguments.topic)
            print(f"  topic: {len(keys)} events, {len({row[0] for row in wanted} - set(keys))} missing")
    print(f"{killed} kills in all")


def _topic_keys(url: str, offsets: dict[object, int] = {}) -> list[str]:  # noqa: B006 - kept from call to call
    """The keys of the committed events since the last call."""
    from kafka import KafkaConsumer, TopicPartition

    brokers, _, topic = url.removeprefix("kafka://").partition("/")
    consumer = KafkaConsumer(bootstrap_servers=brokers, isolation_level="read_committed", consumer_timeout_ms=70_000)
    parts = [TopicPartition(topic, number) for number in consumer.partitions_for_topic(topic)]
    consumer.assign(parts)
    for part in parts:
        consumer.seek(part, offsets.get(part, 0))
    keys = [message.key.decode() for message in consumer]  # the timeout outlasts a killed producer's transaction
    offsets.update({part: consumer.position(part) for part in parts})
    consumer.close()
    return keys


def _traced_scan(target: str, state: Path, jobs: int, units: int | None = None) -> tuple[dict[str, float], float]:
    """Scan, and kill the scan after that many units. Returns the end of each unit's scan, and the time of the end."""
    trace = state.with_suffix(".trace")
    trace.write_text("")
    line = [sys.executable, "-c", TRACED, "scan", "-qf", "jsonl", "-j", str(jobs), "--state"]
    environment = os.environ | KEY | {"TRACE": str(trace)}
    process = subprocess.Popen([*line, str(state), target], env=environment, stdout=subprocess.DEVNULL)
    while process.poll() is None and (units is None or trace.read_text().count("\n") < units):
        time.sleep(0.02)
    process.kill()
    process.wait()
    return {unit: float(at) for unit, at in map(str.split, trace.read_text().splitlines())}, time.monotonic()


def repeated(targets: list[str], folder: Path, arguments: argparse.Namespace) -> None:
    """Kill `gossip scan --state` late, and count what the next run repeats with the snapshots and without them."""
    whole, _ = _traced_scan(targets[0], folder / "whole", 2)
    wanted = in_lake(folder / "whole")
    print(f"undisturbed: {len(whole)} units in {max(whole.values()) - min(whole.values()):.1f} s")
    _traced_scan(targets[0], folder / "early", 2, len(whole) // 2)
    first, killed_at = _traced_scan(targets[0], folder / "killed", 2, len(whole) * 9 // 10)
    for case in ("kept", "deleted", "damaged", "older"):
        state = shutil.copytree(folder / "killed", folder / case)
        if case in ("deleted", "older"):
            shutil.rmtree(state / "recovery")
        if case == "older":
            shutil.copytree(folder / "early" / "recovery", state / "recovery")
        for file in state.glob("recovery/scan/*.sqlite3*") if case == "damaged" else ():
            data = bytearray(file.read_bytes())
            data[100::997] = bytes(len(data[100::997]))
            file.write_bytes(data)
        again = first.keys() & _traced_scan(targets[0], state, 3)[0]
        oldest = killed_at - min((first[unit] for unit in again), default=killed_at)
        same = "the same" if in_lake(state) == wanted else "DIFFERENT"
        print(f"{case}: {len(again)} of {len(first)} units again, the oldest from {oldest:.1f} s before; lake {same}")


def speed(targets: list[str], folder: Path, arguments: argparse.Namespace) -> None:
    """Time a first and a second `gossip scan --state`, in turns with an earlier version."""
    times: dict[tuple[str, str], list[tuple[float, float]]] = {}
    for number in range(arguments.rounds):
        for name, python in (("now", sys.executable), ("earlier", arguments.earlier))[:: 1 if number % 2 else -1]:
            state = folder / "state"
            shutil.rmtree(state, ignore_errors=True)
            for scan in ("first", "second"):
                line = [python, "-m", "gossip", "scan", "-qf", "jsonl", "--state", str(state), *targets]
                took = measure(line, stdout=folder / "out", stderr=folder / "err", cwd=folder, memory=False)
                times.setdefault((scan, name), []).append((took.wall_seconds, took.cpu_seconds))
    for scan in ("first", "second"):
        for at, what in enumerate(("wall", "CPU")):
            now, earlier = ([pair[at] for pair in times[scan, name]] for name in ("now", "earlier"))
            ratios = [a / b for a, b in zip(now, earlier, strict=True)]
            middle = f"{statistics.median(now):.2f} s, earlier {statistics.median(earlier):.2f} s"
            spread = f"{min(ratios):.2f} to {max(ratios):.2f}"
            print(f"{scan} scan, {what}: {middle}; ratio {statistics.median(ratios):.3f} ({spread})")


def main() -> None:
    """Run the check that the command line names."""
    checks = {check.__name__: check for check in (kills, repeated, speed)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("check", choices=checks)
    parser.add_argument("targets", nargs="+", type=os.path.abspath)
    parser.add_argument("--kills", type=int, default=30)
    parser.add_argument("--seconds", type=float, default=8, help="longest time before the first kill")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--ledger", action="store_true", help="give LakeSink out.results, and use no other sink")
    parser.add_argument("--topic", help="an empty topic for TopicSink")
    parser.add_argument("--earlier", help="a Python in which an earlier Gossip is installed")
    parser.add_argument("--rounds", type=int, default=7)
    arguments = parser.parse_args()
    print(machine())
    with tempfile.TemporaryDirectory() as folder:
        checks[arguments.check](arguments.targets, Path(folder), arguments)


if __name__ == "__main__":
    main()
