"""The description of a paged API, and the one function that reads any such API."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple
from urllib.parse import parse_qsl, quote, urljoin, urlsplit

from gossip.connectors.rest.client import Client, Request, Response
from gossip.schemas.errors import PermanentError

Row = dict[str, Any]
Field = str | Callable[[Any], Any]
"""A dotted path into an item of the API, or a function of the item."""
Next = Callable[[Response, Any, int], str | None]
"""Gives the URL of the next page from a response, its parsed body and its number of items."""

EMPTY_PAGES_MAX = 1000
"""Most pages in a row that have no new item and yet name a next page."""
_NEXT = re.compile(r"""<([^<>]*)>[^<]*?;\s*rel\s*=\s*["']?(?:[\w-]+ )*next\b""", re.IGNORECASE)
_PLACEHOLDER = re.compile(r"\{(\+?)(\w+)\}")


def at(value: Any, path: str) -> Any:
    """Return the value at a dotted path, or None.

    >>> at({"links": [{"href": "a"}]}, "links.0.href"), at({"parent": None}, "parent.id")
    ('a', None)
    """
    for name in filter(None, path.split(".")):
        if isinstance(value, list) and name.isdigit():
            value = value[int(name)] if int(name) < len(value) else None
        else:
            value = value.get(name) if isinstance(value, dict) else None
    return value


def filled(template: str, names: Mapping[str, Any]) -> str:
    """Fill a URL template. `{name}` is quoted as one component, and `{+name}` is inserted as it is.

    >>> filled("{+api}/tags/{tag}", {"api": "/repos/a", "tag": "v/1"})
    '/repos/a/tags/v%2F1'
    """

    def value(found: re.Match[str]) -> str:
        text = str(names[found[2]])
        return text if found[1] else quote(text, safe="", errors="replace")

    return _PLACEHOLDER.sub(value, template)


def link(response: Response, _body: Any, _count: int) -> str | None:
    """The header `Link` names the next page."""
    found = _NEXT.search(response.headers.get("link", ""))
    return urljoin(response.url, found[1]) if found else None


def url_at(path: str) -> Next:
    """A field of the body names the next page."""
    return lambda response, body, _count: urljoin(response.url, str(at(body, path))) if at(body, path) else None


def cursor(source: str, parameter: str) -> Next:
    """A header or a field gives the value of `parameter` for the next page."""

    def following(response: Response, body: Any, _count: int) -> str | None:
        value = response.headers.get(source) or at(body, source)
        return _with_parameter(response.url, parameter, value) if value else None

    return following


def offset(parameter: str) -> Next:
    """`parameter` is the number of items to skip. Only an empty page ends the list, as a short one may have more."""
    return lambda response, _body, count: _advanced(response.url, parameter, 0, count) if count else None


def numbered(parameter: str) -> Next:
    """`parameter` is the number of the page, from 1. Only an empty page ends the list."""
    return lambda response, _body, count: _advanced(response.url, parameter, 1, 1) if count else None


def _advanced(url: str, parameter: str, first: int, step: int) -> str:
    return _with_parameter(url, parameter, int(dict(parse_qsl(urlsplit(url).query)).get(parameter, first)) + step)


def _with_parameter(url: str, name: str, value: object) -> str:
    start, _, query = url.partition("?")
    others = [pair for pair in query.split("&") if pair and pair.partition("=")[0] != name]
    return f"{start}?{'&'.join([*others, name + '=' + quote(str(value), safe='')])}"


@dataclass(frozen=True)
class Pages:
    """One list of an API."""

    path: str
    """A template for `filled`."""
    fields: Mapping[str, Field]
    """The only parts of an item that are kept. The others may hold tokens."""
    items: str | None = ""
    """The dotted path of the list in a page. None means that the response is a single item."""
    next: Next = link
    absent: tuple[int, ...] = ()
    """The statuses of the first page that mean that the list is turned off, and so is empty."""
    total: str = ""
    """The header or field that has the number of all items."""


class Page(NamedTuple):
    """The items of one response."""

    rows: list[Row]
    headers: Mapping[str, str]
    total: int | None = None


def pages_of(client: Client, pages: Pages, names: Mapping[str, Any], where: str) -> Iterator[Page]:
    """Yield the pages of a list. `names` fill its path, and `where` names it in errors. Raises GossipError."""
    url: str | None = filled(pages.path, names)
    seen, last, idle = set[str](), None, 0
    while url:
        if url in seen or idle > EMPTY_PAGES_MAX:
            raise PermanentError(f"{where}: the server's pages have no end")
        response = client.send(Request(url, where, expected=() if seen else pages.absent))
        seen.add(url)
        if response.status in pages.absent or response.status == 204:
            return
        body = response.json(where)
        try:
            rows = [_row(item, pages.fields) for item in _items(body, pages.items)]
            url = None if pages.items is None else pages.next(response, body, len(rows))
        except (AttributeError, LookupError, TypeError, ValueError) as err:
            raise PermanentError(f"{where}: the response is not what this kind of server should send") from err
        idle, last = idle + 1 if not rows or rows == last else 0, rows
        total = str(response.headers.get(pages.total) or at(body, pages.total)) if pages.total else ""
        yield Page(rows, response.headers, int(total) if total.isdecimal() else None)


def rows_of(client: Client, pages: Pages, names: Mapping[str, Any], where: str) -> Iterator[Row]:
    """Yield the items of a list, as `pages_of` reads them."""
    return (row for page in pages_of(client, pages, names, where) for row in page.rows)


def _items(body: Any, path: str | None) -> list[Any]:
    if path is None:
        return [{**body}]
    for name in filter(None, path.split(".")):
        body = body[name]
    if not isinstance(body, list | None):  # servers that are written in Go send null for an empty list
        raise TypeError(path)
    return body or []


def _row(item: Any, fields: Mapping[str, Field]) -> Row:
    return {name: field(item) if callable(field) else at(item, field) for name, field in fields.items()}
