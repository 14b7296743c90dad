"""Asking while somebody waits: with a state or without one, with progress on a terminal, until a signal comes."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from typing import TYPE_CHECKING

from gossip.flows.process.errors import Interrupted, interruptible
from gossip.flows.process.stdio import is_terminal, say
from gossip.flows.verify.run import Run

if TYPE_CHECKING:
    from gossip.connectors.kafka.events import EventTopic
    from gossip.connectors.state.folder import State
    from gossip.flows.verify.candidates import Candidate
    from gossip.flows.verify.run import Memory, Verifier


def ask_now(
    verifier: Verifier,
    candidates: Sequence[Candidate],
    state: State | None,
    to: EventTopic | None,
    *,
    again: bool = False,
    quiet: bool = False,
) -> tuple[Run, Interrupted | None]:
    """The run, and the signal that has ended it early. Raises errors of the lake and of the topic."""

    def waiting() -> None:
        say("" if quiet else "gossip: waiting for another run that asks with this state\n")

    with nullcontext() if state is None else memory_of(state, verifier.tenant, to, waiting) as memory:
        run = Run(verifier, {}) if memory is None else Run.on(memory.table, verifier, again=again)
        try:
            with interruptible(), _progress(shown=not quiet and is_terminal(sys.stderr)) as progress:
                run.prepare(candidates)
                run.ask(memory, progress)
        except Interrupted as stop:
            return run, stop
    return run, None


@contextmanager
def memory_of(state: State, tenant: str, to: EventTopic | None, waiting: Callable[[], None]) -> Iterator[Memory]:
    """The memory of a state, whose rows go to a topic too, if there is one."""
    from gossip.flows.verify.run import remembering

    if to is None:
        with remembering(state, tenant, lambda _rows: None, waiting) as memory:
            yield memory
        return
    from gossip.connectors.kafka.events import EventReporter

    sender = EventReporter(to)
    try:
        with remembering(state, tenant, sender.answers, waiting) as memory:
            yield memory
    finally:
        sender.abort()


@contextmanager
def _progress(*, shown: bool) -> Iterator[Callable[[int, int], None]]:
    line = ""

    def show(done: int, total: int) -> None:
        nonlocal line
        if shown and line != (now := f"Asking providers: {done:,} of {total:,} secrets; Ctrl-C stops"):
            line = now
            say(f"\r{line}")

    try:
        yield show
    finally:
        say(f"\r{' ' * (len(line) + len('^C'))}\r" if line else "")
