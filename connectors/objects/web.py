"""Files and indexes of web servers: each page of links that lie below it is a folder.

What a file is like is asked by a GET of its first bytes. Servers refuse HEAD, or answer it with a length that GET does
not keep, most often 0.

Web pages: the links of an index, and pages that come in the place of an index or a file.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from html.parser import HTMLParser
from typing import Any
from urllib.parse import unquote, urljoin, urlsplit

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
from gossip.connectors.objects.requests import Threads
from gossip.connectors.objects.stores import FOLDERS_DEEP_MAX, WholeOnlyError
from gossip.schemas.errors import GossipError, PermanentError

_WRITTEN_OUT = re.compile(r"https?://[-a-zA-Z0-9@:%_+.~#?&/=]+")
_LOGIN = re.compile(r"log-?[io]n|sign[-_]?in|\bsso\b|oauth|saml|\bauth\b|authorize", re.IGNORECASE)
_INDEX = re.compile(r"index of|directory listing|parent directory", re.IGNORECASE)
_ENDING = re.compile(r"\.([a-z][a-z0-9]*)\Z", re.IGNORECASE)
_OF_PAGES = frozenset("action asp aspx cfm cgi do htm html jsf jsp php phtml pl shtml xhtml".split())
"""Endings of names whose content may well be a page."""


class Page(HTMLParser):
    """What an index is told by."""

    def __init__(self, html: str) -> None:
        super().__init__()
        self._links: list[str] = _WRITTEN_OUT.findall(html)
        self._words: list[str] = []
        self._asks_password = False
        with suppress(AssertionError):  # the parser's word for a declaration that it does not know
            self.feed(html)
            self.close()

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        """Take a link, or note a field for a password."""
        given = {name: value or "" for name, value in attrs}
        if tag == "a":
            self._links.append(given.get("href", "").strip())
        self._asks_password |= tag == "input" and given.get("type", "").lower() == "password"

    def handle_data(self, data: str) -> None:
        """Take text."""
        self._words += data.split()

    def names(self, *bases: str) -> list[str]:
        """What it links to one level below any of the URLs that it has, as written, in order. Links that sort it, or
        lead elsewhere, are none.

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
        """Whether it lists the folder at a URL. `links`: it has some below it. An empty index says what it is of, or
        nothing at all; a page that tells of trouble says something else.
        """
        text, path = " ".join(self._words), unquote(urlsplit(url).path).rstrip("/")
        if _INDEX.search(text) or (path and path in text.replace("/ ", " ").rstrip("/").split()):
            return True
        return not self._asks_password and (links or text in ("", "/"))


def _below(path: str, folder: str) -> str:
    """The name of what lies right in a folder, else nothing. The two may be escaped in different ways."""
    above, _, name = path.removesuffix("/").rpartition("/")
    inside = unquote(f"{above}/") == unquote(folder) and name and unquote(name) not in (".", "..")
    return name + "/" * path.endswith("/") if inside else ""


def led_to_login(asked: str, final: str) -> bool:
    """Whether redirects have ended at what looks like a login, and under another name.

    >>> led_to_login("http://h/a.html", "http://h/users/sign_in"), led_to_login("http://h/login", "https://h/login/")
    (True, False)
    """
    first, last = urlsplit(asked), urlsplit(final)
    return _name(first.path) != _name(last.path) and _LOGIN.search(f"{last.netloc}{last.path}") is not None


def stands_in(asked: str, final: str, start: bytes | None) -> bool:
    """Whether an answer of the type of pages is not the file that was asked for. `start`: of its body, if it is known;
    some servers give that type to everything.

    >>> [stands_in(url, url, b"<html>") for url in ("http://h/dump.sql", "http://h/a.html", "http://h/README")]
    [True, False, False]
    """
    ending = _ENDING.search(_name(urlsplit(asked).path))
    other = ending is not None and ending[1].lower() not in _OF_PAGES and not final.endswith("/")
    marked_up = start is None or start.lstrip(b"\xef\xbb\xbf \t\r\n").lower().startswith((b"<!", b"<h", b"<body"))
    return marked_up and (other or led_to_login(asked, final))


def _name(path: str) -> str:
    return unquote(path.rstrip("/").rpartition("/")[2])


LOOKS_AT_ONCE = 16
LOOK_BYTES = 256
ALIKE_MAX = 3
"""So many folders within each other may have the same names in them, where no version tells that they are one."""
_PAGE = "a web page came in its place"
_DEAD = Note("dead-link")

_Folder = tuple[tuple[str, int, str], ...]
"""Names in a folder, with size and version of its files."""


