"""Topics that change under streams, scans and watches: quiet, widened, deleted, made anew."""

from __future__ import annotations

import json
import os
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

import pytest

from gossip.connectors.kafka.address import parse_address
from gossip.connectors.kafka.client import Client, within
from gossip.connectors.kafka.security import Security
from tests.e2e.test_stream import paths, stream
from tests.support.broker import FORGETFUL, own_brokers
from tests.support.cli import gossip, scan
from tests.support.repo_base import RepoWriter, body
from tests.support.repos import plain_token
from tests.support.streaming import Stream, eventually
from tests.support.topics import Kafka
from tests.support.watching import Watching

if TYPE_CHECKING:
    from pathlib import Path


class Kept:
    """One of the three ways in which a stream keeps its positions, and where its findings then are."""

    def __init__(self, kafka: Kafka, way: str, folder: Path) -> None:
        self._kafka, self.folder = kafka, folder / way
        self.found = kafka.topic("found") if way == "topic" else None
        self.state = str(folder / "state") if way == "lake" else None
        self.options = ["--group", way, "-f", "jsonl"]
        self.options += ["--to", kafka.url(self.found)] if self.found else []
        self.options += ["--state", self.state] if self.state else []

    def start(self, topic: str, rules: str, *more: str) -> Stream:
        """A stream that has begun."""
        running = Stream(self.folder, "--from", self._kafka.url(topic), "--rules", rules, *self.options, *more)
        assert eventually(lambda: "reading" in running.said)
        return running

    def printed(self) -> list[str]:
        """Places of what all its streams have printed."""
        lines = [line for file in self.folder.glob("out*") for line in file.read_bytes().splitlines(keepends=True)]
        return paths([each for line in lines if line.endswith(b"\n") and "path" in (each := json.loads(line))])

    def durable(self) -> list[str]:
        """Places of what is in the topic or the lake; else of what was printed."""
        if self.found:
            return paths([json.loads(record.value) for record in self._kafka.read(self.found)])
        if self.state:
            assert gossip("lake", "verify", self.state).code == 0
            asked = gossip("query", "--state", self.state, "-f", "jsonl", "SELECT path FROM occurrences")
            return paths([json.loads(line) for line in asked.out.splitlines()])
        return self.printed()


WAYS = ("printed", "topic", "lake")


@pytest.fixture(params=WAYS)
def kept(apache: Kafka, tmp_path: Path, request: pytest.FixtureRequest) -> Kept:
    """Each way."""
    return Kept(apache, request.param, tmp_path)


def tokens(kafka: Kafka, topic: str, partition: int, *numbers: int) -> None:
    """A message with a token for each number."""
    kafka.send(topic, [{"value": plain_token(number), "partition": partition} for number in numbers])


def await_reading(kafka: Kafka, topic: str, kept: Kept) -> list[str]:
    """Send tokens to the first partition until a stream from its end finds one; the places of all that it finds."""
    sent = []

    def found() -> bool:
        sent.append(len(sent))
        tokens(kafka, topic, 0, 900 + len(sent))
        return eventually(lambda: bool(kept.printed()), 1)

    assert eventually(found)
    last = f"0/{sum(record.partition == 0 for record in kafka.read(topic)) - 1}"
    assert eventually(lambda: last in kept.printed())
    return kept.printed()


@pytest.mark.filterwarnings("ignore:unclosed:ResourceWarning")
def test_a_quiet_partition_keeps_its_position(tmp_path: Path, rules: str) -> None:
    """For longer than the broker keeps one: nothing comes twice afterwards, and nothing is passed over."""
    with own_brokers(tmp_path, settings=FORGETFUL) as (broker,):
        kafka = broker.kafka
        topic = kafka.topic("source")
        ways = [Kept(kafka, way, tmp_path) for way in WAYS[:2]]
        with ways[0].start(topic, rules) as printing, ways[1].start(topic, rules) as sending:
            tokens(kafka, topic, 0, 1)
            assert eventually(lambda: [kafka.positions(topic, way) for way in WAYS[:2]] == [{0: 1}] * 2)
            assert stream(kafka, topic, rules, "--group", "idle").code == 1
            assert eventually(lambda: not kafka.positions(topic, "idle"), 120)
            assert (printing.stop().code, sending.stop().code) == (0, 0)
        tokens(kafka, topic, 0, 2)
        for way, start in zip(ways, ("latest", "earliest"), strict=True):
            assert paths(stream(kafka, topic, rules, *way.options, "--start", start).findings) == ["0/1"]
        assert ways[1].durable() == ["0/0", "0/1"]


