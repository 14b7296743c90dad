"""An HTTP server for POST requests from an open network, with limits on connections, memory and time.

The servers of the standard library give each client a thread for as long as it keeps sending, and cannot read chunked
bodies. Here one thread reads from all clients, and each connection carries one request.
"""

from __future__ import annotations

import asyncio
import re
import socket
import time
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from http import HTTPStatus
from typing import NamedTuple, Protocol

from gossip.flows.process.http import REQUEST_SECONDS

CONNECTIONS_MAX = 256
CROWDED_SECONDS = 1.0
"""The time that a client has for its request while all connections are in use."""
HEAD_BYTES_MAX = 32 << 10
HELD_BYTES_MAX, SMALL_BYTES = 64 << 20, 256 << 10
"""Once all bodies together have the first size, only those up to the second size are still read."""
_THREADS, _PIECE_BYTES = 16, 64 << 10
_STEP_SECONDS, _LINGER_SECONDS = 0.2, 1.0
_REQUEST = re.compile(r"(\S+) \S+ HTTP/1\.[01]")
_LENGTH = re.compile("[0-9]{1,30}")
_CHUNK = re.compile(rb"([0-9a-fA-F]{1,16})[ \t]*(?:;.*)?\r\n")
_HEADERS = {401: 'WWW-Authenticate: Basic realm="gossip"\r\n', 405: "Allow: POST\r\n"}


class Answer(NamedTuple):
    """A status code and a line of text."""

    status: int
    text: str


class Application(Protocol):
    """Decides on the answers. The names of headers are in lower case, and their values are decoded as Latin-1."""

    def screen(self, headers: Mapping[str, str]) -> Answer | None:
        """Return an answer if the body need not be read. It must not block."""

    def answer(self, headers: Mapping[str, str], body: bytes) -> Answer:
        """Answer a whole request. It is called on any thread."""

    def refused(self, answer: Answer) -> None:
        """Take note of a POST request that was answered with an error."""


class _Answered(Exception):
    """Ends the reading of a request. Its arguments are those of `Answer`."""


class _Request:
    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader, self.writer = reader, writer
        self.method, self.headers, self.body = "", dict[str, str](), bytearray()

    async def read_head(self) -> None:
        first, *lines = (await self.reader.readuntil(b"\r\n\r\n"))[:-4].decode("latin-1").split("\r\n")
        if not (found := _REQUEST.fullmatch(first)):
            raise _Answered(400, "this is not an HTTP/1 request")
        self.method = found[1]
        if self.method != "POST":
            raise _Answered(405, "only POST is allowed")
        for key, _, text in (line.partition(":") for line in lines):
            name, value = key.lower(), text.strip(" \t")
            self.headers[name] = f"{self.headers[name]}, {value}" if name in self.headers else value

    def length(self) -> int | None:
        """The declared size of the body, or None if it is chunked."""
        length, coding = self.headers.get("content-length"), self.headers.get("transfer-encoding")
        if length is None and coding is None:
            raise _Answered(411, "the request has no Content-Length")
        if length is None and str(coding).lower() == "chunked":
            return None
        if coding is None and length and _LENGTH.fullmatch(length):
            return int(length)
        raise _Answered(400, "Content-Length or Transfer-Encoding is invalid")

    async def chunk_size(self) -> int:
        await asyncio.sleep(0)  # many tiny chunks in the buffer must not keep other clients waiting
        ended = not self.body or await self.reader.readexactly(2) == b"\r\n"
        if ended and (found := _CHUNK.fullmatch(await self.reader.readuntil(b"\r\n"))):
            return int(found[1], 16)
        raise _Answered(400, "a chunk of the body is invalid")

    async def send(self, answer: Answer) -> None:
        text = f"{answer.text}\n".encode(errors="replace")
        head = (
            f"HTTP/1.1 {answer.status} {HTTPStatus(answer.status).phrase}\r\n{_HEADERS.get(answer.status, '')}"
            f"Content-Type: text/plain; charset=utf-8\r\nContent-Length: {len(text)}\r\nConnection: close\r\n\r\n"
        )
        self.writer.write(head.encode() + (b"" if self.method == "HEAD" else text))
        self.writer.write_eof()
        # Closing a socket with unread data resets the connection, and the client would not see the answer.
        async with asyncio.timeout(0 if answer.status == 408 else _LINGER_SECONDS):
            while await self.reader.read(_PIECE_BYTES):
                pass


