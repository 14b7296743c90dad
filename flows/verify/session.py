"""Runs a verification in the foreground, with progress on a terminal, and opens the recorder of a state."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, nullcontext
from typing import TYPE_CHECKING

from gossip.connectors.lake.liveness import LivenessTable
from gossip.connectors.state.asked import held_asked
from gossip.flows.process.errors import Interrupted, interruptible
from gossip.flows.process.stdio import is_terminal, say
from gossip.flows.verify.recorder import Recorder
from gossip.flows.verify.run import Run

if TYPE_CHECKING:
    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.state.folder import State
    from gossip.flows.verify.candidates import Candidate
    from gossip.flows.verify.run import Verifier


def verify_now(
    verifier: Verifier,
    candidates: Sequence[Candidate],
    state: State | None,
    to: EventTopic | None,
    *,
    again: bool = False,
    quiet: bool = False,
) -> tuple[Run, Interrupted | None]:
    """Return the finished run, and the signal that ended it early, if any. Raises lake and Kafka errors."""

    def waiting() -> None:
        say("" if quiet else "gossip: waiting for another verification that uses this state\n")

    with nullcontext() if state is None else open_recorder(state, verifier.tenant, to, waiting) as recorder:
        run = Run(verifier, {}) if recorder is None else Run.on(recorder.table, verifier, again=again)
        try:
            with interruptible(), _progress(shown=not quiet and is_terminal(sys.stderr)) as progress:
                run.prepare(candidates)
                run.verify(recorder, progress)
        except Interrupted as stop:
            return run, stop
    return run, None


@contextmanager
def open_recorder(state: State, tenant: str, to: EventTopic | None, waiting: Callable[[], None]) -> Iterator[Recorder]:
    """Lock a state for one verification run and yield its recorder, which also sends rows to the topic `to`.

    Calls `waiting` if another run holds the lock. Raises GossipError.
    """
    with ExitStack() as stack:
        sender = None
        if to is not None:
            from gossip.connectors.kafka.events import EventReporter

            sender = EventReporter(to)
            stack.callback(sender.abort)
        journal = stack.enter_context(held_asked(state.folder, waiting))
        publish = (lambda _rows: None) if sender is None else sender.answers
        recorder = Recorder(LivenessTable(state.lake, tenant), journal, publish)
        recorder.recover()
        yield recorder
        recorder.recover()


@contextmanager
def _progress(*, shown: bool) -> Iterator[Callable[[int, int], None]]:
    line = ""

    def show(done: int, total: int) -> None:
        nonlocal line
        if shown and line != (now := f"Verifying: {done:,} of {total:,} secrets; Ctrl-C stops"):
            line = now
            say(f"\r{line}")

    try:
        yield show
    finally:
        say(f"\r{' ' * (len(line) + len('^C'))}\r" if line else "")
