"""`detect` scans the documents of any stream."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from bytewax import operators as op
from bytewax.dataflow import Dataflow
from bytewax.testing import TestingSink, TestingSource

from gossip.dataflow import Scanner, detect
from tests.support.repos import body, plain_token
from tests.unit.dataflow.flows import RULES, execute

DAMAGED = ("broken.gz", b"\x1f\x8b\x08\x00" + bytes(6) + b"\xff" * 40)


def detecting(items: Iterable[Any], found: list[Any], losses: list[Any] | None = None) -> Dataflow:
    """A flow that scans these items into the lists. Without a list for them, no step reads the losses."""
    flow = Dataflow("documents")
    detected = detect("detect", op.input("in", flow, TestingSource(items)), Scanner(rules=RULES))
    op.output("found", detected, TestingSink(found))
    if losses is not None:
        op.output("losses", detected.losses, TestingSink(losses))
    return flow


def test_every_form_of_document_gives_the_findings_of_the_scanner() -> None:
    """Bytes, text and the messages of Bytewax's Kafka source; a tombstone is skipped."""
    data, found = body(plain_token(1)), []
    items = [
        ("bytes", data),
        [Path("text"), data.decode()],
        (b"view", memoryview(data)),
        (None, bytearray(data)),
        ("tombstone", None),
        SimpleNamespace(topic="logs", partition=2, offset=7, value=data),
        SimpleNamespace(topic="logs", partition=2, offset=8, value=None),
    ]
    execute(detecting(items, found), recovery=False)
    scanner = Scanner(rules=RULES)
    expected = [scanner.scan_bytes(data, name).findings[0] for name in ("bytes", "text", "view", "", "logs/2/7")]
    assert found == [(finding.occurrence_id, finding) for finding in expected]


def test_a_resumed_flow_goes_on_where_its_source_does() -> None:
    """The step has no state of its own."""
    documents, found = [(f"{number}.txt", plain_token(number)) for number in range(4)], []
    flow = detecting([*documents[:2], TestingSource.ABORT(), *documents[2:]], found)
    execute(flow)
    assert [finding.path for _, finding in found] == ["0.txt", "1.txt"]
    execute(flow)
    assert [finding.path for _, finding in found] == [name for name, _ in documents]


def test_losses_go_to_their_reader_or_else_to_stderr(capsys: pytest.CaptureFixture[str]) -> None:
    """Content that was not scanned never goes unnoticed."""
    [loss], losses = Scanner(rules=RULES).scan_bytes(DAMAGED[1], DAMAGED[0]).losses, []
    execute(detecting([DAMAGED], [], losses), recovery=False)
    assert (losses, capsys.readouterr().err) == ([("broken.gz", loss)], "")
    execute(detecting([DAMAGED], []), recovery=False)
    assert capsys.readouterr().err == f"gossip: not scanned: {loss.kind} broken.gz: {loss.detail}\n"
