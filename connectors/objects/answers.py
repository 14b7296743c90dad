"""Base class for stores that read objects as HTTP responses, which may differ from what was requested.

A server may ignore a range, decompress a stored object, or end a response early without an error. So lengths are
checked against the bytes that actually arrive.
"""

from __future__ import annotations

import io
import re
from abc import abstractmethod
from collections.abc import Awaitable, Callable, Generator, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, NamedTuple

from gossip.connectors.objects.entries import Entry
from gossip.connectors.objects.failures import CHANGED, ChangedError, CutShortError
from gossip.connectors.objects.stores import STREAM_BYTES, Store, WholeOnlyError

_RANGE = re.compile(r"bytes (\d+)-(\d+)/(\d+|\*)")


class Answer(NamedTuple):
    """An HTTP response whose body has not been read yet. It belongs to the file system's event loop."""

    headers: Mapping[str, str]
    """Headers by lower-case name."""
    read: Callable[[int], Awaitable[bytes]]
    close: Callable[[], object]

    @property
    def framed(self) -> bool:
        """Whether the end of the body is marked. If not, a connection that closes early looks like the end."""
        return "content-length" in self.headers or "chunked" in self.headers.get("transfer-encoding", "").lower()

    @property
    def part(self) -> tuple[int, int, int] | None:
        """The `Content-Range` as (start, end, total size or -1); None if there is none."""
        found = _RANGE.fullmatch(self.headers.get("content-range", "").strip())
        return None if found is None else (int(found[1]), int(found[2]) + 1, int(found[3].replace("*", "-1")))

    async def up_to(self, most: int) -> bytes:
        """Read the next `most` bytes of the body; fewer only at its end."""
        parts = []
        while most and (part := await self.read(most)):
            parts.append(part)
            most -= len(part)
        return b"".join(parts)

    async def peek(self, most: int) -> tuple[bytes, Answer]:
        """Return the first bytes of the body, and a response from which they can be read again."""
        start = await self.up_to(most)
        kept = io.BytesIO(start)

        async def read(size: int) -> bytes:
            return kept.read(size) or await self.read(size)

        return start, self._replace(read=read)


class AnswerStore(Store):
    """A store that reads objects from the HTTP responses that a subclass requests."""

    @abstractmethod
    async def _answer(self, fs: Any, entry: Entry, span: str | None) -> Answer:
        """Request the listed version of an object; `span` is the value of the `Range` header."""

    def _run(self, work: Callable[..., Awaitable[Any]], *given: Any) -> Any:
        """Run a coroutine function on the file system's event loop, with the file system as its first argument."""
        from fsspec.asyn import sync

        return sync(self.fs.loop, work, self.fs, *given)

    def _short(self, entry: Entry, came: int, wanted: int) -> Exception:
        return CutShortError(f"{came} of {wanted} bytes came")

    def _get(self, entry: Entry, start: int, end: int) -> bytes:
        data: bytes = self._run(self._part, entry, start, end)
        return data

    async def _part(self, fs: Any, entry: Entry, start: int, end: int) -> bytes:
        whole = (start, end) == (0, entry.size)
        answer = await self._answer(fs, entry, None if whole else f"bytes={start}-{end - 1}")
        try:
            if not whole and (answer.part is None or answer.part[:2] != (start, end)):
                raise WholeOnlyError(self.shown(entry.key))
            if answer.part is not None and answer.part[2] not in (-1, entry.size):
                raise ChangedError(f"{self.shown(entry.key)}: {CHANGED}")
            data = await answer.up_to(end - start + 1)
        finally:
            answer.close()
        if whole and (len(data) > end or (len(data) < end and answer.framed)):
            raise WholeOnlyError(self.shown(entry.key))
        return data

    def _body(self, entry: Entry) -> Generator[bytes, None, None]:
        came = 0
        with self._response(entry) as answer:
            while piece := self._run(lambda _fs: answer.up_to(STREAM_BYTES)):
                came += len(piece)
                yield piece
        wanted = answer.part[2] if answer.part else 0 if answer.framed else entry.size
        if came < wanted:
            raise CutShortError(f"{came} of {wanted} bytes came")

    @contextmanager
    def _response(self, entry: Entry) -> Iterator[Answer]:
        answer: Answer = self._run(self._answer, entry, None)
        try:
            yield answer
        finally:
            self.fs.loop.call_soon_threadsafe(answer.close)
