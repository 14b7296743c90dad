"""A folder of Parquet files gets each finding once, in whole files, whatever happens to its writers."""

from __future__ import annotations

import errno
import io
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import fsspec
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from fsspec.implementations.local import LocalFileSystem

from gossip.connectors.report.parquet import parquet_file
from gossip.connectors.report.parquet_folder import ParquetFolder
from gossip.schemas.errors import MisuseError, PermanentError, RetryableError
from gossip.schemas.finding import Finding
from gossip.schemas.summary import Summary
from tests.support import s3
from tests.unit.report.examples import FINDINGS, finding

FIRST, SECOND, THIRD = (f"part-0000000{number}.parquet" for number in (1, 2, 3))


class FileServer(LocalFileSystem):  # type: ignore[misc]
    """Stands for a file system that shows a file while it is written, and has a rename."""

    protocol = "fileserver"

    @classmethod
    def _strip_protocol(cls, path: str) -> Any:
        return super()._strip_protocol(path.removeprefix("fileserver://"))


class Location(NamedTuple):
    """A folder, and a file system of the test through which it is inspected."""

    url: str
    fs: Any
    options: dict[str, Any] | None = None

    def writer(self) -> ParquetFolder:
        """A new writer, as after a restart."""
        return ParquetFolder(self.url, self.options)

    def put(self, name: str, content: bytes) -> None:
        """Add a file."""
        self.writer().check()
        self.fs.pipe_file(f"{self.url}/{name}", content)

    def files(self) -> dict[str, Any]:
        """The content of every file; of a Parquet file, the numbers of its findings."""
        found = {path.rpartition("/")[2]: self.fs.cat_file(path) for path in self.fs.find(self.url)}
        return {name: numbers(data) if name.endswith(".parquet") else data for name, data in found.items()}


def numbers(content: bytes) -> list[int]:
    """The numbers of the findings in a Parquet file, in the order of its rows."""
    return [int(text, 16) for text in pq.ParquetFile(io.BytesIO(content)).read()["finding_id"].to_pylist()]


def failing(number: int) -> Any:
    """A function that raises the error with this number."""

    def fail(*_: object, **__: object) -> None:
        raise OSError(number, os.strerror(number))

    return fail


@pytest.fixture(scope="module")
def s3_port(tmp_path_factory: pytest.TempPathFactory) -> Iterator[int]:
    """The port of an S3 server with an empty bucket."""
    with s3.s3_server(tmp_path_factory.mktemp("s3")) as port:
        s3.fill(port, "bucket", {})
        yield port


@pytest.fixture(params=["local", "memory", "fileserver", pytest.param("s3", marks=pytest.mark.slow)])
def location(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Location]:
    """A folder that does not exist yet, on each kind of file system."""
    if request.param == "s3":
        port = request.getfixturevalue("s3_port")
        options = {"key": s3.KEY, "secret": s3.WORD, "endpoint_url": f"http://127.0.0.1:{port}"}
        yield Location(f"s3://bucket/{tmp_path.name}", s3.client(port), options)
    elif request.param == "memory":
        fs = fsspec.filesystem("memory")
        fs.mkdir(f"/{tmp_path.name}")
        yield Location(f"memory://{tmp_path.name}/found", fs)
        fs.rm(f"/{tmp_path.name}", recursive=True)
    else:
        fsspec.register_implementation("fileserver", FileServer)
        yield Location(f"{'fileserver://' * (request.param != 'local')}{tmp_path}/new/found", FileServer())


def test_each_finding_is_written_once(location: Location) -> None:
    """Repeats are skipped within a call, between calls and after a restart; another path or target is not a repeat."""
    writer = location.writer()
    writer.check()
    writer.append([])
    assert location.files() == {}
    writer.append([finding(2), finding(1), finding(2)])
    writer.append([finding(1)])
    writer.append([finding(1), finding(3)])
    location.writer().append([finding(3), finding(4), finding(2), finding(1, path="copy"), finding(1, target="z")])
    assert location.files() == {FIRST: [1, 2], SECOND: [3], THIRD: [1, 4, 1]}


def test_two_writers_neither_overwrite_nor_repeat_each_other(location: Location) -> None:
    """A writer whose number is taken reads the new file and takes the next number."""
    one, other = location.writer(), location.writer()
    one.append([finding(1)])
    other.append([finding(2)])
    one.append([finding(2), finding(3)])
    other.append([finding(3)])
    assert location.files() == {FIRST: [1], SECOND: [2], THIRD: [3]}


def test_only_temporary_files_are_removed_and_numbers_continue(location: Location) -> None:
    """Every part file counts as written, and files of other names are neither read nor removed."""
    location.put(".gossip-0123456789abcdef.tmp", b"PAR1")
    location.put(".notes.tmp", b"mine")
    for name, number in {"part-00000041.parquet": 1, "part-merged.parquet": 2, "other.parquet": 3}.items():
        location.put(name, parquet_file([finding(number)], Summary()))
    before = location.files()
    location.writer().append([finding(1), finding(2), finding(3)])
    del before[".gossip-0123456789abcdef.tmp"]
    assert location.files() == before | {"part-00000042.parquet": [3]}


def test_a_file_is_not_a_folder(location: Location) -> None:
    """The check refuses a path that is a file."""
    location.put("file", b"mine")
    with pytest.raises(MisuseError) as caught:
        ParquetFolder(f"{location.url}/file", location.options).check()
    assert str(caught.value) == f"{location.url}/file: is a file; name a folder for the Parquet files"


