"""Reads the pages of `Content` lists, with as few requests as possible."""

from __future__ import annotations

import json
import re
import time
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from email.utils import parsedate_to_datetime
from typing import cast

from gossip.connectors.hosts.api import Content
from gossip.connectors.rest.client import Client, Request, Response
from gossip.connectors.rest.pages import Page, Row, at, pages_of

_SINCE = re.compile(r"(?<=[?&])[\w.]+=\{\+?since\}(?:&|$)")
_PAGE_SIZE = re.compile(r"[?&]per_page=(\d+)")
_LONG_AGO = 315532800.0
"""The start of 1980. Some hosts take the start of 1970 for an invalid time."""
_SHARED_BYTES_MAX = 4 << 20
_NOT_MODIFIED = 304


class SharedResponses:
    """Keeps the first responses of one update, since issues and pull requests often come from the same lists."""

    def __init__(self, client: Client) -> None:
        self._client, self._room = client, _SHARED_BYTES_MAX
        self._responses: dict[str, Response] = {}

    def send(self, request: Request) -> Response:
        """Send a request, unless the same one has been answered."""
        key = ascii((request.url, request.headers, request.expected))
        if (response := self._responses.get(key)) is None:
            response = self._client.send(request)
            self._room -= len(response.body) + 1024
            if self._room >= 0:
                self._responses[key] = response
        return response


class ListReader:
    """Reads one list once. It yields no page if the list is turned off, or its pages still have their `tags`."""

    def __init__(self, client: Client | SharedResponses, where: str, tags: str = "[]") -> None:
        self._client, self._where, self._known = client, where, json.loads(tags)
        self._condition = {"If-None-Match": self._known[0][1]} if len(self._known) == 1 else {}
        self._tags, self._counts = list[tuple[str, str]](), list[int]()
        self.time = 0.0
        """The server's time of the first response."""
        self.status = 0
        """The status of the last response."""

    def send(self, request: Request) -> Response:
        """Send the request for a page."""
        response = self._client.send(request._replace(headers={} if self.time else self._condition))
        self._tags.append((request.url, response.headers.get("etag", "")))
        self.status = response.status
        if not self.time:
            self.time = time.time()
            with suppress(ValueError, OverflowError):
                self.time = parsedate_to_datetime(response.headers.get("date", "")).timestamp()
        return response

    def pages(self, content: Content, names: Row, since: float | None) -> Iterator[Page]:
        """Yield the pages with the items since a time, or with all items. Raises GossipError."""
        if content.within:
            yield Page(_rows_within(content, names.get(content.within)), {})
            return
        if len(self._known) > 1 and all(self._is_unchanged(content, *page) for page in self._known):
            return
        path = _SINCE.sub("", content.path).rstrip("?&") if since is None else content.path
        absent = (*content.absent, _NOT_MODIFIED) if self._condition else content.absent
        moment = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(max(since or 0, _LONG_AGO)))
        pages = replace(content, path=path, absent=absent)
        for page in pages_of(cast("Client", self), pages, {**names, "since": moment}, self._where):
            self._counts.append(len(page.rows))
            yield page

    def _is_unchanged(self, content: Content, url: str, etag: str) -> bool:
        request = Request(url, self._where, {"If-None-Match": etag}, expected=(_NOT_MODIFIED, *content.absent))
        return self._client.send(request).status == _NOT_MODIFIED

    def tags(self, content: Content) -> str:
        """Return the tags of the pages that were read, if any change of the list would change one of them."""
        size = _PAGE_SIZE.search(content.path)
        # A new item after a full page changes no tag.
        has_room = self._counts[-1] < (max(self._counts) if self._counts[1:] or not size else int(size[1]))
        alone = "since}" not in content.path and all(one.within and not one.each for one in content.each)
        usable = self._counts == [0] or (alone and (has_room or content.newest_first))
        return json.dumps(self._tags if usable and all(etag for _, etag in self._tags) else [])


def _rows_within(content: Content, items: object) -> list[Row]:
    return [
        {name: field(item) if callable(field) else at(item, field) for name, field in content.fields.items()}
        for item in (items if isinstance(items, list) else ())
        if isinstance(item, dict)
    ]
