"""The health of a target: when it was last read in full, and its last error. Times are Unix times, and 0 is never."""

from __future__ import annotations

from typing import NamedTuple

FAILING, NEVER_READ, OVERDUE, OK, ELSEWHERE, LEFT = "failing", "never_read", "overdue", "ok", "elsewhere", "left"
PROBLEMS = (FAILING, NEVER_READ, OVERDUE)
STATES = (*PROBLEMS, OK, ELSEWHERE, LEFT)
OVERDUE_INTERVALS, OVERDUE_SECONDS = 3, 30.0
"""A watched target is overdue after this many intervals without a read, plus this many seconds."""
WATCH_LIST = "watch"
_LATER = 0.001
"""Keeps a target's reads and errors in order when a clock is set back, or differs between machines."""


class Health(NamedTuple):
    """The record of one target. The names of the fields are stored."""

    target_id: str = ""
    read_at: float = 0
    error: str = ""
    """The last error, which is kept after the target has recovered."""
    error_at: float = 0
    failing_since: float = 0
    permanent: bool = False
    """Whether the error holds until the target is planned again, so that a successful poll does not end it."""
    interval: float = 0
    """The seconds between two polls; 0 if the target is not polled."""
    listed_in: str = ""
    """WATCH_LIST, or the files that list the targets of a scan; empty for a target on a command line."""
    left: bool = False
    elsewhere: bool = False
    """Whether the target is part of a share, and is not assigned to this machine."""

    def state(self, now: float) -> str:
        """One of STATES."""
        return LEFT if self.left else ELSEWHERE if self.elsewhere else self.condition(now)

    def condition(self, now: float) -> str:
        """OK or one of PROBLEMS, regardless of who has to read the target."""
        if self.failing_since:
            return FAILING
        if not self.read_at:
            return NEVER_READ
        late = self.interval and now - self.read_at > OVERDUE_INTERVALS * self.interval + OVERDUE_SECONDS
        return OVERDUE if late else OK

    def read(self, when: float) -> Health:
        """The health after the target was read in full."""
        return self._replace(read_at=round(max(when, self.error_at + _LATER), 3), failing_since=0, permanent=False)

    def failed(self, when: float, error: str, *, permanent: bool = False) -> Health:
        """The health after an error."""
        when = round(max(when, self.read_at + _LATER), 3)
        return self._replace(error=error, error_at=when, failing_since=self.failing_since or when, permanent=permanent)

    def merged(self, other: Health) -> Health:
        """This health with the reads and errors that `other` knows of."""
        read_at, last = max(self.read_at, other.read_at), other if other.error_at > self.error_at else self
        failures = [when for when in (self.failing_since, other.failing_since, last.error_at) if when > read_at]
        return self._replace(
            target_id=self.target_id or other.target_id,
            read_at=read_at,
            error=last.error,
            error_at=last.error_at,
            failing_since=min(failures, default=0),
            permanent=last.permanent and bool(failures),
        )
