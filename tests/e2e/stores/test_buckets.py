"""S3, GCS and Azure: packed objects, objects beside prefixes, versions, archives."""

from __future__ import annotations

import gzip
import io
import re
import tarfile
import zipfile
from dataclasses import replace

import pytest

from tests.support.repos import plain_token
from tests.support.stores.scans import BUCKETS, Outcome, Scans
from tests.support.stores.service import Reply, Request, Stored
from tests.support.warm import OTHER_PYTHON

KIND = "s3"
LARGE = b"a line\n" * 700_000 + plain_token(5)
"""More than is read at once."""
CHANGED = "changed while it was read; the next scan reads it again"


def packed(data: bytes, *, no_transform: bool = False) -> Stored:
    """With `Content-Encoding: gzip`; what is large stays so."""
    return Stored(gzip.compress(data, 0 if len(data) > 1_000_000 else 6), "gzip", no_transform)


@pytest.mark.parametrize("kind", [*BUCKETS, "web"])
def test_objects_that_are_stored_packed(scans: Scans) -> None:
    """Small and large, to be transformed or not: their secrets are found, and are there at the look after the scan."""
    content = {"large.log": packed(LARGE), "small.txt": packed(plain_token(1) + b"\n" * 500)}
    content |= {"kept.log": packed(LARGE, no_transform=True), "kept.txt": packed(plain_token(2), no_transform=True)}
    scans.service.put(content)
    assert (scans.remembered(), scans.states()) == (Outcome(1, sorted(content)), ["present"] * 3)


@pytest.mark.parametrize("kind", ["s3", "gcs"])
def test_a_store_that_unpacks_whatever_is_asked(scans: Scans) -> None:
    """It gives more than it listed, and no ranges."""
    store = scans.service
    store.put({"large.log": packed(LARGE), "small.txt": packed(plain_token(1) + b"\n" * 500)})
    store.odd = lambda request, _usual: (
        Reply(200, {}, gzip.decompress(store.objects[request.key].data), "chunked") if request.key else None
    )
    assert scans() == Outcome(1, ["large.log", "small.txt"])


@pytest.mark.parametrize("kind", BUCKETS)
def test_an_object_beside_its_prefix(scans: Scans) -> None:
    """`logs` is scanned with `logs/...`, and no other unit anew; `logs2` is not, and `logs/` is the folder alone."""
    store = scans.service
    store.put(
        {"logs/a.txt": plain_token(1), "logs/logs": plain_token(2), "logs2": plain_token(3), "logs.txt": plain_token(4)}
    )
    assert scans.remembered("logs") == Outcome(1, ["a.txt", "logs"])
    store.put({"logs": plain_token(5)})
    assert (scans.remembered("logs"), scans.states()) == (Outcome(1, ["logs"]), ["present"] * 3)
    assert (scans("logs"), scans("logs/")) == (Outcome(1, ["a.txt", "logs", "logs"]), Outcome(1, ["a.txt", "logs"]))


def test_no_answer_about_the_object_beside(scans: Scans) -> None:
    """Who may read the folder alone gets a note; a store that is busy makes a loss."""
    store = scans.service
    store.put({"logs/a.txt": plain_token(1)})
    store.odd = lambda request, _usual: store.denied if request.key == "logs" else None
    assert scans("logs") == Outcome(1, ["a.txt"], notes={"beside-prefix": 1})
    store.odd = lambda request, _usual: store.busy if request.key == "logs" else None
    assert scans("logs") == Outcome(3, ["a.txt"], [("unreadable", store.url("logs"), "HTTP 503; try again")])


@pytest.mark.parametrize("kind", [*BUCKETS, "web"])
def test_replaced_while_it_is_read(scans: Scans) -> None:
    """By one of the same length: a loss, and no mixture."""
    store = scans.service
    store.put({"large.log": LARGE})

    def odd(request: Request, usual: Reply) -> None:
        if len(usual.body) > 1_000_000:
            store.put({"large.log": LARGE.replace(plain_token(5), plain_token(6))})

    store.odd = odd
    assert scans() == Outcome(3, [], [("changed", "large.log", f"{store.url('large.log')}: {CHANGED}")])


