"""Messages that Kafka allows and that a client or a topic stumbles over: those behind them are scanned and go on."""

from __future__ import annotations

import random
import time
from pathlib import Path
from typing import Any

import pytest

from tests.e2e.test_stream import paths, stream
from tests.support.broker import PASSWORD, USER
from tests.support.cli import Ran, gossip, scan
from tests.support.repos import plain_token
from tests.support.topics import Kafka
from tests.support.wire import Raw, produce

HOUR_MS = 3_600_000
ANY_TIME = {"message_timestamp_after_max_ms": str(1 << 62)}
CODECS = ("gzip", "lz4", "snappy", "zstd")


def between(kafka: Kafka, *odd: Raw) -> str:
    """A topic with an ordinary message before some others, and one with a token after them."""
    topic = kafka.topic("source", **(ANY_TIME if any(message.timestamp for message in odd) else {}))
    produce(kafka, topic, [Raw(b"first", b"a"), *odd, Raw(plain_token(1), b"z")])
    return topic


def keys(kafka: Kafka, topic: str) -> list[bytes | None]:
    """Of all committed messages."""
    return [record.key for record in kafka.read(topic)]


def letters(kafka: Kafka, topic: str) -> list[tuple[Any, ...]]:
    """Offset in the source, key and value of each dead letter."""
    return [(int(dict(r.headers)["gossip-source"].split(b"/")[2]), r.key, r.value) for r in kafka.read(topic)]


def outcome(ran: Ran) -> tuple[Any, ...]:
    """Exit code, losses and places. A stream that had to start again has no outcome."""
    assert "starting again" not in ran.err.decode()
    return ran.code, ran.summary["losses"], paths(ran.findings)


def noise(size: int) -> bytes:
    """Bytes that do not get smaller."""
    return random.Random(size).randbytes(size)


@pytest.mark.parametrize(
    "odd",
    [Raw(b"v", b"k", ((b"trace", None), (b"empty", b""))), Raw(None), Raw(None, None, ((b"only", b"this"),))],
    ids=["null header", "neither key nor value", "headers alone"],
)
def test_nulls_go_on_as_they_are(apache: Kafka, rules: str, odd: Raw) -> None:
    """Null stays null, and empty stays empty."""
    topic, clean = between(apache, odd), apache.topic("clean")
    assert outcome(stream(apache, topic, rules, "--forward", clean)) == (1, {}, ["0/2"])
    first, sent, last = apache.read(clean)
    assert (first.key, last.key) == (b"a", b"z")
    assert (sent.value, sent.key, tuple((name.encode(), data) for name, data in sent.headers)) == odd[:3]


def test_a_header_name_that_is_no_utf8(apache: Kafka, rules: str) -> None:
    """It is read as Java's client reads it, by streams and scans; its value is scanned."""
    topic, clean = between(apache, Raw(b"\xff", b"k", ((b"caf\xe9", plain_token(2)),))), apache.topic("clean")
    expected = (1, {}, ["0/1#header.caf\ufffd", "0/2"])
    assert outcome(scan(apache.url(topic), "--rules", rules)) == expected
    assert outcome(stream(apache, topic, rules, "--forward", clean)) == expected
    sent = apache.read(clean)[1]
    assert (sent.value, [(name, data[:7]) for name, data in sent.headers]) == (b"\xff", [("caf\ufffd", b"gossip:")])


