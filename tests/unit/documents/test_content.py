"""Every file goes through one recognition, and what is not read is a loss or is named."""

import base64
import json
import plistlib
import sqlite3
from contextlib import closing
from random import Random

import pytest

from gossip import Scanner
from gossip.engine.decode import content
from gossip.engine.detect import readings
from gossip.engine.detect.match import Match
from gossip.schemas.summary import MEDIA, SKIPPED_NAMED_MAX, Summary, Totals
from tests.support import carriers, cli, documents
from tests.support.archives import gz, tar, zipped
from tests.support.documents import TOKEN

T = TOKEN.encode()
RULES = "[[rules]]\nid = 'token'\ndescription = 'A token.'\nregex = '''\\bghp_[A-Za-z0-9]{36}\\b'''\n"
SCRIPT = b"#!/bin/sh\nexec java -jar $0\n" + b"# a long launch script\n" * 500
NOISE = bytes(range(256)) * 4


@pytest.fixture(scope="module")
def rules(tmp_path_factory):
    """A file with one rule."""
    path = tmp_path_factory.mktemp("rules") / "rules.toml"
    path.write_text(RULES)
    return path


@pytest.fixture(scope="module")
def scan(rules):
    """A function that returns the places of findings, and the losses, of a document."""
    scanner = Scanner(rules=rules)

    def places(data, name=""):
        scanned = scanner.scan_bytes(data, name)
        found = [(one.container_path, one.decode_path, one.location) for one in scanned.findings]
        return found, [(loss.kind, loss.where) for loss in scanned.losses]

    return places


def har(*bodies):
    """A recording with one response for each body."""
    contents = ({"text": base64.b64encode(body).decode(), "encoding": "base64"} for body in bodies)
    return json.dumps({"log": {"entries": [{"response": {"content": one}} for one in contents]}}).encode()


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-32"])
def test_the_encoding_is_decided_before_the_format(rules, encoding):
    """The token is split over two lines of the notebook, so only its extractor can find it."""
    notebook = json.dumps(
        {"cells": [{"cell_type": "code", "source": [f"é = '{TOKEN[:9]}", f"{TOKEN[9:]}'"]}]}, indent=1
    )
    data = notebook.encode(encoding)
    (found,) = Scanner(rules=rules, show_secrets=True).scan_bytes(data, "a.ipynb").findings
    assert (found.secret, found.decode_path, found.location) == (TOKEN, (f"{encoding[:6]}le", "ipynb"), "cell 1")
    assert (found.line, data[found.start : found.end].decode(f"{encoding[:6]}le")[:2]) == (6, '"\\')


def test_xml_in_utf16_is_not_damaged(scan):
    """Its declaration names the encoding in which it is stored, and not that of the converted text."""
    text = plistlib.dumps({"key": TOKEN}).decode().replace("UTF-8", "UTF-16")
    assert scan(text.encode("utf-16")) == ([((), ("utf-16le",), "")], [])


@pytest.mark.parametrize(
    ("body", "container", "steps"),
    [
        (T, (), ("base64",)),
        (gz(T, "a.txt"), ("body", "a.txt"), ()),
        (zipped([("a/b.txt", T)]), ("body", "a/b.txt"), ()),
        (TOKEN.encode("utf-16"), ("body",), ("utf-16le",)),
        (documents.pyc(), ("body",), ("pyc",)),
    ],
    ids=["text", "gzip", "zip", "utf-16", "pyc"],
)
def test_an_embedded_file_is_recognised_and_reported_once(scan, body, container, steps):
    """Decoding the raw text of the recording may find the same token."""
    assert scan(har(b"nothing", body)) == ([(container, steps, "entry 2 response body")], [])


def test_documents_nested_too_deeply_are_a_loss(scan):
    """Each level is compressed, so that the raw text shows nothing."""
    data = T
    for _ in range(9):
        data = har(zipped([("a", data)]))
    assert scan(data, "a.har") == ([], [("document-too-deep", "a.har" + "!body!a" * 8 + "!body")])


@pytest.mark.parametrize("carrier", [har, lambda data: carriers.mail_with({"body": data})], ids=["har", "mail"])
def test_an_embedded_file_is_not_also_decoded_from_the_raw_text(scan, carrier):
    """There it would be a second loss if it is damaged, or exceed the budgets of decoding if it is large."""
    cut = gz(Random(1).randbytes(40_000).hex().encode())[:-99]
    assert scan(carrier(cut), "a") == ([], [("archive-damaged", "a!body!body")])


def test_embedded_files_share_one_limit(scan, monkeypatch):
    """Each of them is within the limits of an archive."""
    monkeypatch.setattr(content, "EMBEDDED_BYTES_FLOOR", 250_000)
    monkeypatch.setattr(content, "EMBEDDED_RATIO_MAX", 1)
    body = zipped([("a", T + b" " * 100_000)])
    found, losses = scan(har(*[body] * 5), "a.har")
    assert sorted(container for container, _, _ in found if container) == [
        ("body", "a"),
        ("body~2", "a"),
        ("body~3", "a"),
    ]
    assert losses == [("document-truncated", "a.har!body~3"), ("document-truncated", "a.har")]