@pytest.mark.filterwarnings("ignore:unclosed:ResourceWarning")
def test_a_log_that_is_cut_back(tmp_path: Path, rules: str) -> None:
    """A broker lost its last messages, as after a power failure: those that take their offsets are read."""
    with own_brokers(tmp_path) as (broker,):
        kafka, kept = broker.kafka, Kept(broker.kafka, "lake", tmp_path)
        topic = kafka.topic("source")
        log = broker.folder / "data" / f"{topic}-0" / f"{0:020}.log"
        tokens(kafka, topic, 0, 1)
        size = log.stat().st_size
        tokens(kafka, topic, 0, 2)
        with kept.start(topic, rules) as running:
            assert eventually(lambda: kept.printed() == ["0/0", "0/1"])
            running.pause()
            broker.kill()
            os.truncate(log, size)
            broker.start()
            tokens(kafka, topic, 0, 3, 4)
            running.resume()
            assert eventually(lambda: "0/2" in kept.printed()), running.said
            assert running.stop().code == 0
            assert f"{topic}/0/2: the partition was truncated or recreated; it is read again from 1" in running.said
        assert kept.durable() == ["0/0", "0/1", "0/1", "0/2"]
        assert stream(kafka, topic, rules, *kept.options).code == 0


@pytest.mark.filterwarnings("ignore:unclosed:ResourceWarning")
def test_a_broker_that_is_away_is_waited_for(tmp_path: Path, rules: str) -> None:
    """A line says so. The transaction that was begun meanwhile is ended when the broker is back, without a failure."""
    with own_brokers(tmp_path) as (broker,):
        kafka, kept = broker.kafka, Kept(broker.kafka, "topic", tmp_path)
        topic = kafka.topic("source")
        tokens(kafka, topic, 0, 1)
        client = Client(parse_address(kafka.url(topic)), Security())
        producer = client.producer("mine")
        with kept.start(topic, rules) as running, ThreadPoolExecutor(1) as pool:
            assert eventually(lambda: kept.printed() == ["0/0"])
            producer.begin_transaction()
            producer.send(topic, plain_token(2)).get(30)
            broker.kill()
            assert eventually(lambda: f"{kafka.url(topic)}: no answer from the cluster; waiting" in running.said, 30)
            ended = pool.submit(within, producer.commit_transaction, client.address)
            broker.start()
            ended.result()
            producer.close()
            assert eventually(lambda: "0/1" in kept.printed() and "the cluster answers again" in running.said)
            assert running.stop().code == 0
        assert kept.durable() == ["0/0", "0/1"]


def test_the_end_is_where_the_stream_first_began(apache: Kafka, rules: str, kept: Kept) -> None:
    """With `--start latest`: also in partitions that had no message since, and in those that were added meanwhile."""
    topic, options = apache.topic("source", 2), [*kept.options, "--start", "latest"]
    tokens(apache, topic, 1, 1)
    assert stream(apache, topic, rules, *options).code == 0
    apache.widen(topic, 3)
    tokens(apache, topic, 1, 2)
    tokens(apache, topic, 2, 3, 4)
    ran = stream(apache, topic, rules, *options)
    assert (ran.code, ran.err, paths(ran.findings)) == (1, b"", ["1/1", "2/0", "2/1"])


def test_partitions_that_are_added(apache: Kafka, rules: str, kept: Kept) -> None:
    """They are read from their first message, without a failure and without anything twice."""
    topic = apache.topic("source")
    with kept.start(topic, rules, "--start", "latest") as running:
        before = await_reading(apache, topic, kept)
        apache.widen(topic, 3)
        tokens(apache, topic, 2, 2, 3)
        assert eventually(lambda: "2/1" in kept.printed(), 30)
        assert running.stop().code == 0
        assert [line.partition(" gossip: ")[2] for line in running.said.splitlines()[1:]] == [
            f"{apache.url(topic)}: has 3 partitions now; reading the new ones too",
            "stopped by SIGTERM; nothing is lost",
        ]
    assert kept.printed() == kept.durable() == [*before, "2/0", "2/1"]


def test_a_topic_that_is_recreated_under_a_stream(apache: Kafka, rules: str, kept: Kept) -> None:
    """At once, and with more messages than the old one had: they are read from the first, each once."""
    topic = apache.topic("source", 2)
    with kept.start(topic, rules, "--start", "latest") as running:
        before = await_reading(apache, topic, kept)
        running.pause()
        apache.delete(topic)
        apache.create(topic)
        tokens(apache, topic, 0, *range(50))
        running.resume()
        expected = sorted([*before, *(f"0/{n}" for n in range(50))])
        assert eventually(lambda: len(kept.printed()) >= len(expected), 45), running.said
        assert running.stop().code == 0
        assert "the topic was deleted and recreated; reading it from its beginning" in running.said
    assert kept.printed() == kept.durable() == expected