class WebStore(AnswerStore):
    """`http://`, `https://`: a URL that ends with a slash is an index, every other one a file."""

    def _full(self, key: str) -> str:
        """Keys are as the index writes them."""
        return self.place.url + key

    def namesakes(self, name: str) -> tuple[str, ...]:
        """The URL tells."""
        return (name,) if self.place.url.endswith("/") else ("",)

    def entries(self) -> Iterator[Listed]:
        """Folder by folder; the files of one are looked at several at once."""
        if self.place.url.endswith("/"):
            yield from self._below("", (), Threads(LOOKS_AT_ONCE))
        else:
            yield from self._file("")

    def _below(self, folder: str, above: tuple[_Folder, ...], threads: Threads) -> Iterator[Listed]:
        names = self.ask(folder, lambda: self._run(self._index, folder), listed=bool(folder))
        files = [name for name in names if not name.endswith("/")]
        told = dict(zip(files, threads.map(self._linked, (folder + name for name in files)), strict=True))
        here = tuple((name, *_likeness(told.get(name, ()))) for name in names)
        if above.count(here) >= (1 if any(version for *_, version in here) else ALIKE_MAX):
            raise PermanentError(f"{self.shown(folder)}: it leads back to a folder above it")
        if len(above) > FOLDERS_DEEP_MAX:
            raise PermanentError(f"{self.shown(folder)}: folders more than {FOLDERS_DEEP_MAX} deep")
        for name in names:
            try:
                yield from told[name] if name in told else self._below(folder + name, (*above, here), threads)
            except GossipError as err:
                yield self._failed(folder + name, err)

    def _linked(self, key: str) -> tuple[Listed, ...]:
        try:
            return self._file(key)
        except GossipError as err:
            return (self._failed(key, err),)

    def _failed(self, key: str, err: GossipError) -> Listed:
        """That nothing is behind a link is an answer, and nothing is lost there."""
        return _DEAD if isinstance(err, GoneError) else self.lost(key, err)

    def _file(self, key: str) -> tuple[Listed, ...]:
        """A page that came in a file's place is a loss. It is scanned all the same: it may show the file."""
        entry = self.ask(key, lambda: self._run(self._look, key), listed=bool(key))
        return (entry,) if entry is not None else (Entry(key, -1, ""), self.lost(key, self._no_file(key)))

    def info(self, key: str) -> Entry:
        """What the headers of a file tell."""
        entry: Entry | None = self.ask(key, lambda: self._run(self._look, key), listed=True)
        if entry is None:
            raise self._no_file(key)
        return entry

    def _no_file(self, key: str) -> GossipError:
        return judged(ForeignError(_PAGE)).error(self.shown(key))

    async def _request(self, fs: Any, key: str, span: str | None = None, method: str = "GET") -> Any:
        """An answer of aiohttp that has content. Only a whole body can be unpacked."""
        headers = {"Accept-Encoding": "identity"} | ({"Range": span} if span else {})
        session = await fs.set_session()
        options = {**fs.kwargs, "headers": headers, "auto_decompress": span is None}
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

    async def _look(self, fs: Any, key: str) -> Entry | None:
        """A file as it is now; None where a page came in its place."""
        try:
            answer = await self._request(fs, key, f"bytes=0-{LOOK_BYTES - 1}")
        except StatusError as err:
            if err.status not in (400, 416, 501):  # of an empty file, or of a server that takes no ranges amiss
                raise
            answer = None
        async with answer or await self._request(fs, key) as answer:
            told = _told(answer)
            packed = _packed(told)
            if answer.content_type == "text/html":
                start = None if packed else await told.up_to(LOOK_BYTES)
                if stands_in(self._full(key), str(answer.url), start):
                    return None
        size = -1 if packed else told.part[2] if told.part else int(told.headers.get("content-length", -1))
        if not packed and not told.part and not told.framed:
            size = await self._promised(fs, key)
        named = ("ETag", "Last-Modified") if told.part else ("ETag", "Content-MD5", "Last-Modified")
        info = {name: answer.headers.get(name) for name in named}
        return Entry(key, size, version_of({**info, "size": None if size < 0 else size}))

    async def _promised(self, fs: Any, key: str) -> int:
        """The length by HEAD, for a body whose end nothing marks: by that alone it is known to be cut short."""
        try:
            async with await self._request(fs, key, method="HEAD") as answer:
                return int(answer.content_length or -1)
        except StatusError as err:
            if judged(err).transient:
                raise
            return -1

    async def _answer(self, fs: Any, entry: Entry, span: str | None) -> Answer:
        answer = await self._request(fs, entry.key, span)
        told, now = _told(answer), version_of({"ETag": answer.headers.get("ETag")})
        try:
            # Of what has neither size nor version it may be known that it is a page: that was a loss of the listing.
            if answer.content_type == "text/html" and (entry.size >= 0 or entry.version) and not told.part:
                start, told = await told.peek(LOOK_BYTES)
                if stands_in(self._full(entry.key), str(answer.url), start):
                    raise ForeignError(_PAGE)
            if entry.strong and now and now != entry.version:
                raise ChangedError(f"{self.shown(entry.key)}: {CHANGED}")
            if span and _packed(told):
                raise WholeOnlyError(self.shown(entry.key))
        except BaseException:
            answer.close()
            raise
        return told


def _told(answer: Any) -> Answer:
    return Answer(lowered(answer.headers), answer.content.read, answer.close)


def _packed(answer: Answer) -> bool:
    return answer.headers.get("content-encoding", "identity").lower() not in ("", "identity")


def _likeness(told: tuple[Listed, ...]) -> tuple[int, str]:
    """Size and version of a file, as far as they are known."""
    return next(((one.size, one.version) for one in told if isinstance(one, Entry)), (-1, ""))
