"""CPU time as a ratio, which depends neither on the speed of the machine nor on its load."""

from __future__ import annotations

import time


def yardstick() -> float:
    """Return the CPU seconds that a plain loop of a million steps takes now: up to a tenth of a second."""
    began = time.process_time()
    sum(number % 7 for number in range(1_000_000))
    return time.process_time() - began