def test_a_deleted_topic_is_waited_for(apache: Kafka, rules: str, tmp_path: Path) -> None:
    """A line says so, also with -q."""
    topic, kept = apache.topic("source"), Kept(apache, "topic", tmp_path)
    tokens(apache, topic, 0, 1)
    with Stream(kept.folder, "--from", apache.url(topic), "--rules", rules, "-q", *kept.options) as running:
        assert eventually(lambda: kept.printed() == ["0/0"])
        apache.delete(topic)
        assert eventually(lambda: f"{apache.url(topic)}: the topic was deleted; waiting" in running.said, 30)
        apache.create(topic, 2)
        tokens(apache, topic, 1, 2)
        assert eventually(lambda: len(kept.printed()) == 2)
        assert running.stop().code == 0
    assert kept.durable() == ["0/0", "1/0"]


@pytest.mark.parametrize("count", [1, 3])
def test_a_ledger_knows_the_old_topic_from_the_new(apache: Kafka, rules: str, tmp_path: Path, count: int) -> None:
    """With fewer messages or more; what may have gone unread with the old one is said once."""
    topic, kept = apache.topic("source"), Kept(apache, "lake", tmp_path)
    tokens(apache, topic, 0, 1, 2)
    assert stream(apache, topic, rules, *kept.options).code == 1
    apache.delete(topic)
    apache.create(topic)
    tokens(apache, topic, 0, *range(10, 10 + count))
    ran, new = stream(apache, topic, rules, *kept.options, "--start", "latest"), [f"0/{n}" for n in range(count)]
    assert (ran.code, ran.summary["losses"], paths(ran.findings)) == (3, {"expired": 1}, new)
    assert f"{topic}/0/2: the topic was recreated; the old one was read up to here" in ran.err.decode()
    assert stream(apache, topic, rules, *kept.options).code == 0
    assert kept.durable() == sorted(["0/0", "0/1", *new])


def test_a_scan_knows_the_old_topic_from_the_new(apache: Kafka, rules: str, tmp_path: Path) -> None:
    """Though it has as many messages."""
    topic = apache.topic("source")
    arguments = [apache.url(topic), "--rules", rules, "--state", str(tmp_path / "state")]
    tokens(apache, topic, 0, 1, 2, 3)
    assert scan(*arguments).code == 1
    apache.delete(topic)
    apache.create(topic)
    tokens(apache, topic, 0, 4, 5, 6)
    ran = scan(*arguments)
    assert (ran.code, ran.err, paths(ran.findings)) == (1, b"", ["0/0", "0/1", "0/2"])
    assert scan(*arguments).summary["documents"] == 0


def test_markers_that_are_deleted_are_no_loss(apache: Kafka, rules: str) -> None:
    """Retention empties a quiet partition, up to the marker of its last transaction."""
    from kafka import TopicPartition

    source, clean = apache.topic("source"), apache.topic("clean")
    tokens(apache, source, 0, 1)
    assert stream(apache, source, rules, "--forward", clean).code == 1
    assert len(apache.read(clean)) == 1
    assert stream(apache, clean, rules).summary["documents"] == 1
    with apache.admin() as admin:
        admin.delete_records({TopicPartition(clean, 0): 2})
    ran = stream(apache, clean, rules)
    assert (ran.code, ran.err) == (0, b"")


def test_push_events_come_through_a_topic_that_changes(apache: Kafka, rules: str, tmp_path: Path) -> None:
    """One event in a partition that was added is enough."""
    repo = RepoWriter.create(tmp_path / "ada" / "app.git", bare=True)
    first = repo.commit({b"a": body(plain_token(6), "a")}, ref="refs/heads/main")
    topic, config = apache.topic("events"), tmp_path / "watch.yaml"
    config.write_text(f"interval: 1h\nrules: {rules}\nevents: {apache.url(topic)}\ntargets: [ada/app.git]\n")
    with Watching(tmp_path / "w", config, "-j", "1") as watching:

        def listening() -> bool:
            apache.send(topic, [{"value": b"{}"}])
            return watching.heard("about no repository of this watch") and watching.paths == ["a"]

        assert eventually(listening)
        repo.commit({b"b": body(plain_token(7), "b")}, (first,), ref="refs/heads/main")
        apache.widen(topic, 2)
        apache.send(topic, [{"value": b'{"repository": {"full_name": "ada/app"}}', "partition": 1}])
        assert eventually(lambda: watching.paths == ["a", "b"], 30)
        assert watching.stop() == 0
