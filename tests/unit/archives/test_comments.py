"""The comments of zip and gzip files are one more member, and ordinary archives get none."""

from __future__ import annotations

import io
import zipfile

import pytest

from gossip.engine.decode.archives import ArchiveLimits
from tests.support.archives import expanded, gz, tar

CONTENT = [(("a",), b"text")]


def commented(archive: bytes, member: bytes = b"") -> bytes:
    """Return a zip of one file, with these comments."""
    stream, info = io.BytesIO(), zipfile.ZipInfo("a")
    info.comment = member
    with zipfile.ZipFile(stream, "w") as written:
        written.writestr(info, b"text")
        written.comment = archive
    return stream.getvalue()


def with_comment(packed: bytes, comment: bytes) -> bytes:
    """Return a gzip file that has no name with a comment in its header."""
    return packed[:3] + b"\x10" + packed[4:10] + comment + b"\0" + packed[10:]


@pytest.mark.parametrize("held", [1, 1 << 20])
@pytest.mark.parametrize(
    ("archive", "member", "text"),
    [
        (b"one", b"", b"one\n"),
        (b"", b"two", b"two\n"),
        (b"x" * 65535, b"two", b"two\n" + b"x" * 65535 + b"\n"),
        (b"", b"", b""),
        (b"\0\0 ", b"", b""),
        (b"3f2a1bc9" * 5, b"", b""),
    ],
    ids=["archive", "member", "longest", "none", "blank", "commit id"],
)
def test_comments_of_a_zip(archive: bytes, member: bytes, text: bytes, held: int) -> None:
    """A zip that is too large to hold is read without its directory, and gives the same."""
    found = expanded(commented(archive, member), limits=ArchiveLimits(held_bytes_max=held), forward=True, piece=7)
    assert found == (CONTENT + [(("<comment>",), text)] * bool(text), [])


def test_text_that_is_appended_to_a_zip() -> None:
    """The length of the comment does not cover it."""
    assert expanded(commented(b"", b"") + b"more") == ([*CONTENT, (("<comment>",), b"more\n")], [])


def test_comments_of_a_gzip_file() -> None:
    """Each of its members may have one, and so may a compressed tar."""
    data = with_comment(gz(b"te"), b"one") + with_comment(gz(b"xt"), b"two")
    assert expanded(data, "a.gz") == ([*CONTENT, (("<comment>",), b"one\ntwo\n")], [])
    data = with_comment(gz(tar([("a", b"text")])), b"one")
    assert expanded(data, "b.tgz") == ([*CONTENT, (("<comment>",), b"one\n")], [])


@pytest.mark.parametrize(("name", "scanned"), [("app-2026-03-02.log", False), ("pin=12", True), ("Zq7k" * 4, True)])
def test_the_name_in_a_gzip_header(name: str, scanned: bool) -> None:
    """It is scanned only if it may hold a secret."""
    comment = [(("<comment>",), name.encode() + b"\n")] * scanned
    assert expanded(gz(b"text", name)) == ([((name,), b"text"), *comment], [])
