"""Files and directory indexes on web servers. An index is a page of links below its own URL, and counts as a folder.

A file's size and version come from a GET of its first bytes, because servers refuse HEAD or answer it with a wrong
length, most often 0. A login or error page that comes in place of an index or a file is detected.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from html.parser import HTMLParser
from typing import Any
from urllib.parse import unquote, urljoin, urlsplit

from gossip.connectors.objects.access import storage_options
from gossip.connectors.objects.answers import Answer, AnswerStore
from gossip.connectors.objects.entries import Entry, Listed, Note, version_of
from gossip.connectors.objects.failures import (
    CHANGED,
    ChangedError,
    ForeignError,
    GoneError,
    StatusError,
    judged,
    lowered,
)
from gossip.connectors.objects.names import Place
from gossip.connectors.objects.retry_deadline import REQUESTS_AT_ONCE
from gossip.connectors.objects.stores import FOLDERS_DEEP_MAX, WholeOnlyError
from gossip.connectors.objects.threads import Threads
from gossip.schemas.errors import GossipError, PermanentError

PROBES_AT_ONCE = 16
PROBE_BYTES = 256
ALIKE_MAX = 3
"""Most nested folders with identical names in them, when no file version proves that they are the same folder."""
_PAGE_INSTEAD = "a web page came in its place"
_DEAD = Note("dead-link")
_Folder = tuple[tuple[str, int, str], ...]
"""The names in a folder, with the size and version of each file."""
_BARE_URL = re.compile(r"https?://[-a-zA-Z0-9@:%_+.~#?&/=]+")
_LOGIN = re.compile(r"log-?[io]n|sign[-_]?in|\bsso\b|oauth|saml|\bauth\b|authorize", re.IGNORECASE)
_INDEX = re.compile(r"index of|directory listing|parent directory", re.IGNORECASE)
_ENDING = re.compile(r"\.([a-z][a-z0-9]*)\Z", re.IGNORECASE)
_PAGE_EXTENSIONS = frozenset("action asp aspx cfm cgi do htm html jsf jsp php phtml pl shtml xhtml".split())
"""File extensions whose content may really be a web page."""


class Page(HTMLParser):
    """The links, text and password fields of an HTML page, from which an index is recognised."""

    def __init__(self, html: str) -> None:
        super().__init__()
        self._links: list[str] = _BARE_URL.findall(html)
        self._words: list[str] = []
        self._asks_password = False
        with suppress(AssertionError):  # the parser raises this for an unknown declaration
            self.feed(html)
            self.close()

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        """Collect a link, or note a password field."""
        given = {name: value or "" for name, value in attrs}
        if tag == "a":
            self._links.append(given.get("href", "").strip())
        self._asks_password |= tag == "input" and given.get("type", "").lower() == "password"

    def handle_data(self, data: str) -> None:
        """Collect the words of the text."""
        self._words += data.split()

    def names(self, *bases: str) -> list[str]:
        """Return the sorted names, as written, that the page links to one level below any of its URLs `bases`. Links
        that sort the index or lead elsewhere are ignored.

        >>> Page('<a href="./a b"><a href=/x/c/><a href="?C=N"><a href="../"><a href="mailto:x">').names("http://h/x/")
        ['a b', 'c/']
        """
        found = set()
        for base in bases:
            for link in self._links:
                with suppress(ValueError):
                    parts, own = urlsplit(urljoin(base, link)), urlsplit(base)
                    if parts.netloc == own.netloc and not parts.query:
                        found.add(_below(parts.path, own.path))
        return sorted(found - {""})

    def is_index(self, url: str, *, links: bool) -> bool:
        """Whether the page is the index of the folder at `url`; `links` says whether it links to anything below it. An
        empty index names its folder or has no text, whereas an error page has other text.
        """
        text, path = " ".join(self._words), unquote(urlsplit(url).path).rstrip("/")
        if _INDEX.search(text) or (path and path in text.replace("/ ", " ").rstrip("/").split()):
            return True
        return not self._asks_password and (links or text in ("", "/"))


def _below(path: str, folder: str) -> str:
    """Return the name of a direct child of `folder`, else an empty string. The two paths may be escaped differently."""
    above, _, name = path.removesuffix("/").rpartition("/")
    inside = unquote(f"{above}/") == unquote(folder) and name and unquote(name) not in (".", "..")
    return name + "/" * path.endswith("/") if inside else ""


def led_to_login(asked: str, final: str) -> bool:
    """Whether redirects ended at a URL that has another name and looks like a login page.

    >>> led_to_login("http://h/a.html", "http://h/users/sign_in"), led_to_login("http://h/login", "https://h/login/")
    (True, False)
    """
    first, last = urlsplit(asked), urlsplit(final)
    return _name(first.path) != _name(last.path) and _LOGIN.search(f"{last.netloc}{last.path}") is not None


def stands_in(asked: str, final: str, start: bytes | None) -> bool:
    """Whether an HTML response came in place of the requested file. `start` is the start of its body, if known; it is
    checked because some servers label everything as HTML.

    >>> [stands_in(url, url, b"<html>") for url in ("http://h/dump.sql", "http://h/a.html", "http://h/README")]
    [True, False, False]
    """
    ending = _ENDING.search(_name(urlsplit(asked).path))
    other = ending is not None and ending[1].lower() not in _PAGE_EXTENSIONS and not final.endswith("/")
    marked_up = start is None or start.lstrip(b"\xef\xbb\xbf \t\r\n").lower().startswith((b"<!", b"<h", b"<body"))
    return marked_up and (other or led_to_login(asked, final))


def _name(path: str) -> str:
    return unquote(path.rstrip("/").rpartition("/")[2])


def is_index(place: Place) -> bool:
    """Whether a URL of a web server names an index. A slash at the end of a signature does not make it one."""
    return place.url.endswith("/") and place.query == place.shown_query


class WebStore(AnswerStore):
    """`http://`, `https://`: a URL that ends with a slash is an index, every other one a file."""

    def _full(self, key: str) -> str:
        """Return the URL of a key. Keys are already escaped as in the index."""
        return self.place.url + key

    def _connect(self) -> tuple[Any, str]:
        """Open the file system by its protocol: fsspec would take a `::` in the URL for a chain."""
        from fsspec import filesystem

        options = storage_options(self.place, REQUESTS_AT_ONCE)
        return filesystem(self.place.protocol, skip_instance_cache=True, **options), self.place.url

    async def _authorize(self, request: Any, send: Any) -> Any:
        """Add the login to a request for the target's own server. aiohttp would send it wherever a redirect leads."""
        from aiohttp import encode_basic_auth
        from yarl import URL

        own, url = URL(self.place.address), request.url
        upgraded = url.scheme == "https" and url.is_default_port() and own.is_default_port()
        if self.place.login is not None and url.host == own.host and (upgraded or url.origin() == own.origin()):
            user, password = self.place.login
            encoding = "latin1" if max(f"{user}:{password}") <= "\xff" else "utf-8"
            request.headers.setdefault("Authorization", encode_basic_auth(user, password, encoding))
        return await send(request)

    def namesakes(self, name: str) -> tuple[str, ...]:
        """A URL that ends with a slash is an index, so the path is a file in it; any other URL is the file itself."""
        return (name,) if is_index(self.place) else ("",)

    def entries(self) -> Iterator[Listed]:
        """Yield the files folder by folder; those in one folder are probed concurrently."""
        if is_index(self.place):
            yield from self._below("", (), Threads(PROBES_AT_ONCE))
        elif self.wanted(""):
            yield from self._file("")

    def _below(self, folder: str, above: tuple[_Folder, ...], threads: Threads) -> Iterator[Listed]:
        names = self.ask(folder, lambda: self._run(self._index, folder), listed=bool(folder))
        wanted = [name for name in names if self.wanted(folder + name)]
        files = [name for name in wanted if not name.endswith("/")]
        probed = dict(zip(files, threads.map(self._linked, (folder + name for name in files)), strict=True))
        here = tuple((name, *_size_and_version(probed.get(name, ()))) for name in names)
        if above.count(here) >= (1 if any(version for *_, version in here) else ALIKE_MAX):
            raise PermanentError(f"{self.shown(folder)}: it leads back to a folder above it")
        if len(above) > FOLDERS_DEEP_MAX:
            raise PermanentError(f"{self.shown(folder)}: folders more than {FOLDERS_DEEP_MAX} deep")
        for name in wanted:
            try:
                yield from probed[name] if name in probed else self._below(folder + name, (*above, here), threads)
            except GossipError as err:
                yield self._failed(folder + name, err)

    def _linked(self, key: str) -> tuple[Listed, ...]:
        try:
            return self._file(key)
        except GossipError as err:
            return (self._failed(key, err),)

    def _failed(self, key: str, err: GossipError) -> Listed:
        """Convert an error about a link to a loss. A dead link is only a note, since no content was missed."""
        return _DEAD if isinstance(err, GoneError) else self.lost(key, err)

    def _file(self, key: str) -> tuple[Listed, ...]:
        """Probe a file. A page that comes in its place is a loss, but is still scanned, since it may show the file."""
        entry = self.ask(key, lambda: self._run(self._probe, key), listed=bool(key))
        return (entry,) if entry is not None else (Entry(key, -1, ""), self.lost(key, self._no_file(key)))

    def info(self, key: str) -> Entry:
        """Return a file's entry, from its response headers."""
        entry: Entry | None = self.ask(key, lambda: self._run(self._probe, key), listed=True)
        if entry is None:
            raise self._no_file(key)
        return entry

    def _no_file(self, key: str) -> GossipError:
        return judged(ForeignError(_PAGE_INSTEAD)).error(self.shown(key))

    async def _request(self, fs: Any, key: str, span: str | None = None, method: str = "GET") -> Any:
        """Send a request and return aiohttp's response, which has content. Only whole bodies are decompressed."""
        headers = {"Accept-Encoding": "identity"} | ({"Range": span} if span else {})
        session = await fs.set_session()
        options = {**fs.kwargs, "headers": headers, "auto_decompress": span is None}
        if self.place.login is not None:
            options["middlewares"] = (self._authorize,)
        answer = await session.request(method, fs.encode_url(self._full(key)), **options)
        if answer.status in (200, 203, 204, 206):
            return answer
        answer.close()
        if answer.status < 300:
            raise ForeignError(f"the answer has no content (HTTP {answer.status})")
        raise StatusError(answer.status, lowered(answer.headers))

    async def _index(self, fs: Any, folder: str) -> list[str]:
        async with await self._request(fs, folder) as answer:
            is_page = (
                answer.content_type in ("text/html", "application/xhtml+xml") or "Content-Type" not in answer.headers
            )
            page = Page(await answer.text(errors="ignore") if is_page else "")
        url, final = self._full(folder), str(answer.url)
        names = page.names(url, *([final] if final.endswith("/") and answer.history else []))
        if not is_page or led_to_login(url, final) or not page.is_index(url, links=bool(names)):
            raise ForeignError("the answer is no index")
        return names

    async def _probe(self, fs: Any, key: str) -> Entry | None:
        """Return a file's current entry, or None if a page came in its place."""
        try:
            answer = await self._request(fs, key, f"bytes=0-{PROBE_BYTES - 1}")
        except StatusError as err:
            if err.status not in (400, 416, 501):  # sent for an empty file, or by a server that rejects ranges
                raise
            answer = None
        async with answer or await self._request(fs, key) as answer:
            response = _as_answer(answer)
            packed = _is_compressed(response)
            if answer.content_type == "text/html":
                start = None if packed else await response.up_to(PROBE_BYTES)
                if stands_in(self._full(key), str(answer.url), start):
                    return None
        size = -1 if packed else response.part[2] if response.part else int(response.headers.get("content-length", -1))
        if not packed and not response.part and not response.framed:
            size = await self._head_length(fs, key)
        named = ("ETag", "Last-Modified") if response.part else ("ETag", "Content-MD5", "Last-Modified")
        info = {name: answer.headers.get(name) for name in named}
        return Entry(key, size, version_of({**info, "size": None if size < 0 else size}))

    async def _head_length(self, fs: Any, key: str) -> int:
        """Return the length from a HEAD request, or -1. Only this reveals a truncated body whose end is unmarked."""
        try:
            async with await self._request(fs, key, method="HEAD") as answer:
                return int(answer.content_length or -1)
        except StatusError as err:
            if judged(err).transient:
                raise
            return -1

    async def _answer(self, fs: Any, entry: Entry, span: str | None) -> Answer:
        answer = await self._request(fs, entry.key, span)
        response, now = _as_answer(answer), version_of({"ETag": answer.headers.get("ETag")})
        try:
            # An entry without size or version may be a known page, which the listing has already reported as a loss.
            if answer.content_type == "text/html" and (entry.size >= 0 or entry.version) and not response.part:
                start, response = await response.peek(PROBE_BYTES)
                if stands_in(self._full(entry.key), str(answer.url), start):
                    raise ForeignError(_PAGE_INSTEAD)
            if entry.strong and now and now != entry.version:
                raise ChangedError(f"{self.shown(entry.key)}: {CHANGED}")
            if span and _is_compressed(response):
                raise WholeOnlyError(self.shown(entry.key))
        except BaseException:
            answer.close()
            raise
        return response


def _as_answer(answer: Any) -> Answer:
    return Answer(lowered(answer.headers), answer.content.read, answer.close)


def _is_compressed(answer: Answer) -> bool:
    return answer.headers.get("content-encoding", "identity").lower() not in ("", "identity")


def _size_and_version(probed: tuple[Listed, ...]) -> tuple[int, str]:
    """Return a file's size and version, as far as they are known."""
    return next(((one.size, one.version) for one in probed if isinstance(one, Entry)), (-1, ""))
