"""Measures what reading PDFs within a budget costs, beside pypdf alone: CPU seconds, in turns, the best of some runs.

Run as `python -m tests.bench.pdf [-n RUNS] FILE...`.
"""

from __future__ import annotations

import argparse
import io
import time
from collections.abc import Callable
from pathlib import Path

from pypdf import PdfReader

from gossip.engine.decode.documents import extract


def _ours(data: bytes) -> list[bytes]:
    return [part.text for part in extract("pdf", "", data).parts if part.label != "properties"]


def _plain(data: bytes) -> list[bytes]:
    return [text.encode() for page in PdfReader(io.BytesIO(data)).pages if (text := page.extract_text())]


def _seconds(read: Callable[[bytes], object], data: bytes) -> float:
    began = time.process_time()
    read(data)
    return time.process_time() - began


def main() -> None:
    """A line for each file, and one for all."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="+", type=Path)
    parser.add_argument("-n", type=int, default=3, help="runs")
    args = parser.parse_args()
    all_ours = all_plain = 0.0
    for file in args.files:
        data = file.read_bytes()
        same = "the same text" if _ours(data) == _plain(data) else "ANOTHER TEXT"
        runs = [(_seconds(_ours, data), _seconds(_plain, data)) for _ in range(args.n)]
        ours, plain = map(min, zip(*runs, strict=True))
        all_ours, all_plain = all_ours + ours, all_plain + plain
        print(f"{ours:6.2f} s, pypdf {plain:6.2f} s, {ours / plain:4.2f} times, {same}: {file.name}", flush=True)
    print(f"{all_ours:6.2f} s, pypdf {all_plain:6.2f} s, {all_ours / all_plain:4.2f} times")


if __name__ == "__main__":
    main()
