"""`ParquetSink` and `TopicSink`, and what all sinks of findings have in common."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from bytewax.outputs import FixedPartitionedSink, StatefulSinkPartition

from gossip.connectors.report.parquet_folder import ParquetFolder
from gossip.flows.parts.settings import PathName, options_dict, path_or_url
from gossip.flows.process.launcher import ending_on_error
from gossip.flows.run.topic import event_topic
from gossip.schemas.errors import GossipError, MisuseError
from gossip.schemas.finding import Finding

if TYPE_CHECKING:
    from gossip.connectors.kafka.events import EventTopic

FILE_ROWS_MAX = 250_000
"""`ParquetSink` writes a file before the end of the epoch if this many findings wait."""


class OneWriterSink(FixedPartitionedSink[Any, None]):
    """Base class of sinks with one partition. Their outputs say what they hold, so they need no snapshot."""

    def list_parts(self) -> list[str]:
        """The only partition."""
        return ["all"]

    def part_fn(self, item_key: str) -> int:
        """The index of the only partition, whatever the key."""
        return 0


def findings_in(values: list[Any], sink: str) -> list[Finding]:
    """The values, which must be findings. Raises MisuseError."""
    for value in values:
        if not isinstance(value, Finding):
            raise MisuseError(
                f"{sink} takes (key, Finding) pairs, as in out.findings, but got a {type(value).__name__}"
            )
    return values


class ParquetSink(OneWriterSink):
    """Writes findings to a folder of Parquet files with the columns of `gossip scan -f parquet`.

    One worker writes, one numbered file for each epoch that has findings. Delivery is exactly once, with or without
    recovery: the sink leaves out the occurrences that the folder already has, and never deletes or changes a file.
    """

    def __init__(self, url: PathName, storage_options: Mapping[str, Any] | None = None) -> None:
        """`url` is a path or any fsspec URL; `storage_options` go to its file system. Raises GossipError."""
        self._url, self._options = path_or_url("ParquetSink", url), options_dict("storage_options", storage_options)
        ParquetFolder(self._url, self._options).check()

    def build_part(self, step_id: str, for_part: str, resume_state: None) -> _ParquetPartition:
        """The writer."""
        return _ParquetPartition(ParquetFolder(self._url, self._options))


class _ParquetPartition(StatefulSinkPartition[Any, None]):
    """Collects the findings of an epoch."""

    def __init__(self, folder: ParquetFolder) -> None:
        self._folder = folder
        self._waiting: list[Finding] = []

    @ending_on_error()
    def write_batch(self, values: list[Any]) -> None:
        """Add findings to the next file."""
        self._waiting += findings_in(values, "ParquetSink")
        if len(self._waiting) >= FILE_ROWS_MAX:
            self.snapshot()

    @ending_on_error()
    def snapshot(self) -> None:
        """Write the file. Bytewax stores the epoch only afterwards, so the folder is never behind."""
        waiting, self._waiting = self._waiting, []
        self._folder.append(waiting)

    def close(self) -> None:
        """Write what an interrupted flow has left, and close the connection. An error here would abort the process."""
        with suppress(GossipError):
            self._folder.append(self._waiting)
        self._folder.close()


class TopicSink(OneWriterSink):
    """Sends findings to a Kafka topic as the JSON events of `gossip scan --to`, keyed by occurrence id.

    One worker sends, in a transaction for each batch. Delivery is at least once: after a restart the findings of the
    last epoch may come again, with the same keys. An event never holds a secret.
    """

    def __init__(self, url: str, options: Mapping[str, str] | None = None) -> None:
        """`url` is `kafka://host:port/topic`; `options` are those of `--kafka-option`. Raises GossipError."""
        self._to = event_topic(path_or_url("TopicSink", url), options_dict("options", options), 0)

    def build_part(self, step_id: str, for_part: str, resume_state: None) -> _TopicPartition:
        """The sender."""
        return _TopicPartition(self._to)


class _TopicPartition(StatefulSinkPartition[Any, None]):
    """Sends each batch at once."""

    def __init__(self, to: EventTopic) -> None:
        from gossip.connectors.kafka.events import EventReporter
        from gossip.connectors.kafka.sending import occurrence_event

        self._events = EventReporter(to, event=occurrence_event)

    @ending_on_error()
    def write_batch(self, values: list[Any]) -> None:
        """Send findings, and wait until the brokers have committed them."""
        for finding in findings_in(values, "TopicSink"):
            self._events.finding(finding)
        self._events.flush()

    def snapshot(self) -> None:
        """There is no state to resume from: nothing waits."""

    def close(self) -> None:
        """Close the connection."""
        self._events.abort()
