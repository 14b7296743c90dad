"""Compressed files, archives and documents in base64 and hex."""

from __future__ import annotations

import bz2
import io
import lzma
import random
import zipfile
import zlib
from base64 import b64encode, encodebytes
from collections.abc import Callable
from urllib.parse import quote

import pytest

from gossip.engine.decode.transforms.compressed import inflate
from gossip.engine.detect.detector import Detector
from gossip.engine.rules.compiler import compile_rules
from gossip.engine.rules.model import GENERIC_TAG, Component, Rule, RuleSet
from tests.support.archives import gz
from tests.unit.engine.detecting import TOKEN, token_rule

RULES = RuleSet(
    (
        token_rule(),
        Rule("password", regex=r"password=(\w+)", tags=(GENERIC_TAG,)),
        Rule("key", regex="(key_[0-9]{4})", components=(Component("account"),)),
        Rule("account", regex="(account_[0-9]{4})", skip_report=True),
    ),
    (),
)
FILLER = random.Random(1).randbytes(150_000).hex(" ", 32).encode()
"""Text that is still 150 kB long when it is compressed."""


@pytest.fixture(scope="module")
def detector() -> Detector:
    """A detector with short segments."""
    return Detector(RULES, compile_rules(RULES), segment_bytes=200_000)


def scanned(detector: Detector, data: bytes) -> tuple[list[tuple[bytes, tuple[str, ...]]], dict[str, int]]:
    """Return the secrets with their decode paths, and the losses. Streaming must give the same as reading it whole."""
    whole = detector.confirm(data, detector.search(data))
    assert detector.scan(data[at : at + 10_000] for at in range(0, len(data), 10_000)) == whole
    return sorted((match.secret, match.decode_path) for match in whole.matches), dict(whole.dropped)


def zipped(*members: bytes, method: int = zipfile.ZIP_DEFLATED) -> bytes:
    """Return a zip archive of these files."""
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as archive:
        for number, member in enumerate(members):
            archive.writestr(zipfile.ZipInfo(f"{number}.txt"), member, method)
    return out.getvalue()


def test_a_token_hides_only_the_password_at_its_own_place(detector: Detector) -> None:
    """A repeated secret is reported once, because its occurrences would have the same id."""
    text = b"password=first password=%s password=first1 %s" % (TOKEN, TOKEN)
    path = ("base64", "gzip")
    expected = [(b"first", path), (b"first1", path), (TOKEN, path)]
    assert scanned(detector, b"data: " + b64encode(gz(text))) == (expected, {})


@pytest.mark.parametrize("method", [zipfile.ZIP_DEFLATED, zipfile.ZIP_STORED])
def test_the_members_of_an_archive_do_not_hide_each_other(detector: Detector, method: int) -> None:
    """Both secrets have the same offset, each in its member."""
    data = b"data:application/zip;base64," + b64encode(
        zipped(b"password=first ", b"remote = %s " % TOKEN, method=method)
    )
    found, dropped = scanned(detector, data)
    assert ([secret for secret, _ in found], dropped) == ([b"first", TOKEN], {})


def test_a_part_is_joined_with_its_neighbour_in_compressed_text(detector: Detector) -> None:
    """The other account has the same place in the document."""
    text = b"account_0002 key_0001 " + b"." * 50 + b"account_0001 key_0002 password=first"
    matches = detector.scan([b64encode(gz(text))]).matches
    assert [(match.secret, *(part.secret for part in match.parts)) for match in matches] == [
        (b"first",),
        (b"key_0001", b"account_0002"),
        (b"key_0002", b"account_0001"),
    ]


@pytest.mark.parametrize(
    ("encode", "path"),
    [
        (lambda text: b64encode(gz(text)), ("base64", "gzip")),
        (lambda text: encodebytes(gz(text)), ("base64", "gzip")),
        (lambda text: encodebytes(gz(text)).replace(b"\n", b"\\n"), ("base64", "gzip")),
        (lambda text: b64encode(gz(text)).replace(b"/", b"\\/"), ("base64", "gzip")),
        (lambda text: quote(b64encode(gz(text)), safe="").encode(), ("base64", "gzip")),
        (lambda text: b64encode(b64encode(gz(text))), ("base64", "base64", "gzip")),
        (lambda text: b64encode(b'{"a": "%s"}' % b64encode(gz(text))), ("base64", "base64", "gzip")),
        (lambda text: b64encode(gz(text[:9]) + gz(text[9:])), ("base64", "gzip")),
        (lambda text: b"\\x" + gz(text).hex().encode(), ("hex", "gzip")),
        (lambda text: b64encode(zlib.compress(text)), ("base64", "zlib")),
        (lambda text: b64encode(zipped(b"first", text)), ("base64", "zip")),
        (lambda text: b64encode(lzma.compress(text, preset=0)), ("base64", "xz")),
        (lambda text: b64encode(bz2.compress(text)), ("base64", "bzip2")),
    ],
    ids=[
        "gzip",
        "lines",
        "escaped lines",
        "slashes",
        "URL",
        "Helm",
        "in JSON",
        "two members",
        "hex",
        "zlib",
        "zip",
        "xz",
        "bzip2",
    ],
)
def test_a_long_span_is_read_to_its_end(
    detector: Detector, encode: Callable[[bytes], bytes], path: tuple[str, ...]
) -> None:
    """The span is longer than the reach of decoding, and crosses the end of a segment."""
    data = b"filler.\n" * 10_000 + b'data: "' + encode(FILLER + b" " + TOKEN) + b'"\n'
    assert scanned(detector, data) == ([(TOKEN, path)], {})


@pytest.mark.parametrize(("compress", "kind"), [(lzma.compress, "xz"), (bz2.compress, "bzip2")])
def test_packed_files_in_hex(detector: Detector, compress, kind) -> None:
    """Databases dump them in either case."""
    digits = compress(b"filler " * 99 + b"tok_ = %s " % TOKEN).hex()
    for text in (digits, digits.upper()):
        assert scanned(detector, b"VALUES (0x%s);" % text.encode()) == ([(TOKEN, ("hex", kind))], {})


def test_each_line_may_hold_a_compressed_record(detector: Detector) -> None:
    """Without padding, such lines look like one wrapped block."""
    tokens = [b"tok_0000000%d" % number for number in range(4)]
    data = b"\n".join(b64encode(gz(token)).rstrip(b"=") for token in tokens)
    assert scanned(detector, data) == ([(token, ("base64", "gzip")) for token in tokens], {})


def test_what_cannot_be_unpacked_is_a_loss(detector: Detector) -> None:
    """A short fragment, as a manual shows one, is not."""
    packed = gz(TOKEN + b" " + FILLER)
    found = [(TOKEN, ("base64", "gzip"))]
    assert scanned(detector, b64encode(packed[:100_000])) == (found, {"encoded-file": 1})
    assert scanned(detector, b64encode(packed[:300])) == (found, {})
    assert scanned(detector, b64encode(b"Rar!\x1a\x07\1\0" + packed[:300])) == ([], {"encoded-file": 1})
    assert scanned(detector, b64encode(zipped(b"." * 5_000_000))) == ([], {"inflated-bytes": 1})


def test_a_wrong_checksum_keeps_the_output() -> None:
    """The library discards the output of the call that finds the damage."""
    packed = gz(FILLER)
    assert inflate(packed[:-8] + bytes(8), len(FILLER)) == (FILLER, False, False)
