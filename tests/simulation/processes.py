"""Simulated processes: each runs until it pauses, and a seed says which one goes on. No threads, no clock.

A process is a greenlet, so that real code, which knows nothing of this, can be stopped in the middle of a commit, killed
there, or left alone for a while and then go on as if nothing had happened.
"""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING

from greenlet import GreenletExit, getcurrent, greenlet

if TYPE_CHECKING:
    from collections.abc import Callable

START = datetime(2026, 1, 1, tzinfo=UTC)


class Clock:
    """Time that goes on only when it is told to."""

    def __init__(self) -> None:
        self.now = START

    def __call__(self) -> datetime:
        """Now."""
        return self.now

    def advance(self, seconds: float) -> None:
        """Let time pass."""
        self.now += timedelta(seconds=seconds)


class Process(greenlet):
    """Runs `main` from pause to pause."""

    def __init__(self, main: Callable[[], None]) -> None:
        super().__init__(self._run)
        self._main = main
        self.killed = False
        self.error: BaseException | None = None
        """The error that ended it."""

    def _run(self) -> None:
        try:
            self._main()
        except GreenletExit:
            return
        except BaseException as err:
            self.error = err

    def kill(self) -> None:
        """End it where it is. What its code does on the way out reaches nothing: `pause` raises there."""
        self.killed = True
        if not self.dead:
            self.throw(GreenletExit)


def pause() -> None:
    """Let another process go on, if this is one. A killed one does nothing more."""
    me = getcurrent()
    if isinstance(me, Process):
        if me.killed:
            raise GreenletExit
        me.parent.switch()
        if me.killed:
            raise GreenletExit
