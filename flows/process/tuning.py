"""How a process that scans is set up: what Python and the runtime do besides must cost little."""

from __future__ import annotations

import contextlib
import gc
import os
import sys
from pathlib import Path

_GARBAGE_OBJECTS = 50_000
"""More objects made than dropped before young ones are looked at; by default 700."""
_SWITCH_SECONDS = 0.25
_SLACK_NANOSECONDS = 20_000_000


def settle_heap() -> None:
    """Look less often for garbage in circles, and never at what was there before the scan: the rules live to its end.

    A scan makes millions of small objects that go at once, and hardly any circles. With the defaults, looking for them
    takes a twelfth of a walk's time, and writes to memory that processes share. What is forked afterwards inherits it.
    """
    gc.freeze()  # what is garbage by now is little, and to look for it takes longer than to keep it
    gc.set_threshold(_GARBAGE_OBJECTS)


def leave_worker_alone() -> None:
    """Keep this thread from disturbing the one that scans, which the runtime starts from it.

    The runtime has it wake every millisecond to look for signals, and takes the interpreter's lock for that: a tenth of
    a scan's time. So the system may put off its waking (and that of threads that it starts: nothing here needs a better
    clock), and it waits for the lock until the scan gives it up by itself, which it does often enough.
    """
    sys.setswitchinterval(_SWITCH_SECONDS)
    set_slack(_SLACK_NANOSECONDS)


def set_slack(nanoseconds: int) -> None:
    """How much later than asked for this process's first thread may be woken, and those that it starts from now on; 0
    for what is usual. Only on Linux.
    """
    with contextlib.suppress(OSError):
        Path("/proc/self/timerslack_ns").write_text(str(nanoseconds))


def usable_cpus() -> int:
    """Processors that this process may run on: at most so many processes are of use."""
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
