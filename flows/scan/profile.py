"""`gossip scan --profile`: collects the time that each process spent in each phase, and formats it as a table."""

from __future__ import annotations

import os
import time
from pathlib import Path
from typing import TYPE_CHECKING

from gossip.engine.native import ENGINE, extension
from gossip.operators.profile import Profile, Spent
from gossip.schemas.observer import PHASES, START

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gossip.flows.process.cluster import ExitReport

RUNTIME = "runtime"
TOTAL = "total"
_STARTED_FIELD = 19
"""The index, after the name, of the field of /proc/PID/stat that holds the process's start in ticks since boot."""


def _seconds_since_start() -> float:
    try:
        fields = Path("/proc/self/stat").read_text("utf-8", "replace").rpartition(")")[2].split()
        begun = int(fields[_STARTED_FIELD]) / os.sysconf("SC_CLK_TCK")
        return max(time.clock_gettime(time.CLOCK_BOOTTIME) - begun, 0.0)
    except (OSError, ValueError, IndexError, AttributeError):
        return time.process_time()  # a lower bound, for systems without /proc


class Profiles:
    """The profiles of a run's processes: this process's own, and those that its children report."""

    def __init__(self) -> None:
        self.own = Profile()
        self._children: list[Spent] = []

    def started(self) -> None:
        """Charge all that this process has spent so far to its start-up."""
        self.own.restart()
        self.own.add(START, time.process_time(), _seconds_since_start())

    def exit_report(self) -> ExitReport:
        """The exit report through which each child sends its profile to this process."""
        from gossip.flows.process.cluster import ExitReport

        return ExitReport(lambda number: self.own.spent(f"process {number}"), self._children.append)

    def table(self) -> str:
        """The table for all processes, with a note if the C extension was not used."""
        children = sorted(self._children, key=lambda spent: spent.process)
        slow = "" if extension(ENGINE) else "Nothing ran in C: it was not built, or GOSSIP_NATIVE is 0.\n"
        return table([*children, self.own.spent("parent" if children else "process")]) + slow


def table(processes: Sequence[Spent]) -> str:
    """A table of CPU and wall seconds by phase, for each process and in total, with each phase's share of CPU time.

    The row `runtime` is the time outside all phases: the dataflow, pickling and supervision, and in wall time also
    waiting.
    """
    heads = [spent.process for spent in processes]
    lines = [_line("", [f"{head:>15}" for head in (*heads, "all")]) + "  of CPU"]
    lines.append(_line("phase", [f"{'cpu s':>8}{'wall':>7}"] * (len(heads) + 1)))
    all_cpu = sum(spent.total_cpu for spent in processes)
    rows = [(name, [(s.cpu.get(name, 0.0), s.wall.get(name, 0.0)) for s in processes]) for name in PHASES]
    rest = [(s.total_cpu - sum(s.cpu.values()), s.total_wall - sum(s.wall.values())) for s in processes]
    rows.append((RUNTIME, [(max(cpu, 0.0), max(wall, 0.0)) for cpu, wall in rest]))
    rows.append((TOTAL, [(s.total_cpu, s.total_wall) for s in processes]))
    for name, figures in rows:
        whole = (sum(cpu for cpu, _ in figures), sum(wall for _, wall in figures))
        if name in (RUNTIME, TOTAL) or any(whole):
            share = f"{100 * whole[0] / all_cpu:7.1f}%" if all_cpu else ""
            lines.append(_line(name, [f"{cpu:8.2f}{wall:7.2f}" for cpu, wall in (*figures, whole)]) + share)
    return "\n".join(lines) + "\n"


def _line(name: str, cells: list[str]) -> str:
    return f"{name:<10}" + "".join(cells)
