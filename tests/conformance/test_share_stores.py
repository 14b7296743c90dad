"""The contract of a store of shared records, over a folder, the mock of S3 and a real server.

Every client is given keys and an endpoint on loopback, so that none looks for them elsewhere.
"""

from __future__ import annotations

import json
import secrets
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import TYPE_CHECKING

import pytest

from gossip.connectors.lake.storage import Storage
from gossip.connectors.share.manifest import store_of
from gossip.connectors.share.store import OvertakenError, Record, Store, require_conditions
from tests.support import s3
from tests.support.lake_store import BUCKET, LakeStore, options_of

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

SHARE, SHARD = "_share/a b", "lanes/0007"
COUNTING = """
import json, os, sys
from gossip.connectors.lake.storage import Storage
from gossip.connectors.share.manifest import store_of
from gossip.connectors.share.store import OvertakenError
store, won = store_of(Storage(*json.loads(sys.argv[1])), sys.argv[2]), []
print(flush=True)
sys.stdin.read()
while (count := int((found := store.get("count")).data.split()[0]) + 1) <= int(sys.argv[3]):
    try:
        store.put("count", b"%d %d" % (count, os.getpid()), found.tag)
        won.append(count)
    except OvertakenError:
        pass
print(won)
"""


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[int]:
    """The port of a real server with a bucket."""
    with s3.s3_server(tmp_path_factory.mktemp("s3")) as port:
        s3.fill(port, BUCKET, {})
        yield port


@pytest.fixture(params=["folder", "mock", "server"])
def lake(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Storage]:
    """An empty one of each kind."""
    uri = f"s3://{BUCKET}/{secrets.token_hex(4)}"
    if request.param == "folder":
        yield Storage((tmp_path / "lake").as_uri())
    elif request.param == "server":
        yield Storage(uri, options_of(request.getfixturevalue("server")))
    else:
        with LakeStore() as mock:
            mock.page_keys = 2
            yield Storage(uri, options_of(mock.port))


@pytest.fixture
def store(lake: Storage) -> Store:
    """A share in it."""
    return store_of(lake, SHARE)


def test_a_put_holds_to_its_condition(store: Store) -> None:
    """If absent, and if unchanged; a tag does not make a record that is not there."""
    assert store.get(SHARD) is None
    first = store.put(SHARD, b"1", None)
    second = store.put(SHARD, b"2", first)
    for name, tag in ((SHARD, None), (SHARD, first), ("lanes/0008", second)):
        with pytest.raises(OvertakenError, match=name):
            store.put(name, b"3", tag)
    assert (store.get(SHARD), store.get("lanes/0008")) == (Record(b"2", second), None)


def test_every_outdated_tag_is_refused(store: Store) -> None:
    """However many versions ago it was right."""
    tags: list[str | None] = [None]
    for number in range(12):
        tags.append(store.put(SHARD, b"%d" % number, tags[-1]))
    for tag in tags[:-1]:
        with pytest.raises(OvertakenError):
            store.put(SHARD, b"late", tag)
    assert store.get(SHARD) == (b"11", tags[-1])


def test_the_same_put_again_succeeds(store: Store) -> None:
    """Equal content counts as one's own: who got no answer asks again. Not once another has written."""
    first = store.put(SHARD, b"1", None)
    assert store.put(SHARD, b"1", None) == first
    second = store.put(SHARD, b"2", first)
    assert store.put(SHARD, b"2", first) == second
    store.put(SHARD, b"3", second)
    with pytest.raises(OvertakenError):
        store.put(SHARD, b"2", first)


def test_a_listing_has_the_records_of_one_folder(store: Store) -> None:
    """With tags that can be put with, and times; not those below it or of a folder with a longer name."""
    assert store.listed("lanes") == {}
    names = ("lanes/1", "lanes/1.5", "lanes/2", "lanes/3.1/deep", "lanes/4", "lanes2/1", "share.json")
    tags = {name: store.put(name, name.encode(), None) for name in names}
    listed = store.listed("lanes")
    assert {name: one.tag for name, one in listed.items()} == {n: tags[f"lanes/{n}"] for n in ("1", "1.5", "2", "4")}
    assert all(abs(one.modified - time.time()) < 60 for one in listed.values())
    assert store.put("lanes/1", b"", listed["1"].tag) == store.listed("lanes")["1"].tag != listed["1"].tag
    assert list(store.listed("")) == ["share.json"]


def test_a_removed_record_is_gone(store: Store) -> None:
    """And may be removed again."""
    store.put("outbox/1/a", b"2", store.put("outbox/1/a", b"1", None))
    for name in ("outbox/1/a", "outbox/1/a", "outbox/2/never"):
        store.delete(name)
    assert (store.get("outbox/1/a"), store.listed("outbox/1")) == (None, {})


def test_a_cleared_folder_is_empty(store: Store) -> None:
    """Its subfolders are too, but a folder whose name merely begins alike is untouched."""
    names = ("ranges/1/a", "ranges/1/results/b", "ranges/10/a")
    for name in names:
        store.put(name, b"1", None)
    for folder in ("ranges/1", "ranges/never"):
        store.clear(folder)
    assert [name for name in names if store.get(name)] == ["ranges/10/a"]


def test_a_fit_store_passes_its_trial(store: Store) -> None:
    """Which leaves nothing."""
    require_conditions(store)
    assert store.listed("") == {}


# moto checks a condition and writes in two steps, without a lock: it cannot judge a race.
RACED = pytest.mark.parametrize("lake", ["folder", "mock"], indirect=True)


@RACED
def test_of_racing_threads_one_wins(store: Store) -> None:
    """For an absent record, and for each of its next versions."""

    def claim(data: bytes, tag: str | None) -> Record | None:
        with suppress(OvertakenError):
            return Record(data, store.put(SHARD, data, tag))
        return None

    tag = None
    with ThreadPoolExecutor(12) as pool:
        for turn in range(10):
            (won,) = filter(None, pool.map(claim, [b"%d %d" % (turn, n) for n in range(12)], [tag] * 12))
            assert store.get(SHARD) == won
            tag = won.tag


@RACED
def test_racing_processes_count_each_number_once(lake: Storage, store: Store) -> None:
    """No update is lost, and none is made twice."""
    store.put("count", b"0", None)
    command = [sys.executable, "-c", COUNTING, json.dumps([lake.uri, lake.options]), SHARE, "200"]
    racers = [subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) for _ in range(4)]
    for racer in racers:
        racer.stdout.readline()
    with ThreadPoolExecutor(4) as pool:
        said = list(pool.map(lambda racer: racer.communicate(timeout=120)[0], racers))
    assert sorted(count for won in said for count in json.loads(won)) == list(range(1, 201))
