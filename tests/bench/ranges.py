"""One large bucket or folder on one machine and on several: time, balance, and listing requests.

    python -m tests.bench.ranges bucket [--objects 100000] [--machines 1 4] [--latency 200]
    python -m tests.bench.ranges folder [--objects 120000] [--machines 1 2]

Machines are processes with one worker each. The bucket and its lake are on SeaweedFS (`weed` must be on the path),
behind a proxy that delays every request and counts the listings of the scanned bucket.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import os
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from statistics import mean

from obstore.store import S3Store

from tests.support import s3
from tests.support.cli import TOKEN_RULES, command, environment
from tests.support.large import contents, skewed_names, write_tree
from tests.support.seaweed import seaweed

_METHODS = (b"GET /", b"PUT /", b"HEAD /", b"POST /", b"DELETE /")


class SlowProxy:
    """Forwards connections to a port of loopback. It parses nothing but request lines, to leave the CPU to Gossip."""

    def __init__(self, port: int, seconds: float) -> None:
        self.requests: Counter[str] = Counter()
        self._upstream, self._seconds, self._connections = port, seconds, set()
        loop = asyncio.new_event_loop()
        server = loop.run_until_complete(asyncio.start_server(self._serve, "127.0.0.1", 0))
        self.port = server.sockets[0].getsockname()[1]
        threading.Thread(target=loop.run_forever, daemon=True).start()

    async def _serve(self, reader, writer) -> None:
        self._connections.add(asyncio.current_task())
        answers, upstream = await asyncio.open_connection("127.0.0.1", self._upstream)
        await asyncio.gather(self._copy(reader, upstream), self._copy(answers, writer))

    async def _copy(self, reader, writer) -> None:
        with suppress(OSError):
            while data := await reader.read(1 << 20):
                if data.startswith(_METHODS):
                    path = data.split(b" ", 2)[1]
                    listing = "listings" if b"list-type=2" in path else "reads"
                    self.requests[listing if path.startswith(b"/data") else "lake"] += 1
                    await asyncio.sleep(self._seconds)
                writer.write(data)
        writer.close()


def scan(folder: Path, machines: int, target: str, lake: list[str], env: dict[str, str]) -> str:
    """Let some machines share a scan, and describe the run."""
    (rules := folder / "rules.toml").write_text(TOKEN_RULES)
    outputs = [folder / f"{machines}-{number}.jsonl" for number in range(machines)]
    share, env, began = ["--share", "bench", *lake], environment() | env, time.monotonic()
    line = command("scan", target, "-q", "-j1", "--same-paths", "--exit-zero", "--rules", str(rules), *share)
    processes = [subprocess.Popen([*line, "-o", str(output)], env=env) for output in outputs]
    if any(codes := [process.wait() for process in processes]):
        sys.exit(f"exit codes {codes}")
    seconds = time.monotonic() - began
    summaries = [json.loads(output.read_bytes().splitlines()[-1]) for output in outputs]
    status = json.loads(subprocess.check_output(command("status", "-f", "json", *share), env=env))
    read, shards = [one["documents"] for one in summaries], len(status["large_targets"][0]["shards"])
    return (
        f"{machines} machines: {seconds:.1f} s, {shards} shards, {sum(one['findings'] for one in summaries)} findings, "
        f"objects {read}, busiest/mean {max(read) / mean(read):.2f}"
    )


def bucket(folder: Path, files: dict[str, bytes], counts: list[int], latency: float) -> None:
    """Print a line for each number of machines."""
    os.environ.update(s3.environment(0))
    with seaweed(folder) as port:
        for name in ("data", "lake"):
            s3.fill(port, name, {})
        os.environ.update(s3.environment(port))
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(S3Store("data", client_options={"allow_http": True}).put, files, files.values()))
        for machines in counts:
            proxy = SlowProxy(port, latency / 1000)
            env = s3.environment(proxy.port) | {"AWS_ALLOW_HTTP": "true"}
            described = scan(folder, machines, "s3://data", ["--lake", f"s3://lake/{machines}"], env)
            print(f"{described}, requests {dict(proxy.requests)}", flush=True)


def main() -> None:
    """Run the chosen benchmark."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kind", choices=("bucket", "folder"))
    parser.add_argument("--objects", type=int)
    parser.add_argument("--machines", type=int, nargs="+")
    parser.add_argument("--latency", type=float, default=200, help="milliseconds a request")
    given = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        if given.kind == "bucket":
            bucket(folder, contents(skewed_names(given.objects or 100_000)), given.machines or [1, 4], given.latency)
            return
        tree = write_tree(folder / "tree", contents(skewed_names(given.objects or 120_000)))
        for number, machines in enumerate(given.machines or [1, 2]):
            print(scan(folder, machines, str(tree), ["--lake", str(folder / f"lake-{number}")], {}), flush=True)


if __name__ == "__main__":
    main()
