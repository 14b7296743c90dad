"""Reads one partition by offset, and reports gaps where its log was deleted or truncated."""

from __future__ import annotations

from typing import Any, NamedTuple


class Gap(NamedTuple):
    """The message at `start` is not available, and reading continues at `end`.

    If `end` is greater, the messages between were deleted. If it is less, the log was truncated and offsets are reused.
    """

    start: int
    end: int


class PartitionReader:
    """Reads one partition with a consumer of its own. Raises errors of the client library."""

    def __init__(self, consumer: Any, topic: str, partition: int) -> None:
        from kafka import TopicPartition

        self._consumer = consumer
        self._part = TopicPartition(topic, partition)
        self.next = 0
        """Next offset to read; it is past any transaction markers and aborted messages that were skipped."""
        consumer.assign([self._part])

    def first(self) -> int:
        """Offset of the oldest message."""
        return int(self._consumer.beginning_offsets([self._part])[self._part])

    def end(self) -> int:
        """Offset after the last committed message."""
        return int(self._consumer.end_offsets([self._part])[self._part])

    def seek(self, offset: int) -> None:
        """Continue reading from this offset."""
        self._consumer.seek(self._part, offset)
        self.next = offset

    def read(self, wait_ms: int) -> list[Any] | Gap:
        """Return the next messages, which may be none, or the gap that was skipped."""
        from kafka.errors import LogTruncationError, OffsetOutOfRangeError

        try:
            found: list[Any] = self._consumer.poll(timeout_ms=wait_ms).get(self._part, [])
            self.next = self._consumer.position(self._part, timeout_ms=0)
            return found
        except OffsetOutOfRangeError:
            end = self.first()
        except LogTruncationError as err:  # a new leader lacks messages of the previous one (KIP-320)
            same = err.divergent_offsets.get(self._part)
            end = max(self.first(), min(self.next, same.offset if same else 0))
        gap = Gap(self.next, end)
        self.seek(end)
        return gap if gap.start != gap.end else []
