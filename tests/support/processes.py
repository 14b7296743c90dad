"""Waiting for processes to end, whoever their parent is."""

from __future__ import annotations

import psutil

from tests.support.streaming import eventually


def running(process: psutil.Process) -> bool:
    """Return whether a process is there. A zombie is not: in a container nobody may collect orphans."""
    try:
        return process.is_running() and process.status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


def still_there(processes: list[psutil.Process]) -> list[psutil.Process]:
    """Wait for the processes to end, and return those that do not."""
    eventually(lambda: not any(map(running, processes)))
    return list(filter(running, processes))