@pytest.mark.parametrize("count", [1, 7])
def test_timestamps_that_the_topic_refuses(apache: Kafka, rules: str, count: int) -> None:
    """Kafka 4 takes none that is over an hour ahead. The dead letter has today's, and the other in a header."""
    ahead = int(time.time() * 1000) + 2 * HOUR_MS
    topic = between(apache, *[Raw(b"early", b"k", (), ahead)] * count)
    clean, dead = apache.topic("clean"), apache.topic("dead")
    ran = stream(apache, topic, rules, "--forward", clean, "--dead-letter", dead)
    assert outcome(ran) == (3, {"refused": count}, [f"0/{count + 1}"])
    assert f"not forwarded: refused {topic}/0/1: its timestamp is further from the broker's time" in ran.err.decode()
    assert ("and 2 more: refused" in ran.err.decode()) == (count == 7)
    assert keys(apache, clean) == [b"a", b"z"]
    assert letters(apache, dead) == [(n, b"k", b"early") for n in range(1, count + 1)]
    assert {dict(letter.headers)["gossip-timestamp"] for letter in apache.read(dead)} == {b"%d" % ahead}
    assert outcome(stream(apache, topic, rules, "--forward", clean)) == (0, {}, [])


@pytest.mark.parametrize("dead", [None, "delete", "compact"])
def test_no_key_for_a_compacted_topic(apache: Kafka, rules: str, dead: str | None) -> None:
    """A loss, and a dead letter without its secret; where that needs a key too, it is the message's place."""
    topic, clean = between(apache, Raw(plain_token(2))), apache.topic("clean", cleanup_policy="compact")
    more = ["--dead-letter", apache.topic("dead", cleanup_policy=dead)] if dead else []
    ran = stream(apache, topic, rules, "--forward", clean, *more)
    assert outcome(ran) == (3, {"refused": 1}, ["0/1", "0/2"])
    assert f"refused {topic}/0/1: it has no key, and {clean} is compacted" in ran.err.decode()
    assert [record.key for record in apache.read(clean, committed=False)] == [b"a", b"z"]
    if dead:
        key = f"{topic}/0/1".encode() if dead == "compact" else None
        hashed = next(found["secret_hash"] for found in ran.findings if found["path"] == "0/1")
        assert letters(apache, more[1]) == [(1, key, b"gossip:" + hashed.encode())]


def test_what_is_too_large(apache: Kafka, rules: str, tmp_path: Path) -> None:
    """In value, key or headers, also for the dead letters. The lake knows of each."""
    large = noise(3_000)
    topic = between(apache, Raw(large), Raw(b"v", large), Raw(b"v", b"k", ((b"h", large),)), Raw(noise(1_900), b"fits"))
    clean, dead = (apache.topic(name, max_message_bytes="2000") for name in ("clean", "dead"))
    state = str(tmp_path / "state")
    ran = stream(apache, topic, rules, "--forward", clean, "--dead-letter", dead, "--state", state)
    assert outcome(ran) == (3, {"oversized": 3}, ["0/5"])
    assert keys(apache, clean) == [b"a", b"fits", b"z"]
    assert letters(apache, dead) == [(1, None, None), *((n, f"{topic}/0/{n}".encode(), None) for n in (2, 3))]
    asked = gossip("query", "--state", state, "-f", "csv", "SELECT sum(losses) FROM ledger")
    assert asked.out.split()[-1] == b"3"


def test_what_fits_once_it_is_compressed(apache: Kafka, rules: str) -> None:
    """The limit of a topic is about the batch as it is sent."""
    topic = between(apache, Raw(b"x" * 30_000, b"plain"), Raw(noise(3_000), b"noise"))
    clean = apache.topic("clean", max_message_bytes="2000")
    ran = stream(apache, topic, rules, "--forward", clean, "--kafka-option", "compression=gzip")
    assert outcome(ran) == (3, {"oversized": 1}, ["0/3"])
    assert keys(apache, clean) == [b"a", b"plain", b"z"]


