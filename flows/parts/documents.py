"""`detect`: scans the documents of any stream."""

from __future__ import annotations

import os
from dataclasses import dataclass
from typing import Any

from bytewax import operators as op
from bytewax.dataflow import Stream, operator
from bytewax.operators import KeyedStream

from gossip.flows.library import Scanned, Scanner
from gossip.flows.parts.wiring import UnreadLosses
from gossip.flows.process.launcher import check_recovery, ending_on_error
from gossip.schemas.errors import MisuseError
from gossip.schemas.finding import Finding
from gossip.schemas.summary import Loss

_MESSAGE_FIELDS = ("topic", "partition", "offset", "value")
"""The fields of Bytewax's `KafkaSourceMessage`, which cannot be imported without a Kafka client that Gossip lacks."""


@dataclass(frozen=True)
class Detected(Stream[tuple[str, Finding]]):
    """The stream of findings that `detect` emits, keyed by occurrence id."""

    losses: KeyedStream[Loss]
    """Content that could not be scanned, keyed by the document's name. If no step reads them, they go to stderr."""


@dataclass(frozen=True)
class _DetectOut:
    findings: KeyedStream[Finding]
    losses: KeyedStream[Loss]


def detect(step_id: str, up: Stream[Any], scanner: Scanner) -> Detected:
    """Scan a stream of `(name, content)` pairs, or the messages of Bytewax's Kafka source. Raises MisuseError.

    The content is bytes or text; None, as in a tombstone, is skipped. The name becomes the path of the findings, and
    hints at the kind of document. A message is named `topic/partition/offset`.

    Each document is scanned on the worker that has it, so the parallelism is that of `up`. The step keeps no state, and
    so passes on the delivery guarantee of its source.
    """
    if not isinstance(scanner, Scanner):
        raise MisuseError(f"detect takes a Scanner, not a {type(scanner).__name__}: detect(step_id, stream, Scanner())")
    check_recovery()
    out = _detect(step_id, up, scanner)
    return Detected(**vars(out.findings), losses=out.losses)


@operator
def _detect(step_id: str, up: Stream[Any], scanner: Scanner) -> _DetectOut:
    unread = UnreadLosses()
    scanned = op.filter_map("scan", up, lambda item: _scanned(scanner, step_id, item))
    findings = op.flat_map("findings", scanned, lambda pair: [(f.occurrence_id, f) for f in pair[1].findings])
    unread.stream = op.flat_map("losses", scanned, lambda pair: [unread((pair[0], x)) for x in pair[1].losses])
    return _DetectOut(findings, unread.stream)


def _scanned(scanner: Scanner, step_id: str, item: Any) -> tuple[str, Scanned] | None:
    with ending_on_error():
        name, content = _document(step_id, item)
    if content is None:
        return None
    return name, scanner.scan_text(content, name) if isinstance(content, str) else scanner.scan_bytes(content, name)


def _document(step_id: str, item: Any) -> tuple[str, str | bytes | bytearray | memoryview | None]:
    """The name and the content of an item. Messages name only its types, because it may hold a secret."""
    if all(hasattr(item, name) for name in _MESSAGE_FIELDS):
        item = f"{item.topic}/{item.partition}/{item.offset}", item.value
    if not isinstance(item, tuple | list) or len(item) != 2:
        raise MisuseError(f"step {step_id}: takes (name, content) pairs, but got a {type(item).__name__}")
    name, content = item
    if not isinstance(name, str | bytes | os.PathLike | None):
        raise MisuseError(f"step {step_id}: a document's name must be text, not a {type(name).__name__}")
    if not isinstance(content, str | bytes | bytearray | memoryview | None):
        raise MisuseError(f"step {step_id}: a document's content must be bytes or text, not a {type(content).__name__}")
    return os.fsdecode(name or ""), content
