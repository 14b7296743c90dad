"""Streams with one command line share a topic; one that is alone is not the worse for that."""

from __future__ import annotations

import json
from contextlib import ExitStack
from typing import TYPE_CHECKING

import pytest

from tests.e2e.test_metrics import ask, samples
from tests.e2e.test_stream import paths, stream
from tests.e2e.test_stream_topics import Kept, tokens
from tests.support.broker import PASSWORD, USER
from tests.support.cli import gossip
from tests.support.machines import failures, share, shared
from tests.support.streaming import Stream, eventually

if TYPE_CHECKING:
    from pathlib import Path

    from tests.support.topics import Kafka


def page(running: Stream) -> str:
    """The address of its probes and metrics."""
    return running.said.splitlines()[0].split()[-1].removesuffix("/metrics")


def measured(running: Stream) -> list[int]:
    """The partitions that its metrics name."""
    return sorted(int(label) for name, label in samples(page(running)) if name == "gossip_partition_offset")


def members(kafka: Kafka, group: str) -> list[str]:
    """The ids of those who share the partitions of a group, where that is settled."""
    with kafka.admin() as admin:
        names = [each["group_id"] for each in admin.list_groups() if each["group_id"].startswith(f"{group}-members-")]
        found = [each for each in admin.describe_groups(names).values() if each["group_state"] == "Stable"]
    return [member["member_id"] for each in found for member in each["members"]]


def test_more_machines_than_partitions(apache: Kafka, rules: str, tmp_path: Path) -> None:
    """One stands by, and is ready; it gets a partition that is added. Each measures its own, and prints them once."""
    topic, kept = apache.topic("source"), Kept(apache, "printed", tmp_path)
    tokens(apache, topic, 0, 1)
    with kept.start(topic, rules, "--metrics", ":0") as first:
        assert eventually(lambda: kept.printed() == ["0/0"])
        with kept.start(topic, rules, "--metrics", ":0") as second:
            both = [first, second]
            assert eventually(lambda: shared(both, 1))
            assert eventually(lambda: sorted(map(measured, both)) == [[], [0]])
            assert eventually(lambda: [ask(f"{page(each)}/readyz")[0] for each in both] == [200, 200])
            apache.widen(topic, 2)
            assert eventually(lambda: shared(both, 2) and all(measured(each) == share(each, 2) for each in both))
            tokens(apache, topic, 1, 2)
            assert eventually(lambda: len(kept.printed()) == 2)
            assert [(each.stop().code, failures(each)) for each in both] == [(0, [])] * 2
    assert kept.printed() == ["0/0", "1/0"]


def test_machines_share_a_lake(apache: Kafka, rules: str, tmp_path: Path) -> None:
    """Each finding is in it once. One with another lake reads all; so does one with a key of its own, and says so."""
    topic, key = apache.topic("source", 2), {"GOSSIP_TENANT_KEY": "5a" * 32}

    def start(name: str, lake: str, **env: str) -> Stream:
        line = ["--from", apache.url(topic), "--rules", rules, "-f", "jsonl", "-j", "1", "--lake", str(tmp_path / lake)]
        return running.enter_context(Stream(tmp_path / name, *line, "--state", str(tmp_path / f"{name}.state"), **env))

    def printed(names: str) -> list[str]:
        lines = [line for name in names for line in (tmp_path / name / "out0").read_text().splitlines(keepends=True)]
        return paths([each for line in lines if line.endswith("\n") and "path" in (each := json.loads(line))])

    with ExitStack() as running:
        first, second = start("a", "lake", **key), start("b", "lake", **key)
        others = [start("c", "another", **key), start("d", "third")]
        assert eventually(lambda: shared([first, second], 2))
        tokens(apache, topic, 0, 1)
        tokens(apache, topic, 1, 2)
        assert eventually(lambda: printed("ab") == printed("c") == printed("d") == ["0/0", "1/0"])
        assert [each.stop().code for each in (first, *others)] == [0, 0, 0]
        tokens(apache, topic, 0, 3)
        tokens(apache, topic, 1, 4)
        assert eventually(lambda: len(printed("ab")) >= 4)
        assert (second.stop().code, failures(first), failures(second)) == (0, [], [])
        assert "without other machines, for its tenant key is that of its state folder" in others[1].said
    asked = gossip("query", "--state", str(tmp_path / "a.state"), "-f", "jsonl", "SELECT path FROM occurrences")
    assert paths(asked.records) == ["0/0", "0/1", "1/0", "1/1"]


def test_a_killed_stream_is_not_waited_for(apache: Kafka, rules: str, tmp_path: Path) -> None:
    """The next one is at work while the group still waits for the end of its session."""
    topic, kept = apache.topic("source"), Kept(apache, "printed", tmp_path)
    with kept.start(topic, rules, "--group", topic):
        assert eventually(lambda: len(members(apache, topic)) == 1)
    tokens(apache, topic, 0, 1)
    with kept.start(topic, rules, "--group", topic) as running:
        assert eventually(lambda: kept.printed() == ["0/0"])
        assert members(apache, topic) == []
        assert running.stop().code == 0


def test_a_run_to_the_end_is_no_member(apache: Kafka, rules: str, tmp_path: Path) -> None:
    """It takes all partitions from a running stream, for which that is a failure: it goes on afterwards."""
    topic, kept = apache.topic("source"), Kept(apache, "topic", tmp_path)
    tokens(apache, topic, 0, 1)
    with kept.start(topic, rules, "--group", topic) as running:
        assert eventually(lambda: kept.printed() == ["0/0"] and len(members(apache, topic)) == 1)
        assert stream(apache, topic, rules, *kept.options, "--group", topic).code == 0
        tokens(apache, topic, 0, 2)
        assert eventually(lambda: kept.printed() == ["0/0", "0/1"])
        assert running.stop().code == 0
        assert ["another execution took this partition over" in line for line in failures(running)] == [True]
    assert kept.durable() == ["0/0", "0/1"]


def test_a_user_who_has_one_group_only(apache: Kafka, rules: str, tmp_path: Path) -> None:
    """The stream reads all partitions, and says why."""
    from kafka.admin import ACL, ACLOperation, ACLPermissionType, ACLResourcePatternType, ResourcePattern, ResourceType

    if apache.sasl_address is None:
        pytest.skip("the broker that was named has no users that tests know")
    topic, found = apache.topic("source", 2), apache.topic("found")
    groups = ResourcePattern(ResourceType.GROUP, f"{topic}-", ACLResourcePatternType.PREFIXED)
    with apache.admin() as admin:
        admin.create_acls([ACL(f"User:{USER}", "*", ACLOperation.ALL, ACLPermissionType.DENY, groups)])
    tokens(apache, topic, 0, 1)
    tokens(apache, topic, 1, 2)
    door, user = f"kafka://{apache.sasl_address}", {"GOSSIP_KAFKA_USERNAME": USER, "GOSSIP_KAFKA_PASSWORD": PASSWORD}
    line = ["--from", f"{door}/{topic}", "--to", f"{door}/{found}", "--group", topic, "--rules", rules]
    with Stream(tmp_path / "run", *line, "--kafka-option", "security=sasl", **user) as running:
        assert eventually(lambda: apache.positions(topic, topic) == {0: 1, 1: 1}), running.said
        assert (running.stop().code, failures(running)) == (0, [])
        assert f"the broker refuses the group {topic}-members-" in running.said
    assert paths([json.loads(record.value) for record in apache.read(found)]) == ["0/0", "1/0"]