def test_limits_that_the_user_may_not_ask_for(apache: Kafka, rules: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """With only the rights that the manual names, the broker's refusals tell; all else comes once and in its order."""
    from kafka.admin import ACL, ACLOperation, ACLPermissionType, ResourcePattern, ResourceType

    if apache.sasl_address is None:
        pytest.skip("the broker that was named has no users that tests know")
    odd = {40: Raw(noise(30_000), b"large"), 41: Raw(b"keyless"), 300: Raw(None), 301: Raw(noise(40_000), b"larger")}
    topic, dead = apache.topic("source"), apache.topic("dead")
    produce(apache, topic, [odd.get(n, Raw(b"%s %100d" % (plain_token(n), n), b"%d" % n)) for n in range(400)])
    clean, found = apache.topic("clean", max_message_bytes="20000", cleanup_policy="compact"), apache.topic("found")
    rights = {topic: ACLOperation.READ} | dict.fromkeys((clean, dead, found), ACLOperation.WRITE)
    with apache.admin() as admin:
        for name, right in rights.items():
            on = ResourcePattern(ResourceType.TOPIC, name)
            admin.create_acls([ACL(f"User:{USER}", "*", right, ACLPermissionType.ALLOW, on)])
    monkeypatch.setenv("GOSSIP_KAFKA_USERNAME", USER)
    monkeypatch.setenv("GOSSIP_KAFKA_PASSWORD", PASSWORD)
    guarded = Kafka(apache.sasl_address)
    outputs = ["--forward", clean, "--dead-letter", dead, "--to", guarded.url(found)]
    ran = stream(guarded, topic, rules, *outputs, "--kafka-option", "security=sasl")
    good = [n for n in range(400) if n not in odd]
    assert outcome(ran) == (3, {"oversized": 2, "refused": 2}, sorted(f"0/{n}" for n in good))
    assert "it has no key: is the topic compacted?" in ran.err.decode()
    assert keys(apache, clean) == [b"%d" % n for n in good]
    assert len(apache.read(found)) == len(good)
    assert letters(apache, dead) == [
        (40, b"large", None),
        (41, None, b"keyless"),
        (300, None, None),
        (301, b"larger", None),
    ]


def test_an_event_is_never_set_aside(apache: Kafka, rules: str) -> None:
    """The stream ends and says why; with room for it, it comes."""
    topic, narrow, wide = between(apache), apache.topic("narrow", max_message_bytes="200"), apache.topic("wide")
    ran = stream(apache, topic, rules, "--to", apache.url(narrow))
    assert (ran.code, ran.findings, len(ran.error_lines)) == (4, [], 1)
    assert "an event cannot be sent" in ran.error_lines[0]
    assert "max.message.bytes" in ran.error_lines[0]
    assert outcome(stream(apache, topic, rules, "--to", apache.url(wide))) == (1, {}, ["0/1"])


def test_every_compression(apache: Kafka, rules: str) -> None:
    """All four in one topic, by whichever producer; and each for what is sent."""
    topic = apache.topic("source")
    for number, codec in enumerate(CODECS):
        apache.send(topic, [{"value": plain_token(number) + b" " * 500}], compression_type=codec)
    expected = (1, {}, ["0/0", "0/1", "0/2", "0/3"])
    assert outcome(scan(apache.url(topic), "--rules", rules)) == expected
    for codec in CODECS:
        clean = apache.topic("clean", max_message_bytes="500")
        more = ["--forward", clean, "--group", codec, "--kafka-option", f"compression={codec}"]
        assert (outcome(stream(apache, topic, rules, *more)), len(apache.read(clean))) == (expected, 4)


def test_a_compression_whose_package_is_missing(
    apache: Kafka, rules: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The line says what to install."""
    topic = apache.topic("source")
    apache.send(topic, [{"value": plain_token(1) + b" " * 500}], compression_type="snappy")
    (tmp_path / "snappy.py").write_text("raise ImportError")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTHONHASHSEED", "1")  # a new interpreter, which has imported nothing yet
    for ran, code in (
        (stream(apache, topic, rules), 4),
        (scan(apache.url(topic), "--rules", rules), 3),
        (stream(apache, topic, rules, "--kafka-option", "compression=snappy"), 2),
    ):
        said = (ran.out + ran.err).decode()
        assert (ran.code, "snappy" in said, "uv tool install --python 3.12" in said) == (code, True, True)
