"""PDF documents. PDFium reads them in a child process, and this module collects what it sends.

PDFium is native code that is not thread-safe, and it has no bound on its work: a small file can keep it busy for hours
or fill the memory. In a process of its own it can be limited, and a crash is only a loss of the rest of one file. The
child is a new interpreter, not a fork, so any thread may start one. It is kept for the next document.
"""

from __future__ import annotations

import atexit
import json
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from gossip.engine.decode.documents.parts import Output
from gossip.engine.decode.documents.pdf_records import Kind, Record, receive, send
from gossip.engine.decode.documents.tables import add_table

MIB = 1024 * 1024

WORK_MIN, WORK_PER_BYTE = 4_000_000, 16
"""The characters and drawn objects that the pages of a file may have together. They are counted, so that the result
is the same on every machine. A page full of text has some 4,000.
"""

SECONDS_MIN, SECONDS_PER_MIB = 10.0, 10.0
"""The CPU time that a file may take. This is the last guard, for work inside PDFium that cannot be counted."""

MEMORY_BYTES = 1024 * MIB
"""The memory that the child may allocate. Only Linux enforces this."""

_REUSED_BYTES_MAX = 8 * MIB
"""After a larger document the child is ended, which returns its memory to the system."""

_PROGRAM = f"import sys; sys.path += sys.argv[1:]; from {__package__}.pdf_child import serve; serve()"

_idle: list[_Child] = []


def extract_pdf(data: bytes, out: Output, _name: str) -> None:
    """Add the text of each page (`page 2`), the tables, form fields, notes, links, bookmarks, properties and scripts,
    and attach the embedded files. Each part spans the whole document.

    Documents encrypted with an empty password, as many with usage restrictions are, are read.
    """
    try:
        child = _take()
    except OSError:
        out.unsupported("the process that reads PDFs could not be started")
        return
    reusable = False
    try:
        for record in child.read(data):
            if record.kind == Kind.END:
                reusable = len(data) <= _REUSED_BYTES_MAX and not out.truncated
                return
            _keep(record, out)
        _report_exit(child, out)
    finally:
        if reusable:
            _idle.append(child)
        else:
            child.end()


def _keep(record: Record, out: Output) -> None:
    if record.kind == Kind.TEXT:
        out.add(record.data, record.label)
    elif record.kind == Kind.FILE:
        out.attach(record.data, record.name, record.label)
    elif record.kind == Kind.TABLE:
        pages, rows = json.loads(record.data)
        cells = ((number, dict(row)) for number, row in enumerate(rows))
        add_table(out, cells, lambda row, _column: f"page {pages[row]}")
    elif record.kind == Kind.CUT:
        out.cut()
    else:
        problems = {Kind.ENCRYPTED: out.encrypted, Kind.UNSUPPORTED: out.unsupported}
        problems.get(record.kind, out.damaged)(record.label)


def _report_exit(child: _Child, out: Output) -> None:
    """Record why a child ended in the middle of a document."""
    code = child.end()
    if code in {-signal.SIGPROF, -signal.SIGALRM}:
        out.unsupported("reading the PDF takes too long")
    elif code > 0:
        out.unsupported("the process that reads PDFs failed; pypdfium2 may be missing")
    else:
        out.damaged("PDFium crashed or ran out of memory")


class _Child:
    """A process that runs `pdf_child.serve`. It exits when its input is closed, so also when this process ends."""

    def __init__(self) -> None:
        # The working directory may be a repository under scan, so no module is imported from there (-P). The child
        # gets this process's search path instead of building its own (-S), which also saves time.
        paths = [str(Path(__file__).parents[__name__.count(".")]), *filter(os.path.isabs, sys.path)]
        options = ["-P", "-S", *(["-B"] if sys.dont_write_bytecode else [])]
        self._process = subprocess.Popen(
            [sys.executable, *options, "-c", _PROGRAM, *paths],
            bufsize=0,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        self._input, self._output = self._process.stdin, self._process.stdout

    @property
    def alive(self) -> bool:
        """Whether the process still runs."""
        return self._process.poll() is None

    def read(self, data: bytes) -> Iterator[Record]:
        """Send a document, and yield the records of the answer. They end early if the child does."""
        limits = [WORK_MIN + WORK_PER_BYTE * len(data), SECONDS_MIN + SECONDS_PER_MIB * len(data) / MIB, MEMORY_BYTES]
        with suppress(BrokenPipeError):
            send(self._input, Record(Kind.DOCUMENT, json.dumps(limits), data))
        while (record := receive(self._output)) is not None:
            yield record
        with suppress(subprocess.TimeoutExpired):
            self._process.wait(10)  # Its exit code must not be that of `end`.

    def end(self) -> int:
        """Kill the process if it still runs, and return its exit code."""
        self._process.kill()
        self.release()
        return self._process.wait()

    def release(self) -> None:
        """Close the pipes. In a fork this also makes `Popen` forget the process, which is not the fork's child."""
        self._input.close()
        self._output.close()
        self._process.poll()


def _take() -> _Child:
    """Return a child that no other thread uses."""
    with suppress(IndexError):
        while not (child := _idle.pop()).alive:
            child.release()
        return child
    return _Child()


def _release_idle() -> None:
    while _idle:
        _idle.pop().release()


@atexit.register
def end_idle() -> None:
    """End the children that wait for a document."""
    while _idle:
        _idle.pop().end()


os.register_at_fork(after_in_child=_release_idle)
