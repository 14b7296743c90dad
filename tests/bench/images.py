"""The memory for an image of 1 GB in ten layers, and what a second tag that shares nine of them reads.

python -m tests.bench.images [--megabytes N] [--jobs N] [--state] [FOLDER...]

It needs `docker-registry`. Two layers each hold small texts, one large text, small binary files, one large program, and
one large zip. With folders, each of them is a layer instead.
"""

from __future__ import annotations

import argparse
import gzip
import io
import json
import re
import tarfile
import tempfile
import zipfile
from pathlib import Path
from random import Random

from tests.bench.measure import machine, measure
from tests.support.archives import tar, zipped
from tests.support.cli import command
from tests.support.registry import OCI, Blob, image, layer, manifest, registry_server
from tests.support.tokens import chars, github


def made_up(number, size):
    """Return a layer with `size` bytes of content and then one secret. Binary content is stored without compression."""
    rng, kind = Random(number), number // 2
    if kind < 2:
        words = [chars(rng, rng.randrange(2, 10), "etaoinshrdlu") for _ in range(5000)]
        lines = [" ".join(rng.choices(words, k=10)).encode() + b"\n" for _ in range(20_000)]
        data = b"".join(rng.choices(lines, k=size // 60))[:size]
    else:
        data = b"\x7fELF\0\1\2\3" + rng.randbytes(size)
    files = [("large", data)]
    if kind % 2 == 0:
        step = 4000 if kind < 4 else 1_000_000
        files = [(f"srv/{at // 1_000_000}/{at}", data[at : at + step]) for at in range(0, size, step)]
    if kind == 4:
        files = [("app.jar", zipped(files, zipfile.ZIP_STORED))]
    return Blob(f"{OCI}.layer.v1.tar+gzip", gzip.compress(tar([*files, ("app/.env", github(rng))]), int(kind < 2)))


def of_folder(folder):
    """Return a layer with the files of a folder."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w:gz", compresslevel=1) as archive:
        archive.add(folder)
    return Blob(f"{OCI}.layer.v1.tar+gzip", out.getvalue())


def report(folder, title, *arguments):
    """Scan, and print one line."""
    out, logged = folder / "out", (folder / "log").stat().st_size
    run = measure(command("scan", "-f", "jsonl", *arguments), stdout=out, stderr=folder / "err")
    *findings, summary = map(json.loads, out.read_bytes().splitlines())
    sizes = re.findall(rb'"GET /v2/app/blobs/\S+ \S+ 20\d (\d+)', (folder / "log").read_bytes()[logged:])
    print(
        f"{title}: {run.pss_bytes_max / 1e6:.0f} MB in all processes (PSS; sum of RSS {run.rss_bytes_max / 1e6:.0f}), "
        f"{run.cpu_seconds:.1f} s of CPU, {len(sizes)} blobs of {sum(map(int, sizes)):,} bytes, "
        f"{len(findings)} findings, losses {summary['losses']}",
        flush=True,
    )


def main():
    """Push two tags, and scan them."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folders", nargs="*")
    parser.add_argument("--megabytes", type=int, default=1000)
    parser.add_argument("--jobs")
    parser.add_argument("--state", action="store_true", help="also scan both tags with a state")
    options = parser.parse_args()
    generated = (made_up(number, options.megabytes * 100_000) for number in range(10))
    print(machine())
    with tempfile.TemporaryDirectory() as name, registry_server(folder := Path(name)) as registry:
        layers, config, new = [], image().parts[0], layer({"new": github(Random(10))})
        for blob in map(of_folder, options.folders) if options.folders else generated:
            registry.push("app", blob)
            layers.append(blob.descriptor)
        for tag, own in (("1", layers), ("2", [*layers[:-1], new.descriptor])):
            registry.push(f"app:{tag}", manifest("manifest", (config, new), config=config.descriptor, layers=own))
        jobs = ("-j", options.jobs) if options.jobs else ()
        report(folder, "without a state", registry.url("app:1"), *jobs)
        for tag in "12" if options.state else ():
            report(folder, f"tag {tag} with a state", registry.url(f"app:{tag}"), "--state", f"{name}/state", *jobs)


if __name__ == "__main__":
    main()
