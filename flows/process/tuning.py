"""Settings of the process for scans and streams: garbage collection, thread switching, allocation and core dumps."""

from __future__ import annotations

import contextlib
import gc
import os
import sys

_GARBAGE_OBJECTS = 150_000
"""Net allocations between two collections of the youngest generation. Loading the dataflow stays below it."""
_OPEN_FILES = 10_240
"""The highest soft limit that every version of macOS accepts."""
_SWITCH_SECONDS = 0.25
_SLACK_NANOSECONDS = 20_000_000
_STREAM_GARBAGE_OBJECTS = 2_000
"""The threshold for streams: about as many objects as a few fetches create."""
_STREAM_SWITCH_SECONDS = 0.001
_M_TRIM_THRESHOLD, _M_MMAP_THRESHOLD, _M_ARENA_MAX = -1, -3, -8
_ARENAS = 2
"""Arenas of glibc's malloc. By default it has eight for each processor, and each keeps its peak size."""
_LARGE_BYTES = 128 << 10
"""Blocks of this size or more, such as fetches and batches, go back to the system as soon as they are freed."""


def settle_heap() -> None:
    """Collect cycles less often, and never among the objects that exist now: the rules live until the scan ends.

    A scan creates millions of short-lived objects and hardly any cycles. With the defaults, collection takes a twelfth
    of a history walk's time, and writes to pages that processes share. Children forked later inherit the settings.
    """
    gc.freeze()  # there is little garbage yet, and keeping it is cheaper than collecting it
    gc.set_threshold(_GARBAGE_OBJECTS)


def leave_no_core() -> None:
    """Disable core dumps: the process's memory holds scanned content, and Python cannot erase it."""
    with contextlib.suppress(ImportError, OSError, ValueError):
        import resource

        resource.setrlimit(resource.RLIMIT_CORE, (0, resource.getrlimit(resource.RLIMIT_CORE)[1]))


def raise_open_files_limit() -> None:
    """Raise the soft limit of open files, which is low only for the sake of programs that call `select`."""
    with contextlib.suppress(ImportError, OSError, ValueError):
        import resource

        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        wanted = _OPEN_FILES if hard == resource.RLIM_INFINITY else min(hard, _OPEN_FILES)
        if 0 <= soft < wanted:
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))


def leave_worker_alone() -> None:
    """Keep this thread from slowing the scanning thread, which Bytewax starts from it.

    Bytewax wakes it every millisecond to check for signals, which takes the GIL and a tenth of a scan's time. So the
    system is allowed to delay its wake-ups (and those of threads it starts; none needs a precise timer), and it waits
    until the scan releases the GIL by itself, which happens often enough.
    """
    sys.setswitchinterval(_SWITCH_SECONDS)
    _set_slack(_SLACK_NANOSECONDS)


def tune_stream_worker() -> None:
    """Replace the scan settings in a stream's worker, which runs for weeks. Call it before the worker has threads.

    The Kafka client leaves each request and its response in a reference cycle, so fetched data stays until a
    collection, and its network threads need the GIL promptly.
    """
    gc.set_threshold(_STREAM_GARBAGE_OBJECTS, 10, 10)
    sys.setswitchinterval(_STREAM_SWITCH_SECONDS)
    _set_slack(0)
    tune_for_weeks()


def tune_for_weeks() -> None:
    """Make glibc keep little freed memory, in this process and those that it forks. It must have no threads yet."""
    import ctypes

    os.environ.setdefault("ARROW_DEFAULT_MEMORY_POOL", "system")  # Arrow's own pool keeps its peak for each thread
    with contextlib.suppress(OSError, AttributeError):
        library = ctypes.CDLL(None)
        library.mallopt(_M_ARENA_MAX, _ARENAS)
        # Setting the threshold pins it; otherwise it grows to the largest block that was ever freed.
        library.mallopt(_M_MMAP_THRESHOLD, _LARGE_BYTES)
        library.mallopt(_M_TRIM_THRESHOLD, 2 * _LARGE_BYTES)


def release_free_memory() -> None:
    """Return to the system the memory that compiling the rules left free, before forked workers would share it."""
    import ctypes

    gc.collect()
    with contextlib.suppress(OSError, AttributeError):
        ctypes.CDLL(None).malloc_trim(0)


def _set_slack(nanoseconds: int) -> None:
    """Set how late Linux may wake the main thread and the threads that it starts later; 0 restores the default."""
    from pathlib import Path

    with contextlib.suppress(OSError):
        Path("/proc/self/timerslack_ns").write_text(str(nanoseconds))


def usable_cpus() -> int:
    """The number of processors that this process may run on."""
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
