"""Bytes a second of the engine on one thread, against the fastest scanner that Python can call, in one run.

    python -m tests.bench.engine [-n ROUNDS] [--earlier PYTHON] [FOLDER]

FOLDER is a tree of source code (default: the standard library of the running Python). The peer is
`kingfisher-secret-scanner` from PyPI; without it only our own figures are printed. Both get the same documents, files
joined into pieces of 1 MiB, with decoding on against on and off against off. Rounds are interleaved; the best of each
is compared, so that a machine with other work disturbs the ratio little. `--earlier` adds the Gossip of another
environment, in a process of its own.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import sysconfig
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

from gossip.engine.detect.detector import Detector
from gossip.engine.rules.compiler import compile_rules
from gossip.engine.rules.loader import load_builtin

PIECE_BYTES = 1 << 20
TOTAL_BYTES_MAX = 32 << 20
KINDS = ("decoding", "plain")


def pieces(folder: Path) -> list[bytes]:
    """The folder's Python files as documents of 1 MiB."""
    content = bytearray()
    for path in sorted(folder.rglob("*.py")):
        content += path.read_bytes()
        if len(content) >= TOTAL_BYTES_MAX:
            break
    return [bytes(content[at : at + PIECE_BYTES]) for at in range(0, len(content), PIECE_BYTES)]


def ours() -> dict[str, Callable[[bytes], int]]:
    """Scans by name; each returns the number of findings in a document."""
    rules = load_builtin()
    on = Detector(rules, compile_rules(rules))
    off = Detector(rules, compile_rules(rules, "off"))
    return {
        "gossip, decoding": lambda data: len(on.scan([data]).matches),
        "gossip, plain": lambda data: len(off.scan([data]).matches),
    }


def peers() -> dict[str, Callable[[bytes], int]]:
    """The same of the peer, where it is installed."""
    try:
        import kingfisher_sdk
    except ImportError:
        return {}
    on = kingfisher_sdk.Scanner(kingfisher_sdk.Rules(), base64=True)
    off = kingfisher_sdk.Scanner(kingfisher_sdk.Rules(), base64=False)
    return {
        "kingfisher_sdk, decoding": lambda data: len(on.scan(data)),
        "kingfisher_sdk, plain": lambda data: len(off.scan(data)),
    }


def earlier(python: str, folder: Path) -> dict[str, Callable[[], int]]:
    """Rounds of another Gossip by name: this file runs there too, and scans when it is told to."""
    command = [python, "-P", __file__, "--told", str(folder)]
    child = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)

    def told(kind: str) -> int:
        print(f"gossip, {kind}", file=child.stdin)
        return int(child.stdout.readline())

    child.stdout.readline()
    return {f"earlier, {kind}": partial(told, kind) for kind in KINDS}


def whole_round(scan: Callable[[bytes], int], documents: list[bytes]) -> int:
    """The findings in all documents."""
    return sum(map(scan, documents))


def main() -> None:
    """Print a table of MB/s and findings, then the ratios."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", nargs="?", type=Path, default=Path(sysconfig.get_paths()["stdlib"]))
    parser.add_argument("-n", "--rounds", type=int, default=5)
    parser.add_argument("--earlier", metavar="PYTHON", help="of an environment with another version of Gossip")
    parser.add_argument("--told", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    documents = pieces(options.folder)
    size = sum(map(len, documents)) / 1e6
    scans = {name: partial(whole_round, scan, documents) for name, scan in (ours() | peers()).items()}
    if options.told:
        print("ready", flush=True)
        for line in sys.stdin:
            print(scans[line.strip()](), flush=True)
        return
    if options.earlier:
        scans |= earlier(options.earlier, options.folder)
    best = dict.fromkeys(scans, float("inf"))
    found = dict.fromkeys(scans, 0)
    for _ in range(options.rounds):
        for name, scan in scans.items():
            started = time.perf_counter()
            found[name] = scan()
            best[name] = min(best[name], time.perf_counter() - started)
    print(f"{size:.1f} MB of source code, best of {options.rounds}")
    for name, seconds in best.items():
        print(f"{name:26} {size / seconds:7.1f} MB/s  {found[name]:5} findings")
    print(f"decoding costs {best['gossip, decoding'] / best['gossip, plain'] - 1:.1%} of a plain scan")
    for name, seconds in best.items():
        peer, kind = name.split(", ")
        if peer != "gossip":
            print(f"{kind}: {seconds / best[f'gossip, {kind}']:.2f} times the speed of {peer}")


if __name__ == "__main__":
    main()