def test_a_store_that_ignores_if_match(scans: Scans) -> None:
    """The tag of its answer tells."""
    scans.service.put({"a.txt": plain_token(1)})
    scans.service.odd = lambda request, _usual: Reply(200, {"ETag": '"other"'}, plain_token(2)) if request.key else None
    assert scans() == Outcome(3, [], [("changed", "a.txt", CHANGED)])


@pytest.mark.parametrize("kind", ["s3", "azure"])
def test_archived(scans: Scans) -> None:
    """It is said what to do, and the others are scanned."""
    scans.service.put({"a.txt": Stored(plain_token(1), archived=True), "b.txt": plain_token(2)})
    assert scans() == Outcome(3, ["b.txt"], [("unreadable", "a.txt", "archived; restore it to have it scanned")])


@pytest.mark.parametrize("kind", BUCKETS)
def test_no_such_bucket(scans: Scans) -> None:
    """Not an empty one."""
    scans.service.odd = lambda _request, _usual: scans.service.no_bucket
    assert scans() == Outcome(
        3, [], [("unreadable", scans.service.url(), "no such bucket; check its name and the endpoint")]
    )


def test_a_listing_without_a_token(scans: Scans) -> None:
    """It goes on after its last key. Where the store ignores that too, the rest is a loss."""
    store = scans.service
    store.page_keys = 1
    store.put({"a.txt": plain_token(1), "b.txt": plain_token(2)})

    def without_token(_request: Request, usual: Reply) -> Reply:
        return replace(usual, body=re.sub(rb"<NextCont.*Token>", b"", usual.body))

    store.odd = without_token
    assert scans() == Outcome(1, ["a.txt", "b.txt"])
    store.odd = lambda request, _usual: without_token(request, store.usual(request._replace(query={})))
    loss = ("unreadable", store.url(), "the store gives one page of its listing again and again")
    assert scans() == Outcome(3, ["a.txt"], [loss])


@pytest.mark.parametrize("kind", BUCKETS)
@pytest.mark.parametrize("how", ["busy", "cut"])
def test_retries_do_not_multiply(scans: Scans, how: str) -> None:
    """Four requests for an object, one loss, and nothing on stderr. Azure's own retries would add requests."""
    store = scans.service
    store.put({"a.txt": plain_token(1)})
    store.odd = lambda request, usual: (store.busy if how == "busy" else replace(usual, cut=5)) if request.key else None
    found = scans()
    assert (found._replace(losses=[loss[:2] for loss in found.losses]), store.read) == (
        Outcome(3, [], [("unreadable", "a.txt")]),
        ["a.txt"] * 4,
    )
    assert found.losses[0][2].endswith("; try again")


def archive(protocol: str) -> bytes:
    """A zip, or a packed tar, with one member."""
    out, data = io.BytesIO(), plain_token(1)
    if protocol == "zip":
        with zipfile.ZipFile(out, "w") as made:
            made.writestr("etc/a.txt", data)
    else:
        with tarfile.open(fileobj=out, mode="w:gz") as tar:
            member = tarfile.TarInfo("etc/a.txt")
            member.size = len(data)
            tar.addfile(member, io.BytesIO(data))
    return out.getvalue()


@pytest.mark.parametrize(
    ("kind", "name"), [("s3", "b.zip"), ("gcs", "b.tar.gz"), ("azure", "b.zip"), ("web", "b.tar.gz")]
)
def test_an_archive_in_a_store(scans: Scans, name: str) -> None:
    """A chain has the options of its store, its retries, and its causes."""
    if OTHER_PYTHON:
        pytest.skip("release 0.1.0 gives that store no options: it would ask the provider")
    store, protocol = scans.service, name.split(".")[1]
    store.put({name: archive(protocol)})
    url = f"{protocol}://::{store.url(name)}"
    assert scans(url, "--jobs=2") == Outcome(1, ["etc/a.txt"])
    store.requests.clear()
    store.odd = lambda _request, _usual: Reply(503)
    loss = ("unreadable", url, f"{store.url(name)}: HTTP 503; try again")
    assert (scans(url), len(store.requests)) == (Outcome(3, [], [loss]), 4)
