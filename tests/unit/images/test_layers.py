"""The limits of a layer and of the files in it."""

from __future__ import annotations

import tarfile
from itertools import count

import pytest

from gossip.engine.decode import layers
from gossip.engine.decode.content import Policy, Text
from gossip.schemas.selection import EVERYTHING, Selection
from tests.support.archives import gz, zipped, zst
from tests.support.registry import Blob, layer, linked_layer


def read(blob, selection=EVERYTHING, *, archives=True, clock=lambda: 0.0):
    """The name of each item, with the start of its text or the reason why it has none."""
    items = layers.LayerReader(Policy(archives), clock, selection).contents("", [blob.data])
    return [("!".join(x.container), b"".join(x.chunks)[:9] if isinstance(x, Text) else x.reason) for x in items]


@pytest.mark.parametrize("pack", [gz, zst, bytes])
def test_zeros_and_a_slow_download_cost_no_file(pack):
    """An ordinary archive would exceed its ratio and its time. The mark of a deletion is no file."""
    blob = layer({"lastlog": b"\0\1\2\3" * (5 << 20), "app/.wh.key.p12": "", "last": "text"}, pack)
    assert read(blob, clock=count(step=1000).__next__) == [("lastlog", "binary"), ("last", b"text")]


def test_an_archive_in_a_layer_has_the_usual_limits_for_itself():
    """The files after it are still read."""
    blob = layer({"bomb.gz": gz(b"a" * (20 << 20)), "last": "text"})
    assert read(blob) == [("bomb.gz!bomb", b"a" * 9), ("bomb.gz!bomb", "archive-ratio"), ("last", b"text")]
    assert [name for name, _ in read(blob, archives=False)] == ["bomb.gz", "last"]


def test_zips_that_are_too_large_to_hold(monkeypatch):
    """Only the one behind a binary program is a loss."""
    monkeypatch.setattr(layers, "HELD_BYTES_MAX", 10)
    jar = zipped([("a", b"text")])
    assert read(layer({"jar": jar, "script": b"#!/bin/sh\n" + jar, "program": b"\x7fELF\0\1\2\3" + jar})) == [
        ("jar!a", b"text"),
        ("script!<prepended>", b"#!/bin/sh"),
        ("script!a", b"text"),
        ("program", "binary"),
        ("program", "archive-too-large"),
    ]


def test_paths_and_sizes_select_the_files_of_a_layer():
    """A leading `./` does not count."""
    blob, selection = layer({"./usr/a": "1", "b": "12345", "c": "1234"}), Selection(b"usr/a".__eq__, 4)
    assert read(blob, selection) == [("./usr/a", "excluded"), ("b", "oversized"), ("c", b"1234")]


def test_an_empty_layer_is_no_skipped_file():
    """Many images have one. Other compressed content is still read, whatever the path options say."""
    assert read(Blob("", gz(bytes(1024)))) == []
    assert [text for _, text in read(Blob("", gz(b"text")), Selection(lambda _path: True, None))] == [b"text"]


@pytest.mark.parametrize("form", [tarfile.GNU_FORMAT, tarfile.PAX_FORMAT])
@pytest.mark.parametrize("name", ["cache/x", "cache/" + "x" * 200], ids=["short", "long"])
def test_a_file_is_excluded_only_if_all_its_names_are(form, name):
    """It is read once, however many hard links it has."""
    links = {"a": f"./{name}", "b": name, "cache/z": "cache/y", "c": "cache/missing"}
    blob = linked_layer({name: "x", "cache/y": "y"}, links, form)
    assert read(blob) == [(name, b"x"), ("cache/y", b"y")]
    assert read(blob, Selection(lambda path: path.startswith(b"cache/"), None)) == [
        (name, "excluded"),
        ("cache/y", "excluded"),
        (name, b"x"),
        ("c", "archive-unsupported"),
    ]
