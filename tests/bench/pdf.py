"""Measures the CPU time of reading PDFs, the child process included, and compares it with pypdf's.

Run as `python -m tests.bench.pdf FILE...`.
"""

from __future__ import annotations

import argparse
import io
import logging
import os
from contextlib import suppress
from pathlib import Path

from pypdf import PdfReader
from pypdf.errors import PyPdfError

from gossip.engine.decode.documents import extract, pdf


def _seconds() -> float:
    return sum(os.times()[:4])


def main() -> None:
    """Print the files that were not read completely, and the time of both readers."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="+", type=Path)
    files = parser.parse_args().files
    logging.disable()
    began = _seconds()
    for file in files:
        found = extract("pdf", "", file.read_bytes())
        if found.problem or found.truncated:
            print(f"{file.name}: {found.problem or 'truncated'}")
    pdf.end_idle()
    ours = _seconds() - began
    pages = 0
    for file in files:
        with suppress(PyPdfError):
            pages += len([page.extract_text() for page in PdfReader(io.BytesIO(file.read_bytes())).pages])
    print(f"{len(files)} files, {pages} pages: {ours:.2f} s, pypdf's text alone {_seconds() - began - ours:.2f} s")


if __name__ == "__main__":
    main()
