"""The ranges of a folder or bucket add up to its whole plan, wherever it is cut and however its store lists."""

from __future__ import annotations

import os
import shutil
from itertools import pairwise
from random import Random

import pytest

from gossip.connectors.files.source import FileSource
from gossip.connectors.objects import azure, gcs
from gossip.connectors.objects import s3 as s3_store
from gossip.connectors.objects.source import ObjectSource
from gossip.schemas.ranges import Span, Unlisted, UnorderedError
from gossip.schemas.selection import Selection
from gossip.schemas.units import Target
from tests.chaos.scaled import PAGE_KEYS, shrink
from tests.support import emulators, s3
from tests.support.isolation import isolated
from tests.support.lake_store import AZURE_KEY, BUCKET
from tests.support.large import contents, skewed_names, write_tree
from tests.support.seaweed import seaweed
from tests.support.stores.s3 import S3

ODD = [f"{folder}/{name}{n}" for folder in ("a", "a-b", "a b", "a/é", "文") for name in "x+&%" for n in range(3)]
FILES = contents([*skewed_names(120), *ODD, "a.txt", "top", "skip/me"])
SELECTION = Selection(lambda path, *_: path.startswith((b"skip/", b"assets/3")))


@pytest.fixture(autouse=True)
def small(monkeypatch, tmp_path):
    """Units and pages are small, and no client may ask a metadata service or a provider."""
    shrink(monkeypatch.setattr)
    for store in (azure, gcs, s3_store):
        monkeypatch.setattr(store, "PAGE_KEYS", PAGE_KEYS)
    with isolated(tmp_path) as requests:
        yield
    assert requests == []


@pytest.fixture
def service(small, monkeypatch):
    """A mock of S3 with the objects below `data/`, a marker of that folder, and an object named `data`."""
    with S3() as running:
        for name, value in running.environment.items():
            monkeypatch.setenv(name, value)
        running.page_keys = PAGE_KEYS
        running.put({f"data/{name}": data for name, data in FILES.items()} | {"data/": b"", "data": b"beside"})
        yield running


def bucket(url):
    """Open a bucket."""
    return ObjectSource(Target("objects", url, url))


def unit_ends(source, order=0):
    """Return the keys at which a listing can be resumed."""
    return [listed.key for listed in source.list_range(Span(order=order)) if listed.key]


def in_ranges(source, cuts, order=0):
    """Return the units of the ranges between some keys, and what they leave out."""
    units, left = [], Unlisted()
    for after, last in pairwise([b"", *cuts, b""]):
        for listed in source.list_range(Span(after, last, order)):
            units += filter(None, [listed.unit])
            left.add(listed.unlisted)
    return units, dict(+left.totals.skipped), dict(+left.totals.notes), left.losses


def assert_ranges_add_up(source, order=0):
    """Cut after every unit, at some of the sampled keys, and nowhere."""
    source.select(SELECTION)
    *units, report = source.plan_beyond(frozenset())
    ends = unit_ends(source, order)
    sampled = [key for key, ends_unit in source.sample(Span(ends[2][:-1], ends[-2], order)) if ends_unit]
    assert set(sampled) <= set(ends[:-1])
    for cuts in (ends, sorted(Random(1).sample(sampled, 5)), []):
        assert in_ranges(source, cuts, order) == (units, dict(report.skipped), dict(report.notes), [*report.losses])


def test_folder(tmp_path):
    """Links, ignored files, nested repositories and names that are not UTF-8 are each counted once."""
    more = {".gitignore": b"x1\nu2/\n", "a/.gitignore": b"+*\n", "a/r/.git/objects/o": b"", "a/r/.git/HEAD": b""}
    root = write_tree(tmp_path / "tree", FILES | more | {os.fsdecode(b"\xff\n/%d" % n): b"" for n in range(20)})
    for folder in ("a", "logs", "users"):
        (root / folder / "link").symlink_to(root)
    assert_ranges_add_up(FileSource(Target("files", str(root), "tree", (("gitignore", "yes"),))))


def test_each_range_lists_only_its_own_keys(service):
    """A range of one unit takes one request."""
    source = bucket(service.url("data"))
    assert_ranges_add_up(source)
    after, last = unit_ends(source)[20:22]
    service.requests.clear()
    list(source.list_range(Span(after, last)))
    assert [one.query.get("start-after") for one in service.requests] == [f"data/{after.decode()}"]


def test_a_store_that_ignores_the_start(service):
    """The keys before a range are skipped."""
    service.odd = lambda request, _usual: request.query.pop("start-after", None) and service.usual(request)
    assert_ranges_add_up(bucket(service.url("data")))


def test_a_range_whose_last_key_is_gone(service):
    """Both neighbours keep their other objects."""
    source = bucket(service.url("data/"))
    cut = unit_ends(source)[20]
    del service.objects[f"data/{cut.decode()}"]
    names = [entry[0] for unit in in_ranges(source, [cut])[0] for entry in unit.payload]
    assert names == sorted(FILES.keys() - {cut.decode()})


def test_another_order_is_noticed_wherever_the_cut_is(service):
    """Two ranges in byte order never pass for the whole of a store that lists folder by folder."""
    service.order, source = lambda key: key.split("/"), bucket(service.url("data/"))
    service.page_keys = 1000
    for name in [*ODD, "a.txt"]:
        with pytest.raises(UnorderedError):
            in_ranges(source, [name.encode()])
    assert_ranges_add_up(source, order=1)


@pytest.mark.skipif(not shutil.which("weed"), reason="needs weed, of SeaweedFS")
def test_seaweedfs(tmp_path, monkeypatch):
    """It lists folder by folder."""
    for name, value in s3.environment(0).items():
        monkeypatch.setenv(name, value)
    with seaweed(tmp_path) as port:
        monkeypatch.setenv("AWS_ENDPOINT_URL", f"http://127.0.0.1:{port}")
        s3.fill(port, BUCKET, {f"data/{name}": data for name, data in FILES.items()})
        assert_ranges_add_up(bucket(f"s3://{BUCKET}/data/"), order=1)


def test_azurite(tmp_path, monkeypatch):
    """Depending on its release, it includes the start or ignores it."""
    from azure.storage.blob import ContainerClient

    with emulators.azurite(tmp_path) as endpoint:
        login = f"DefaultEndpointsProtocol=http;AccountName=account;AccountKey={AZURE_KEY};BlobEndpoint={endpoint}"
        monkeypatch.setenv("AZURE_STORAGE_CONNECTION_STRING", login)
        with ContainerClient.from_connection_string(login, BUCKET) as client:
            for name, data in FILES.items():
                client.upload_blob(name, data)
        assert_ranges_add_up(bucket(f"az://{BUCKET}"))


def test_fake_gcs(tmp_path, monkeypatch):
    """It includes the start."""
    with emulators.fake_gcs(tmp_path) as api:
        for name, data in FILES.items():
            api.answer("PUT", name, {}, data, {})
        monkeypatch.setenv("STORAGE_EMULATOR_HOST", f"http://127.0.0.1:{api._emulator_port}")
        assert_ranges_add_up(bucket(f"gs://{BUCKET}"))