@pytest.mark.parametrize("program", [SCRIPT, b"MZ" + NOISE], ids=["script", "program"])
def test_a_zip_behind_a_program_is_read_under_any_name(scan, program):
    """Also in a stream and in an archive, where the end of the file is not known at first."""
    data = program + zipped([("a.txt", T)])
    assert scan(data) == ([(("a.txt",), (), "")], [])
    assert scan(tar([("run", data)])) == ([(("run", "a.txt"), (), "")], [])


def test_a_zip_behind_a_program_that_is_too_large_to_hold_is_a_loss(scan, monkeypatch):
    """A program without a zip is none."""
    monkeypatch.setattr(content, "INPUT_BYTES_MAX", 100)
    assert scan(SCRIPT + zipped([("a.txt", T)]), "run") == ([], [("archive-too-large", "run")])
    assert scan(SCRIPT, "run") == ([], [])


def test_a_location_shows_no_secret(scan):
    """Here the name of a key is the token."""
    found, _ = scan(plistlib.dumps({TOKEN: b"\0\1\2 " + T}, fmt=plistlib.FMT_BINARY))
    assert found == [((), ("plist",), "ghp_...(40)")]


def test_wide_strings_of_binaries(rules):
    """They are read with `scan_binary`, beside the 8-bit ones."""
    data = NOISE + T + NOISE + TOKEN.encode("utf-16-le") + NOISE
    scanned = Scanner(rules=rules, scan_binary=True).scan_bytes(data, "a.dll")
    assert [(one.start, one.end, one.decode_path) for one in scanned.findings] == [
        (1024, 1064, ()),
        (2088, 2168, ("utf-16le",)),
    ]


def test_what_is_left_out_is_described():
    """Members of archives too."""
    data = zipped([("a.png", b"\x89PNG" + NOISE), ("b", b"PAR1" + NOISE), ("c", NOISE)])
    assert list(content.contents("", [data], content.Policy(), lambda: 0.0)) == [
        content.Left("binary", ("a.png",), MEDIA),
        content.Left("binary", ("b",), "Parquet file"),
        content.Left("binary", ("c",), ""),
    ]


def test_the_names_in_a_summary_are_bounded_and_do_not_depend_on_the_order():
    """Media come last, so that a thousand icons do not hide a database."""
    files = [(f"a{number:04}.png", MEDIA) for number in range(3 * SKIPPED_NAMED_MAX)] + [("z.db", "")]
    records = []
    for order in (files, files[::-1]):
        summary = Summary()
        for file in order:
            unit = Totals()
            unit.name_skipped("binary", *file)
            summary.add(unit)
        records.append([(one["where"], one["detail"]) for one in summary.to_record()["skipped_named"]])
    assert records == [[files[-1], *files[: SKIPPED_NAMED_MAX - 1]]] * 2


def test_one_token_in_many_places_is_compared_in_linear_time(monkeypatch):
    """A recording holds the same token in every request, both in its raw and in its extracted text."""
    raw = [Match(0, at, at + 40, at, at + 40, T, 1, 1, 1, 1) for at in range(0, 100_000, 100)]
    calls = []
    worse = readings._worse
    monkeypatch.setattr(readings, "_worse", lambda *arguments: calls.append(1) or worse(*arguments))
    assert readings.without_repeats([*raw, *(one._replace(decode_path=("har",)) for one in raw)], frozenset()) == raw
    assert len(calls) == len(raw) + 1


def test_a_folder_names_each_file_that_it_leaves_out_once(rules, tmp_path):
    """A file of git-crypt is named by its note, and an archive that cannot be read by its loss."""
    (tmp_path / "link").symlink_to("nowhere")
    (tmp_path / "a.bin").write_bytes(NOISE)
    (tmp_path / "locked").write_bytes(b"\0GITCRYPT\0" + NOISE)
    (tmp_path / "a.rar").write_bytes(b"Rar!\x1a\x07\0" + NOISE)
    (tmp_path / "backup.pack").write_bytes(b"PACK\0\0\0\2" + NOISE[:24] + b"\x78\x9c" + NOISE)
    summary = cli.scan(str(tmp_path), "--rules", str(rules)).summary
    assert sorted((one["reason"], one["where"]) for one in summary["skipped_named"]) == [
        ("binary", "a.bin"),
        ("binary", "backup.pack"),
        ("encrypted", "locked"),
        ("symlink", "link"),
    ]
    assert (summary["skipped"], summary["losses"]) == ({"binary": 2, "symlink": 1}, {"archive-unsupported": 1})


def test_a_log_without_its_schema_is_named(rules, tmp_path):
    """A row that is added to an existing table leaves the page of the schema unchanged."""
    with closing(sqlite3.connect(tmp_path / "a.db", isolation_level=None)) as database:
        database.executescript("CREATE TABLE users (name, password); PRAGMA journal_mode = WAL")
        database.execute("INSERT INTO users VALUES ('ada', ?)", (TOKEN,))
        ran = cli.scan("a.db-wal", "--rules", str(rules), cwd=tmp_path)
    named = [(one["reason"], one["where"]) for one in ran.summary["skipped_named"]]
    assert (len(ran.findings), named, ran.summary["losses"]) == (1, [("unnamed-columns", "a.db-wal")], {})
