"""The results of an extractor, the bounded collector that builds them, and helpers that produce their text."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from gossip.engine.decode.documents.limits import (
    LABEL_CHARS_MAX,
    OUTPUT_BYTES_MAX,
    PART_BYTES,
    PARTS_MAX,
    PROBLEM_CHARS_MAX,
    SWEEP_RUN_BYTES_MIN,
)
from gossip.schemas import lazy

# ASCII alone: taking bytes from 0x80 as letters too would glue runs to the noise around them.
_RUN = lazy.regex(rb"[\t\n\r\x20-\x7e]{%d,}+" % SWEEP_RUN_BYTES_MIN)


@dataclass(slots=True)
class Part:
    """One readable unit of a document."""

    text: bytes
    """The extracted text as UTF-8, or the raw bytes of binary content (an attachment, a BLOB)."""
    label: str = ""
    """Where in the document the part is: `cell 3`, `page 2`, `table users, column token`. Printable, but untrusted."""
    start: int = 0
    """The part came from the document's bytes [start, end). That is the whole document if no closer span is known."""
    end: int = 0
    file: str = ""
    """The name of an embedded file (an attachment, a BLOB). Its bytes are recognised like those of any other file."""
    locate: Callable[[int], str] | None = field(default=None, compare=False)
    """Returns a more exact label for an offset in `text`, such as `sheet Servers, cell B2`."""

    def label_at(self, offset: int) -> str:
        """Return where in the document the text at `offset` is, or an empty string."""
        return self.label if self.locate is None else _printable(self.locate(offset))


class Extracted(NamedTuple):
    """The result of running one extractor on one document."""

    kind: str
    """The kind of extractor. It becomes an element of a finding's decode path."""
    parts: tuple[Part, ...]
    """In the order of the document. A part whose text equals the bytes of its span is verbatim."""
    truncated: bool = False
    """Whether a cap was hit, so that there is more text than the parts hold."""
    problem: str = ""
    """A description of damage, encryption or refusal, or empty. It never quotes the document. Anything read before the
    problem is in `parts`.
    """
    cause: str = "damaged"
    """The kind of the first problem: `damaged`, `encrypted` or `unsupported`."""
    unnamed_columns: bool = False
    """Whether rows were read without the names of their columns, which a password needs to be found."""


class FullError(Exception):
    """Raised to stop an extractor when a cap is hit. Never leaves this package."""


class Output:
    """Collects parts under the caps on text and count. Keeps what it has when an extractor fails half-way."""

    def __init__(self, size: int) -> None:
        """`size` is the length of the document in bytes."""
        self.size = size
        self.parts: list[Part] = []
        self.truncated = False
        self.unnamed_columns = False
        self.problems: list[str] = []
        self._cause = ""
        self._room = OUTPUT_BYTES_MAX

    def add(
        self,
        text: bytes | str,
        label: str = "",
        start: int = 0,
        end: int | None = None,
        *,
        locate: Callable[[int], str] | None = None,
    ) -> None:
        """Add a part, unless it is empty; `end` is the document's end by default. Raises FullError at a cap, after
        keeping the beginning of the text that still fits.
        """
        # Lone surrogates come from escapes in JSON; they have no bytes.
        data = text if isinstance(text, bytes) else text.encode("utf-8", "replace")
        self._keep(Part(data, _printable(label), start, self.size if end is None else end, locate=locate))

    def add_lines(self, lines: Iterable[bytes], label: str = "", start: int = 0, end: int | None = None) -> None:
        """Add independent lines as `add` does, in as many parts as their size requires."""
        text = bytearray()
        for line in lines:
            text += line
            if len(text) >= PART_BYTES:
                self.add(bytes(text), label, start, end)
                text.clear()
        self.add(bytes(text), label, start, end)

    def attach(self, data: bytes, name: str, label: str = "", start: int = 0, end: int | None = None) -> None:
        """Add an embedded file, as `add` adds text. Findings in it are shown as `document!name`."""
        self._keep(Part(data, _printable(label), start, self.size if end is None else end, _printable(name) or "file"))

    def _keep(self, part: Part) -> None:
        data = part.text
        if not data:
            return
        kept = data[: self._room]
        if kept and len(self.parts) < PARTS_MAX:
            self._room -= len(kept)
            self.parts.append(part if len(kept) == len(data) else replace(part, text=kept))
        else:
            kept = b""
        if len(kept) < len(data):
            self.stop()

    def stop(self) -> None:
        """Mark the output as truncated and stop the extractor by raising FullError."""
        self.truncated = True
        raise FullError

    def cut(self) -> None:
        """Mark the output as truncated, but let the extractor continue elsewhere in the document."""
        self.truncated = True

    def damaged(self, why: str) -> None:
        """Record a problem, ignoring duplicates. `why` must not quote the document."""
        self._problem("damaged", why)

    def encrypted(self, why: str) -> None:
        """Record that the document, or a part of it, cannot be read without a password."""
        self._problem("encrypted", why)

    def unsupported(self, why: str) -> None:
        """Record that the document is sound, but uses a version or feature that cannot be read."""
        self._problem("unsupported", why)

    def _problem(self, cause: str, why: str) -> None:
        self._cause = self._cause or cause
        if why not in self.problems:
            self.problems.append(why)

    def extracted(self, kind: str) -> Extracted:
        """Return everything collected so far."""
        problem = "; ".join(self.problems)[:PROBLEM_CHARS_MAX]
        return Extracted(
            kind, tuple(self.parts), self.truncated, problem, self._cause or "damaged", self.unnamed_columns
        )


def _printable(label: str) -> str:
    """Return the label truncated and made safe to show in a terminal."""
    label = label[:LABEL_CHARS_MAX]
    return label if label.isprintable() else "".join(c if c.isprintable() else "?" for c in label)


def assignment(key: str, value: str) -> str:
    """Return the line `key = "value"`, for rules that read names. Quotes are not escaped: that would alter secrets."""
    return f'{key} = "{value}"\n'


def printable_runs(data: bytes, start: int = 0, end: int | None = None) -> bytes:
    """Runs of at least SWEEP_RUN_BYTES_MIN printable ASCII characters in data[start:end], one per line."""
    runs = _RUN.findall(data, start, len(data) if end is None else end)
    return b"\n".join(runs) + b"\n" if runs else b""