class PostServer:
    """Passes requests with bodies of up to `limit` bytes to an application."""

    def __init__(self, application: Application, limit: int) -> None:
        self._application, self._limit = application, limit
        self._reading: dict[asyncio.Timeout, float] = {}
        """The time limits of the requests that are being read, each with the time of its start."""
        self._held = 0

    def serve(self, listener: socket.socket, stopping: Callable[[], bool]) -> None:
        """Serve until `stopping` returns True, then finish the open requests. Later ones stay in the socket's queue."""
        listener.setblocking(False)
        asyncio.run(self._accept(listener, stopping))

    async def _accept(self, listener: socket.socket, stopping: Callable[[], bool]) -> None:
        loop, clients = asyncio.get_running_loop(), set[asyncio.Task[None]]()
        loop.set_default_executor(ThreadPoolExecutor(_THREADS))
        while not stopping():
            if len(clients) >= CONNECTIONS_MAX:
                for limit, began in self._reading.items():
                    if time.monotonic() - began > CROWDED_SECONDS and not limit.expired():
                        limit.reschedule(0)
                await asyncio.wait(clients, timeout=_STEP_SECONDS, return_when=asyncio.FIRST_COMPLETED)
            elif await _is_ready(listener):
                with suppress(BlockingIOError, ConnectionError):  # the client has left
                    task = loop.create_task(self._serve(listener.accept()[0]))
                    clients.add(task)
                    task.add_done_callback(clients.discard)
        await asyncio.gather(*clients)

    async def _serve(self, connection: socket.socket) -> None:
        with suppress(OSError):  # the client has left, or does not close its side
            request = _Request(*await asyncio.open_connection(sock=connection, limit=HEAD_BYTES_MAX))
            with closing(request.writer):
                answer = await self._answer(request)
                if answer.status >= 400 and request.method == "POST":
                    self._application.refused(answer)
                await request.send(answer)

    async def _answer(self, request: _Request) -> Answer:
        try:
            async with asyncio.timeout(REQUEST_SECONDS) as limit:
                self._reading[limit] = time.monotonic()
                try:
                    await self._read(request)
                finally:
                    del self._reading[limit]
            return await asyncio.to_thread(self._application.answer, request.headers, bytes(request.body))
        except _Answered as early:
            return Answer(*early.args)
        except TimeoutError:
            return Answer(408, "the request was sent too slowly")
        except asyncio.IncompleteReadError:
            return Answer(400, "the request is incomplete")
        except asyncio.LimitOverrunError:
            return Answer(431, "the headers are too large")
        finally:
            self._held -= len(request.body)
            request.body.clear()

    async def _read(self, request: _Request) -> None:
        await request.read_head()
        length = request.length()
        self._check_size(length or 0)
        if (answer := self._application.screen(request.headers)) is not None:
            raise _Answered(*answer)
        if request.headers.get("expect", "").lower() == "100-continue":
            request.writer.write(b"HTTP/1.1 100 Continue\r\n\r\n")
        if length is not None:
            await self._read_body(request, length)
            return
        while size := await request.chunk_size():
            self._check_size(len(request.body) + size)
            await self._read_body(request, size)

    def _check_size(self, size: int) -> None:
        if size > self._limit:
            raise _Answered(413, f"the body is larger than {self._limit:,} bytes")

    async def _read_body(self, request: _Request, size: int) -> None:
        for left in range(size, 0, -_PIECE_BYTES):
            piece = await request.reader.readexactly(min(left, _PIECE_BYTES))
            request.body += piece
            self._held += len(piece)
            if self._held > HELD_BYTES_MAX and len(request.body) > SMALL_BYTES:
                raise _Answered(503, "too many large requests are under way")


async def _is_ready(listener: socket.socket) -> bool:
    """Wait briefly for a client. A time limit on `sock_accept` could lose a connection that it has just accepted."""
    loop, ready = asyncio.get_running_loop(), asyncio.Event()
    loop.add_reader(listener, ready.set)
    with suppress(TimeoutError):
        async with asyncio.timeout(_STEP_SECONDS):
            await ready.wait()
    loop.remove_reader(listener)
    return ready.is_set()
