"""Several streams with one command line, as if each had a machine of its own."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

    from tests.support.streaming import Stream


def share(stream: Stream, count: int) -> list[int]:
    """Which of `count` partitions a stream last said that it has. Until it says so, all."""
    _, said, rest = stream.said.rpartition("this machine has ")
    line = rest.partition("\n")[0]
    if not said or line.startswith("all"):
        return list(range(count))
    return [int(word) for word in line.replace(",", "").split() if word.isdigit()]


def shared(streams: Sequence[Stream], count: int) -> bool:
    """Whether each partition is with one of them, and none has two more than another."""
    shares = [share(stream, count) for stream in streams]
    sizes = [len(each) for each in shares]
    return sorted(n for each in shares for n in each) == list(range(count)) and max(sizes) - min(sizes) <= 1


def failures(stream: Stream) -> list[str]:
    """The lines in which it said that it starts again."""
    return [line for line in stream.said.splitlines() if "starting again" in line]
