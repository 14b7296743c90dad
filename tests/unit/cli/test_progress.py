"""What is still to come, as the bar shows it."""

from __future__ import annotations

import io
import time
from typing import TYPE_CHECKING, cast

import pytest
from rich.console import Console

from gossip.flows.scan.progress import PRINT_SECONDS, Interleaved, ProgressBar, progress_text
from gossip.schemas.errors import MisuseError
from gossip.schemas.summary import Summary
from tests.unit.report.examples import finding

if TYPE_CHECKING:
    from gossip.schemas.finding import Finding


@pytest.mark.parametrize(
    ("done", "read", "planned", "shown"),
    [(0, 0, 0, None), (0, 0, 4, None), (2, 600, 0, None), (1, 300, 4, 1200), (4, 1200, 4, 1200), (5, 1500, 4, 1500)],
)
def test_what_comes_is_like_what_came(done: int, read: int, planned: int, shown: int | None) -> None:
    """Until the plan is known there is no end in sight; the bar is full when all is done, and not before."""
    bar = ProgressBar(Console(file=io.StringIO(), force_terminal=True))
    bar.update(Summary(units=done, bytes=read), planned)
    (task,) = bar._progress.tasks
    assert (task.completed, task.total) == (read, shown)


@pytest.mark.parametrize(
    ("total", "text"),
    [
        (None, "12 found in 1.0 MiB"),
        (4 << 20, "12 found in 1.0 MiB of about 4.0 MiB, 6 s left"),
        (1 << 30, "12 found in 1.0 MiB of about 1.0 GiB, 35 min left"),
        (1 << 20, "12 found in 1.0 MiB, finishing"),
    ],
)
def test_what_the_bar_says(total: int | None, text: str) -> None:
    """Found so far, of how much, time left."""
    assert progress_text(Summary(secrets=12, bytes=1 << 20), total, 2.0) == text


class _Terminal:
    """The bar and the output on it: what happens to them, in order."""

    def __init__(self) -> None:
        self.seen: list[object] = []
        self.full = False

    def start(self) -> None:
        """The bar is there."""
        self.seen.append("bar")

    def stop(self) -> None:
        """The bar is gone."""
        self.seen.append("no bar")

    def finding(self, found: Finding) -> None:
        """A line of the output."""
        if self.full:
            raise MisuseError("full")
        self.seen.append(found.start)

    def close(self, _summary: Summary) -> None:
        """The end of the output."""
        self.seen.append("end")

    def abort(self) -> None:
        """The same, early."""
        self.seen.append("end")


def test_the_bar_steps_aside_for_many_findings_at_once() -> None:
    """Not for each of them, which took a minute for 20,000; whoever writes hears of an output that failed."""
    terminal = _Terminal()
    output = Interleaved(terminal, cast("ProgressBar", terminal))
    found = [finding(1)._replace(start=number) for number in range(2000)]
    for each in found[:1000]:
        output.finding(each)
    deadline = time.monotonic() + 100 * PRINT_SECONDS
    while terminal.seen[-1:] != ["bar"] and time.monotonic() < deadline:
        time.sleep(PRINT_SECONDS / 10)
    for each in found[1000:]:
        output.finding(each)
    output.close(Summary())
    assert [each for each in terminal.seen if isinstance(each, int)] == list(range(2000))
    assert terminal.seen[-1] == "end"
    assert terminal.seen.count("no bar") < 20
    terminal.full = True
    output = Interleaved(terminal, cast("ProgressBar", terminal))
    output.finding(found[0])
    with pytest.raises(MisuseError):
        output.close(Summary())
    output.abort()
