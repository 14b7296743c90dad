"""Looks at how the parts of a dataflow are connected, to refuse a flow that would silently do nothing."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from bytewax.dataflow import Dataflow, Stream

from gossip.connectors.report.display import visible
from gossip.flows.process.stdio import say
from gossip.schemas.summary import Loss


def core_steps(flow: Dataflow) -> Iterator[Any]:
    """The steps that Bytewax's runtime runs, with those inside other operators."""
    return _core(flow.substeps)


def _core(steps: Iterable[Any]) -> Iterator[Any]:
    for step in steps:
        yield from (step,) if getattr(step, "core", False) else _core(step.substeps)


def readers(stream: Stream[Any]) -> list[Any]:
    """The steps that take the items of a stream. Ask only when the flow is complete."""
    return [
        step
        for step in core_steps(stream.flow())
        if any(stream.stream_id in getattr(step, port).stream_ids.values() for port in step.ups_names)
    ]


class UnreadLosses:
    """Prints the losses of a stream that no step reads, so that unscanned content never goes unnoticed."""

    def __init__(self) -> None:
        self.stream: Stream[Any] | None = None
        self._unread: bool | None = None

    def __call__(self, item: tuple[str, Loss]) -> tuple[str, Loss]:
        """Return the item, after printing it if nobody else will get it."""
        if self._unread is None:
            self._unread = self.stream is None or not readers(self.stream)
        if self._unread:
            name, loss = item
            whose, detail = "" if loss.where == name else f"{name}: ", f": {loss.detail}" if loss.detail else ""
            say(f"gossip: {visible(f'{whose}not scanned: {loss.kind} {loss.where}{detail}')}\n")
        return item
