"""A pyarrow file system over obstore, for the files of one table in an object store.

pyarrow's own cloud file systems take other settings than the Delta library, and cannot take some of its credentials.
This one has a price: Arrow's threads call Python, and one that does so while the interpreter shuts down aborts or hangs
the process (https://github.com/apache/arrow/issues/34314). `_end_reads` prevents that.
"""

from __future__ import annotations

import atexit
import os
import tempfile
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any, TypeVar
from weakref import WeakValueDictionary

import pyarrow as pa
import pyarrow.dataset as ds
from obstore.exceptions import BaseError
from pyarrow.fs import FileInfo, FileSystemHandler, FileType, PyFileSystem

from gossip.connectors.lake.blocks import BlockCache
from gossip.connectors.lake.options import StoreClient, as_builtin

_WHOLE_FILE_BYTES = 1 << 20
"""A file up to this size is fetched in one request, instead of its footer first and its columns then."""
_IDLE_SECONDS = 1.0
"""At exit, a scan that still exists but has made no request for this long is taken to be paused."""
_T = TypeVar("_T")

_exiting = threading.Event()
_requests: set[int] = set()
"""The threads that are waiting for the store."""
_lent: WeakValueDictionary[int, Any] = WeakValueDictionary()
"""The Python objects that Arrow holds. It takes the GIL to release them, too."""


def remote_filesystem(client: StoreClient, table: str, sizes: Mapping[str, int], blocks: BlockCache | None) -> Any:
    """Return a file system whose paths are relative to a table's folder. `sizes`: known sizes of files, by path."""
    return PyFileSystem(_lend(_Handler(client, table, sizes, blocks)))


class RemoteDataset(ds.FileSystemDataset):
    """A dataset on that file system that DuckDB can scan.

    DuckDB calls `Scanner.to_reader`, which holds the GIL while it starts the scan. If a read fails just then, that
    deadlocks with Arrow's threads, which need the GIL. `to_batches` releases it, so the reader wraps that.
    """

    def scanner(self, *arguments: Any, **options: Any) -> Any:
        """Return the scanner, with a `to_reader` that cannot deadlock."""
        return _Scanner(super().scanner(*arguments, **options))


class _Scanner:
    def __init__(self, scanner: Any) -> None:
        self._scanner = scanner

    def __getattr__(self, name: str) -> Any:
        return getattr(self._scanner, name)

    def to_reader(self) -> Any:
        return pa.RecordBatchReader.from_batches(self._scanner.projected_schema, self._scanner.to_batches())


def _lend(value: _T) -> _T:
    _lent[id(value)] = value
    return value


@atexit.register
def _end_reads() -> None:
    """Fail all further reads, and wait until Arrow has stopped reading ahead for scans that were abandoned."""
    _exiting.set()
    deadline = time.monotonic() + _IDLE_SECONDS
    while _lent and time.monotonic() < deadline:
        time.sleep(0.005)
        if _requests:
            deadline = time.monotonic() + _IDLE_SECONDS


class _Handler:
    """The methods of `FileSystemHandler` that a lake needs. They raise OSError."""

    def __init__(self, client: StoreClient, table: str, sizes: Mapping[str, int], blocks: BlockCache | None) -> None:
        self._blocks = blocks
        self._client = client
        self._table = table
        self._sizes = sizes

    def get_type_name(self) -> str:
        return "obstore"

    def normalize_path(self, path: str) -> str:
        return path

    def get_file_info(self, paths: list[str]) -> list[Any]:
        return list(map(self._info, paths))

    def open_input_file(self, path: str) -> Any:
        size = self._sizes.get(path, 0)
        if size > _WHOLE_FILE_BYTES:
            return pa.PythonFile(_lend(_Download(self, path, size)), "r")
        if size and self._blocks:
            return pa.BufferReader(self.read(path, 0, size))
        with self.request(path) as (client, key):
            return pa.BufferReader(_lend(memoryview(client.get(key).bytes())))

    def read(self, path: str, start: int, end: int) -> memoryview:
        """Return a range of a file whose size is known."""

        def fetch(first: int, last: int) -> memoryview:
            with self.request(path) as (client, key):
                return memoryview(client.get_range(key, start=first, end=min(last, self._sizes[path])))

        name = f"{self._table}/{path}"
        return _lend(self._blocks.read(name, start, end, fetch) if self._blocks else fetch(start, end))

    def open_output_stream(self, path: str, _metadata: object) -> Any:
        return pa.PythonFile(_Upload(self, path), "w")

    def delete_file(self, path: str) -> None:
        with self.request(path) as (client, key):
            client.delete(key)

    @contextmanager
    def request(self, path: str) -> Iterator[tuple[Any, str]]:
        """Yield the client and the key of a file, and convert obstore's errors to OSError, which Arrow passes on."""
        _requests.add(threading.get_ident())
        try:
            if _exiting.is_set():
                raise OSError("the process is exiting")
            with self._client.use("read it") as client:
                yield client, f"{self._table}/{path}"
        except FileNotFoundError as err:
            raise FileNotFoundError(f"No such file: {self._table}/{path}") from err
        except (BaseError, OSError, ValueError) as err:
            # Not chained: Arrow hands DuckDB the whole traceback as text.
            raise OSError(str(as_builtin(err))) from None
        finally:
            _requests.discard(threading.get_ident())

    def _info(self, path: str) -> Any:
        try:
            with self.request(path) as (client, key):
                return FileInfo(path, FileType.File, size=client.head(key)["size"])
        except FileNotFoundError:
            return FileInfo(path, FileType.NotFound)


FileSystemHandler.register(_Handler)  # not a subclass, which would need stubs for all of its other methods


class _Download:
    """A large file, which is read in ranges."""

    closed = False

    def __init__(self, handler: _Handler, path: str, size: int) -> None:
        self._handler, self._path, self._size = handler, path, size
        self._position = 0

    def tell(self) -> int:
        return self._position

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        self._position = offset + (0, self._position, self._size)[whence]
        return self._position

    def read(self, size: int = -1) -> Any:
        start = self._position
        self._position = self._size if size < 0 else min(start + size, self._size)
        if self._position <= start:
            return b""
        return self._handler.read(self._path, start, self._position)

    def close(self) -> None:
        self.closed = True


class _Upload:
    """A new file, which is collected in a temporary one and uploaded when it is closed."""

    def __init__(self, handler: _Handler, path: str) -> None:
        self._handler, self._path = handler, path
        self._file = tempfile.TemporaryFile()  # noqa: SIM115 - closed by `close`
        self.write = self._file.write

    @property
    def closed(self) -> bool:
        return self._file.closed

    def close(self) -> None:
        with self._file, self._handler.request(self._path) as (client, key):
            self._file.seek(0)
            client.put(key, self._file, max_concurrency=4)