def test_rows_are_those_of_the_parquet_format_and_are_recognised_in_their_stored_form(tmp_path: Path) -> None:
    """Names that are stored escaped or without credentials are not written again, and no secret is stored."""
    findings = [*FINDINGS, finding(7, target="https://ada:word@example.org/\udcff.git", secret="the secret")]
    for _ in range(2):
        ParquetFolder(str(tmp_path)).append(findings)
    assert os.listdir(tmp_path) == [FIRST]
    table = pq.read_table(tmp_path)
    assert table == pq.read_table(io.BytesIO(parquet_file(sorted(findings, key=Finding.sort_key), Summary())))
    assert table.num_rows == len(findings)
    assert not any(text in str(table.to_pylist()) for text in ("the secret", "ada:word"))


@pytest.mark.parametrize("url", ["a b", "~/a b/", "file://{}/a%20b"])
def test_local_names(url: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Relative paths, the home folder and file URLs work, and the constructor creates nothing."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path))
    writer = ParquetFolder(url.format(tmp_path))
    assert not (tmp_path / "a b").exists()
    writer.append([finding(1)])
    assert os.listdir(tmp_path / "a b") == [FIRST]


@pytest.mark.parametrize(
    ("url", "message"),
    [
        ("", "'': not the name of a folder"),
        ("nothing://found", "nothing://found: nothing here reads nothing://"),
        ("file://host/found", "file://host/found: not a local folder"),
        ("https://ada:word@127.0.0.1/found", "https://127.0.0.1/found: cannot be written"),
        ("zip://found::memory://a.zip", "zip://found::memory://a.zip: cannot be written"),
        ("/dev/null/found", "/dev/null/found: cannot be written: Not a directory"),
    ],
)
def test_wrong_names(url: str, message: str) -> None:
    """The check says what is wrong, without credentials."""
    with pytest.raises(MisuseError) as caught:
        ParquetFolder(url).check()
    assert str(caught.value).partition(";")[0] == message


def test_a_missing_package_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    """The message names the extra to install."""

    def missing(_: str) -> None:
        raise ImportError

    monkeypatch.setattr("fsspec.get_filesystem_class", missing)
    with pytest.raises(MisuseError, match=r"needs the package s3fs, .* uv tool install .*[\[,]s3[],]"):
        ParquetFolder("s3://bucket/found").check()


@pytest.mark.parametrize("damage", ["empty", "truncated", "overwritten", "other columns"])
def test_a_damaged_file_is_named(damage: str, tmp_path: Path) -> None:
    """Nothing is appended while the rows of a file are unknown."""
    whole = parquet_file(FINDINGS[:1], Summary())
    damaged = {"empty": b"", "truncated": whole[:-9], "overwritten": whole[:4] + bytes(2000) + whole[2004:]}
    if damage in damaged:
        (tmp_path / FIRST).write_bytes(damaged[damage])
    else:
        pq.write_table(pa.table({"path": ["a"]}), tmp_path / FIRST)
    writer = ParquetFolder(str(tmp_path))
    for _ in range(2):
        with pytest.raises(PermanentError) as caught:
            writer.append([finding(2)])
    assert (
        str(caught.value)
        == f"{tmp_path / FIRST}: damaged, or not a Parquet file of findings; move it out of the folder"
    )
    assert os.listdir(tmp_path) == [FIRST]


def test_a_full_disk_is_reported_and_the_call_can_be_repeated(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A failed write leaves no file, and its findings do not count as written."""
    writer = ParquetFolder(str(tmp_path))
    with monkeypatch.context() as patch:
        patch.setattr(os, "fsync", failing(errno.ENOSPC))
        with pytest.raises(MisuseError, match="cannot be written: No space left on device"):
            writer.check()
        with pytest.raises(RetryableError) as caught:
            writer.append([finding(1)])
    assert str(caught.value) == f"{tmp_path / FIRST}: cannot be written: No space left on device"
    assert os.listdir(tmp_path) == []
    writer.append([finding(1)])
    assert Location(str(tmp_path), FileServer()).files() == {FIRST: [1]}


def test_readers_see_only_whole_files_while_one_is_written(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The content is synced while it is hidden, and the folder after the file has its name."""
    writer = ParquetFolder(str(tmp_path))
    writer.append([finding(1)])
    seen = []
    monkeypatch.setattr(
        os, "fsync", lambda _: seen.append((len([*tmp_path.glob("*.parquet")]), len(pq.read_table(tmp_path))))
    )
    writer.append([finding(2)])
    assert seen == [(1, 1), (2, 2)]


def test_without_hard_links_no_file_is_replaced(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """File systems such as FAT get a rename under a lock."""
    monkeypatch.setattr(os, "link", failing(errno.EPERM))
    location = Location(str(tmp_path), FileServer())
    one, other = location.writer(), location.writer()
    for number, writer in enumerate((one, other, one), 1):
        writer.append([finding(number)])
    assert location.files() == {".gossip.lock": b"", FIRST: [1], SECOND: [2], THIRD: [3]}


def test_a_folder_from_before_the_role(tmp_path: Path) -> None:
    """Its rows are not written again, and old and new files can be read together."""
    import duckdb

    old, new = finding(1), finding(2, role="test")
    ParquetFolder(str(tmp_path)).append([old])
    (file,) = tmp_path.iterdir()
    pq.write_table(pq.read_table(file).drop_columns(["role"]), file)
    ParquetFolder(str(tmp_path)).append([old, new])
    files = str(tmp_path / "*.parquet")
    with duckdb.connect() as connection:
        assert len(connection.read_parquet(files).fetchall()) == 2
        assert connection.read_parquet(files, union_by_name=True).select("role").fetchall() == [(None,), ("test",)]
